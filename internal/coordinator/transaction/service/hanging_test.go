package service

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

// A hanging transaction is logged once, with the command that aborts it. One that is within its timeout is not logged.
func TestHangingTransactionsAreLoggedOnce(t *testing.T) {
	var log strings.Builder
	c := &Coordinator{options: Options{Config: transaction.DefaultConfig()}, logger: slog.New(slog.NewTextHandler(&log, nil))}
	now := time.UnixMilli(1_700_000_000_000)
	late, young := now.Add(-c.options.Config.LateAfter()), now.Add(-c.options.Config.TimeoutMax)
	open := func(yield func(model.TopicPartition, []producers.OpenTxn) bool) {
		yield(model.TopicPartition{Topic: "a", Partition: 2}, []producers.OpenTxn{
			{Producer: 7, First: 40, Since: model.TimestampOf(late)}, {Producer: 8, First: 50, Since: model.TimestampOf(young)},
		})
	}
	logged := c.logHanging(now, nil, open)
	logged = c.logHanging(now.Add(time.Second), logged, open)
	if len(logged) != 1 || strings.Count(log.String(), "\n") != 1 ||
		!strings.Contains(log.String(), "abort --topic a --partition 2 --start-offset 40") {
		t.Errorf("%v, and the log has\n%s", logged, log.String())
	}
	if logged = c.logHanging(now, logged, func(func(model.TopicPartition, []producers.OpenTxn) bool) {}); len(logged) != 0 {
		t.Errorf("%v has ended", logged)
	}
}
