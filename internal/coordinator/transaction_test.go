package coordinator_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	. "github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

// write increments key in a producer's transaction.
func (w *world) write(ctx context.Context, id model.ProducerID, key string) any {
	waiter := NewWaiter(refused)
	return w.Do(ctx, 0, waiter, func(*counter, time.Time) Outcome {
		return Outcome{
			Records: []Record{{Key: []byte(key), Value: []byte("1")}}, Transaction: &Producer{ID: id, Epoch: 7},
			Answers: []Answer{{Waiter: waiter, Response: "held"}},
		}
	})
}

func (w *world) end(ctx context.Context, id model.ProducerID, commit bool) any {
	return w.EndTransaction(ctx, 0, partition.Marker{Producer: id, ProducerEpoch: 7, Commit: commit})
}

func TestTransactionsCountOnceTheyCommit(t *testing.T) {
	withLoadedShard(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		want(t, w.write(ctx, 1, "committed"), "held")
		want(t, w.write(ctx, 2, "aborted"), "held")
		want(t, w.write(ctx, 3, "open"), "held")
		want(t, w.get(ctx, "committed"), 0)
		want(t, w.end(ctx, 1, true), nil)
		want(t, w.end(ctx, 2, false), nil)
		want(t, w.end(ctx, 9, true), nil) // a producer that has written nothing
		check := func() {
			t.Helper()
			want(t, w.get(ctx, "committed"), 1)
			want(t, w.get(ctx, "aborted"), 0)
			want(t, w.get(ctx, "open"), 0)
		}
		check()
		b := w.log.Batches()[0]
		if a := b.Attributes(); !a.Transactional() || a.Control() || b.ProducerID() != 1 || b.ProducerEpoch() != 7 ||
			b.BaseSequence() != 0 {
			t.Errorf("a batch of producer %d, epoch %d, sequence %d, attributes %b", b.ProducerID(), b.ProducerEpoch(), b.BaseSequence(), a)
		}
		w.elect(2)
		check()
		want(t, w.end(ctx, 3, true), nil) // it has survived the change of leadership
		want(t, w.get(ctx, "open"), 1)
	})
}

func TestEndOfTransactionWaitsForItsCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		ctx := t.Context()
		want(t, w.end(ctx, 1, true), ErrNotLeader)
		w.elect(1)
		want(t, w.write(ctx, 1, "a"), "held")
		ended := make(chan any, 1)
		end := func(late bool) {
			w.log.Set(faults{BlockCommits: true, LateMarkers: late})
			go func() { ended <- w.end(ctx, 1, true) }()
			synctest.Wait()
			if len(ended) > 0 {
				t.Fatalf("ended before the commit: %v", <-ended)
			}
		}
		end(false)
		w.log.Set(faults{})
		want(t, <-ended, nil)

		// The same marker again: nothing is written, but the first marker may not be committed yet.
		want(t, w.write(ctx, 1, "b"), "held")
		end(true)
		w.log.Set(faults{})
		want(t, <-ended, nil)
		want(t, w.get(ctx, "b"), 0)

		end(false)
		w.Resigned(0)
		w.log.Set(faults{})
		want(t, <-ended, ErrNotLeader)
	})
}

func TestRefusedMarkerEndsNothing(t *testing.T) {
	withLoadedShard(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		want(t, w.write(ctx, 1, "a"), "held")
		w.log.Set(faults{AppendErr: ErrProducerFenced})
		want(t, w.end(ctx, 1, true), ErrProducerFenced)
		want(t, w.write(ctx, 1, "a"), ErrProducerFenced)
		want(t, w.get(ctx, "a"), 0) // and the shard goes on
		w.log.Set(faults{AppendErr: errDisk})
		want(t, w.end(ctx, 1, true), ErrUnavailable)
		want(t, w.get(ctx, "a"), ErrUnavailable) // the shard does not know whether the marker was written
		w.log.Set(faults{})
		time.Sleep(ReloadBackoffMin)
		synctest.Wait()
		want(t, w.end(ctx, 1, true), nil)
		want(t, w.get(ctx, "a"), 1)
	})
}

// writeVerified increments key "a" in producer 1's transaction, if verify allows it.
func (w *world) writeVerified(ctx context.Context, verify VerifyTxn) any {
	waiter := NewWaiter(refused)
	return w.DoInTransaction(ctx, 0, waiter, 1, verify, func(*counter, time.Time) Outcome {
		return Outcome{
			Records: []Record{{Key: []byte("a"), Value: []byte("1")}}, Transaction: &Producer{ID: 1},
			Answers: []Answer{{Waiter: waiter, Response: "held"}},
		}
	})
}

func verifiedAs(number int64) VerifyTxn {
	return func(context.Context) (producers.TxnID, error) { return producers.TxnID{Number: number}, nil }
}

func (w *world) endTxn(ctx context.Context, number int64) any {
	return w.EndTransaction(ctx, 0, partition.Marker{Producer: 1, Commit: true, Txn: producers.TxnID{Number: number}})
}

// A request that is delayed past the end of its transaction must not begin a new one.
func TestVerificationEndsWithTheTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		ctx := t.Context()
		want(t, w.writeVerified(ctx, verifiedAs(1)), ErrNotLeader)
		w.elect(1)
		asked := 0
		want(t, w.writeVerified(ctx, func(context.Context) (producers.TxnID, error) {
			asked++
			if asked == 2 {
				return producers.TxnID{}, errDisk // the coordinator knows that it has ended
			}
			want(t, w.endTxn(ctx, 1), nil) // right after the answer
			return producers.TxnID{Number: 1}, nil
		}), errDisk)
		want(t, asked, 2)
		want(t, len(w.log.Batches()), 1) // the marker

		asked = 0
		want(t, w.writeVerified(ctx, func(context.Context) (producers.TxnID, error) {
			asked++
			want(t, w.endTxn(ctx, 1), nil)
			return producers.TxnID{Number: 1}, nil
		}), ErrUnavailable)
		want(t, asked, VerificationsMax)
		want(t, w.end(ctx, 2, true), nil) // another producer's marker does not interfere
		want(t, w.writeVerified(ctx, verifiedAs(2)), "held")
	})
}

// A delayed duplicate of a marker must not end a later transaction.
func TestMarkerEndsItsOwnTransactionAlone(t *testing.T) {
	withLoadedShard(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		want(t, w.writeVerified(ctx, verifiedAs(1)), "held")
		want(t, w.endTxn(ctx, 1), nil)
		want(t, w.writeVerified(ctx, verifiedAs(2)), "held")
		want(t, w.endTxn(ctx, 1), nil)
		want(t, w.get(ctx, "a"), 1)
		want(t, w.endTxn(ctx, 2), nil)
		want(t, w.get(ctx, "a"), 2)
	})
}
