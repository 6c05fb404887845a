package transaction

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// metadata changes the metadata, and tells the machine.
func (d *driver) metadata(records ...meta.Record) {
	d.T.Helper()
	before := d.M.image()
	image, err := before.After(records, before.Index+1)
	require.NoError(d.T, err)
	d.M.image = func() *meta.Image { return image }
	d.Apply(d.M.TopicsChanged(d.Now))
}

// create creates the topic "a".
func (d *driver) create() model.TopicID {
	d.T.Helper()
	id, one := model.NewUUID(), []model.NodeID{1}
	d.metadata(&meta.TopicRecord{ID: id, Name: "a"},
		&meta.PartitionRecord{Topic: id, Replicas: one, ISR: one, Leader: 1})
	return id
}

func (d *driver) undelete(id model.TopicID) {
	d.T.Helper()
	epoch := d.M.image().SoftDeleted.ByID(id).UndeletedIn(0) + 1
	d.metadata(&meta.UndeleteTopicRecord{ID: id, Epochs: []model.LeaderEpoch{epoch}})
}

// markersDelivered is markersWritten for a delivery that skips deleted topics, as the real one does.
func (d *driver) markersDelivered() {
	d.T.Helper()
	for i, m := range d.sent() {
		m.SkipDeletedTopics(d.M.image())
		d.Effects[i] = m
	}
	d.markersWritten()
}

func (d *driver) inquire(p Producer, topic model.TopicID, abort bool, want State) {
	d.T.Helper()
	q := Inquiry{Producer: p, Partition: model.TopicPartition{Topic: "a"}, Topic: topic, Abort: abort}
	if got := send[State](d, func(w *waiter) outcome { return d.M.Inquire(d.Now, w, q) }).ok(); got != want {
		d.T.Fatalf("the transaction of %v is %s, want %s", p, got, want)
	}
}

// withTopicInTxn creates the topic "a", and opens a transaction in it.
func withTopicInTxn(t *testing.T) (*driver, Producer, model.TopicID) {
	t.Helper()
	d := newDriver(t)
	d.metadata(&meta.VersionRecord{Version: meta.Newest})
	id := d.create()
	p := d.init(NoProducer()).ok()
	d.add(p, 0).ok()
	return d, p, id
}

func TestNoCommitAfterADeletion(t *testing.T) {
	changes := map[string]func(*driver, model.TopicID){
		"removed":      func(d *driver, id model.TopicID) { d.metadata(&meta.RemoveTopicRecord{ID: id}) },
		"soft-deleted": func(d *driver, id model.TopicID) { d.metadata(&meta.SoftDeleteTopicRecord{ID: id}) },
		"undeleted":    func(d *driver, id model.TopicID) { d.metadata(&meta.SoftDeleteTopicRecord{ID: id}); d.undelete(id) },
		"re-created":   func(d *driver, id model.TopicID) { d.metadata(&meta.SoftDeleteTopicRecord{ID: id}); d.create() },
	}
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			for _, g := range []Version{Version0, Version2} {
				for _, reloads := range []bool{false, true} {
					d, p, id := withTopicInTxn(t)
					change(d, id)
					if reloads {
						d.reload()
					}
					d.add(p, 1).ok() // adding a partition does not make the transaction committable
					d.end(p, true, g).refused(kerr.InvalidTxnState)
					if m := d.sent()[0]; m.Commit || m.RefusedFor != "a" {
						t.Errorf("markers are %+v", m)
					}
					if _, code := d.end(p, true, g).now(); code == nil {
						t.Error("asked again, it commits")
					}
					next := d.end(p, false, g).ok()
					d.markersWritten()
					d.add(next, 0).ok()
					d.end(next, true, g).ok()
				}
			}
		})
	}
}

func TestMarkersWaitForAnUndelete(t *testing.T) {
	for _, g := range []Version{Version0, Version2} {
		d, p, id := withTopicInTxn(t)
		next := d.end(p, true, g).ok()
		d.metadata(&meta.SoftDeleteTopicRecord{ID: id})
		d.Fail = errAppend
		d.markersDelivered()
		d.wantState(PrepareCommit) // not before the deferred markers are in the log
		d.Advance(retryAfter)
		d.markersDelivered()
		d.wantState(CompleteCommit)

		// The producer goes on, also with another topic of the name.
		other := d.create()
		d.add(next, 0).ok()
		next = d.end(next, false, g).ok()
		d.markersDelivered()
		d.Advance(staleMax)
		d.reload()
		d.metadata(&meta.RemoveTopicRecord{ID: other})
		if len(d.sent()) > 0 {
			t.Fatalf("markers for a deleted topic: %+v", d.sent())
		}

		d.undelete(id)
		d.metadata(&meta.SoftDeleteTopicRecord{ID: id}) // and again, before they have arrived
		d.markersDelivered()
		d.undelete(id)
		d.inquire(p, id, true, PrepareCommit)
		d.add(next, 0).refused(kerr.ConcurrentTransactions)
		if len(d.sent()) != 1 || !d.sent()[0].Commit || d.sent()[0].Producer.Epoch > p.Epoch+1 ||
			!slices.Equal(d.sent()[0].Partitions, inTopic("a", 0)) {
			t.Fatalf("markers are %+v", d.sent())
		}
		ended := d.sent()[0].Txn
		d.markersDelivered()
		if txn := d.add(next, 0).ok(); !ended.Before(txn) {
			t.Errorf("a late copy of the markers of %v would end %v", ended, txn)
		}
		d.reload()
		if len(d.M.deferred) > 0 {
			t.Errorf("left: %v", d.M.deferred)
		}
	}
}

func TestDeferredMarkersGoWithTheirTopic(t *testing.T) {
	d, p, id := withTopicInTxn(t)
	d.end(p, true, Version2).ok()
	d.metadata(&meta.SoftDeleteTopicRecord{ID: id})
	d.markersDelivered()
	d.Advance(2 * d.M.config.IDExpiration)
	d.inquire(p, id, false, PrepareCommit)
	d.metadata(&meta.PurgeTopicRecord{ID: id})
	d.inquire(p, id, false, Empty)
	d.reload()
	d.inquire(p, id, false, Empty)
}

func TestInquiries(t *testing.T) {
	d, p, id := withTopicInTxn(t)
	d.inquire(Producer{p.ID + 1, p.Epoch}, id, true, Empty)
	d.inquire(p.bumped(), id, true, Empty)
	d.inquire(p, id, false, Ongoing)
	d.reload()
	d.inquire(p, id, true, PrepareAbort)
	d.end(p, true, Version2).refused(kerr.InvalidTxnState)
	d.inquire(p, id, false, PrepareAbort)
	d.markersWritten()
	d.inquire(p, id, true, Empty)

	p = d.end(p, false, Version2).ok()
	send[producers.TxnID](d, func(w *waiter) outcome {
		return d.M.Add(d.Now, w, Add{ID: "t", Producer: p, Partitions: inTopic("b", 0)})
	}).ok()
	d.inquire(p, id, true, Empty) // it does not have the partition
	d.add(p, 0).ok()
	d.end(p, true, Version2).ok()
	d.inquire(p, id, true, PrepareCommit)
}
