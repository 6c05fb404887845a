package nodetest_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

func TestOneUsersTransactionalIDsLeaveRoomForOthers(t *testing.T) {
	t.Parallel()
	address := "127.0.0.1:" + brokertest.FreePort(t)
	brokertest.Start(t, t.TempDir(), "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://"+address, "sasl.enabled.mechanisms=PLAIN",
		brokertest.PlainUsers+` user_ann="secret" user_bob="secret";`, "coordinator.max.bytes.per.user=20000",
		"transaction.state.log.num.partitions=1")
	fill := func(user string) (created int) {
		client := brokertest.Client(t, address, kgo.SASL(plain.Auth{User: user, Pass: "secret"}.AsMechanism()))
		for ctx := brokertest.Context(t); created < 20; {
			r := kmsg.NewPtrInitProducerIDRequest()
			r.TransactionalID, r.TransactionTimeoutMillis = new(user+strconv.Itoa(created)+strings.Repeat("x", 900)), 10_000
			resp, err := r.RequestWith(ctx, client)
			if err == nil {
				err = kerr.ErrorForCode(resp.ErrorCode)
			}
			switch {
			case err == nil:
				created++
			case err == kerr.UnknownServerError:
				return created
			case !kerr.IsRetriable(err):
				t.Fatal(err)
			}
		}
		return created
	}
	if first, second := fill("ann"), fill("bob"); first != 8 || second != 4 {
		t.Errorf("%d ids, and %d for the next user", first, second)
	}
}

func TestCostlyPatternsAreRefused(t *testing.T) {
	t.Parallel()
	list := kmsg.NewPtrListTransactionsRequest()
	list.Version, list.TransactionalIDPattern = 2, new("(?:"+strings.Repeat("t", 3000)+"){1000}")
	if resp := brokertest.Start(t, t.TempDir()).Raw(t).Ask(list).(*kmsg.ListTransactionsResponse); resp.ErrorCode != kerr.InvalidRegularExpression.Code {
		t.Errorf("%+v", resp)
	}
}
