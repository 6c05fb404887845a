package waits

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestOnlyANewAcknowledgedRecordShowsThatAPartitionHasRecovered(t *testing.T) {
	var p producer
	p.mu.due = make([]time.Time, 2)
	fault := time.Now().Add(-time.Minute)
	p.finished(&kgo.Record{Partition: 0}, time.Second, nil)
	p.finished(&kgo.Record{Partition: 1}, time.Hour, nil)
	p.finished(&kgo.Record{Partition: 1}, time.Second, errors.New("failed"))
	if p.checkAcknowledged(fault) == nil {
		t.Error("an old or a failed record counts")
	}
	p.finished(&kgo.Record{Partition: 1}, time.Second, nil)
	if err := p.checkAcknowledged(fault); err != nil {
		t.Error(err)
	}
	if first, second := p.takeLongest(), p.takeLongest(); first != time.Hour || second != 0 {
		t.Errorf("the longest waits are %s and %s", first, second)
	}
}
