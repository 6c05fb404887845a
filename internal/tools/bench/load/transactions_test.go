package load

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// failingEnds is a cluster whose first EndTransaction calls fail.
type failingEnds struct {
	*fakeCluster
	failures int
	fail     func(context.Context) error
	calls    []string
}

func (c *failingEnds) BeginTransaction() error {
	c.calls = append(c.calls, "begin")
	return nil
}

func (c *failingEnds) EndTransaction(ctx context.Context, how kgo.TransactionEndTry) error {
	c.calls = append(c.calls, map[kgo.TransactionEndTry]string{kgo.TryCommit: "commit", kgo.TryAbort: "abort"}[how])
	c.failures--
	if c.failures >= 0 {
		return c.fail(ctx)
	}
	return nil
}

func TestAFailedCommitIsEndedBeforeTheNextTransaction(t *testing.T) {
	f := func(failures int, fail func(context.Context) error, want ...string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			cluster := &failingEnds{fakeCluster: newFakeCluster(t), failures: failures, fail: fail}
			s := runSenders(t, Plan{Duration: 5 * time.Second, Rate: 100}, 1, cluster, func(w sender) runner {
				return newTransactions(w, cluster, 10, time.Second)
			})
			if got := cluster.calls[:min(len(cluster.calls), len(want))]; !slices.Equal(got, want) {
				t.Errorf("the calls begin with %v, want %v", got, want)
			}
			if side := s.collector.Side(sideProduce); len(side.Errors) != 1 {
				t.Errorf("errors %v", side.Errors)
			}
		})
	}
	unanswered := func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	}
	f(2, unanswered, "begin", "commit", "commit", "commit", "begin")
	f(1000, unanswered, "begin", "commit", "commit") // the run ends all the same
	f(1, func(context.Context) error { return kerr.TransactionAbortable }, "begin", "commit", "abort", "begin")
}

// lateRefusals refuses records as kgo does once their context has ended: later, one at a time, and without Flush waiting for it.
type lateRefusals struct {
	*fakeCluster
	interrupt context.CancelFunc
	answering *sync.Mutex
}

func (c lateRefusals) Produce(ctx context.Context, r *kgo.Record, done func(*kgo.Record, error)) {
	c.interrupt()
	time.AfterFunc(2*answerTime, func() {
		c.answering.Lock()
		defer c.answering.Unlock()
		done(r, ctx.Err())
	})
}

func TestRecordsOfAnInterruptedTransactionAreNotAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		cluster := lateRefusals{newFakeCluster(t), interrupt, new(sync.Mutex)}
		s := runSenders(t, Plan{Duration: time.Second}, 1, cluster, func(w sender) runner {
			return within{ctx, newTransactions(w, cluster, 10, time.Second)}
		})
		if side := s.collector.Side(sideProduce); side.Records != 0 || side.Errors["stopped before it was acknowledged"] != 10 {
			t.Errorf("%d records, errors %v", side.Records, side.Errors)
		}
	})
}

// within is a runner with a context of its own.
type within struct {
	ctx context.Context
	runner
}

func (w within) run(context.Context) { w.runner.run(w.ctx) }
