package group

import (
	"context"
	"encoding/hex"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/storage"
)

// txnRequest commits an offset of partition 0 of t with a transaction of producer 7.
func txnRequest(version int16, id string, generation int32, at int64) *kmsg.TxnOffsetCommitRequest {
	r := kmsg.NewPtrTxnOffsetCommitRequest()
	r.Version, r.Group, r.ProducerID, r.MemberID, r.Generation = version, "g", 7, id, generation
	metadata := "meta"
	r.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: at, LeaderEpoch: 3, Metadata: &metadata}}}}
	return r
}

// admitted is the answer of a coordinator that tells no transactions apart.
func admitted(context.Context) (storage.TxnID, error) { return storage.TxnID{}, nil }

// txnCommit commits with a transaction, which stays open.
func (d *driver) txnCommit(r *kmsg.TxnOffsetCommitRequest) int16 {
	d.t.Helper()
	resp := send(d, func(err error) *kmsg.TxnOffsetCommitResponse { return txnCommitError(r, commitCodeOf(err)) },
		func(w *waiter) outcome { return d.s.CommitTxnOffsets(d.now, w, r) }).now()
	return resp.Topics[0].Partitions[0].ErrorCode
}

// As Apache Kafka 4.4.0 answers.
func TestTxnCommitRules(t *testing.T) {
	d := newDriver(t)
	f := func(r *kmsg.TxnOffsetCommitRequest, want *kerr.Error) {
		t.Helper()
		code(t, d.txnCommit(r), want)
	}
	nameless := txnRequest(3, "", -1, 1)
	nameless.Group = ""
	f(nameless, kerr.InvalidGroupID)
	f(txnRequest(5, "m", 1, 1), kerr.IllegalGeneration)
	f(txnRequest(6, "m", 1, 1), kerr.GroupIDNotFound)
	f(txnRequest(2, "", -1, 1), nil)
	d.state(Empty) // the group is there from now on
	f(txnRequest(3, "m", 1, 1), kerr.UnknownMemberID)

	id, generation := d.consumer("t")
	f(txnRequest(3, id, generation, 2), nil)
	f(txnRequest(2, "", -1, 2), nil) // from before KIP-447
	f(txnRequest(3, id, -1, 2), kerr.IllegalGeneration)
	f(txnRequest(3, id, generation+1, 2), kerr.IllegalGeneration)
	f(txnRequest(3, "no", generation, 2), kerr.UnknownMemberID)
	instance := txnRequest(3, id, generation, 2)
	instance.InstanceID = new("i")
	f(instance, kerr.UnknownMemberID)
	d.join(joinRequest(9, id, "", subscribing("t"))).now()
	f(txnRequest(3, id, generation+1, 3), nil) // in a rebalance, where others may not

	long := txnRequest(3, "", -1, 1)
	long.Topics[0].Partitions[0].Metadata = new(string(make([]byte, 5000)))
	f(long, kerr.OffsetMetadataTooLarge)
	d.fail = coordinator.ErrProducerFenced
	f(txnRequest(3, "", -1, 1), kerr.InvalidProducerEpoch)
	d.fail = coordinator.ErrTooLarge
	f(txnRequest(3, "", -1, 1), kerr.InvalidCommitOffsetSize)
}

func TestTxnCommitOfAStaticMemberIsFenced(t *testing.T) {
	d := newDriver(t)
	id, generation := d.static()
	r := txnRequest(3, id, generation, 1)
	r.InstanceID = new("i")
	code(t, d.txnCommit(r), nil)
	r.MemberID = "its predecessor"
	code(t, d.txnCommit(r), kerr.FencedInstanceID)
}

// The bytes that Apache Kafka 4.4.0 wrote for the same commit.
func TestTxnRecordsAreKafkas(t *testing.T) {
	s := NewGroups(DefaultConfig())
	r := txnRequest(5, "", -1, 5)
	r.Group = "g5"
	r.Topics[0].TopicID = [16]byte{0xbb, 0x98, 0x6e, 0x75, 0xcc, 0x9c, 0x4d, 0xfd, 0x82, 0x01, 0x14, 0x42, 0xe2, 0xf6, 0x19, 0x63}
	o := s.CommitTxnOffsets(time.UnixMilli(0x1a2a1f70293), coordinator.NewWaiter(nil), r)
	if len(o.Records) != 1 || *o.Transaction != (coordinator.Producer{ID: 7}) {
		t.Fatalf("%+v", o)
	}
	if got := hex.EncodeToString(o.Records[0].Key); got != "00010002673500017400000000" {
		t.Errorf("key %s", got)
	}
	if got := hex.EncodeToString(o.Records[0].Value); got != "0004"+"0000000000000005"+"00000003"+"05"+"6d657461"+"000001a2a1f70293"+"01"+"00"+"10"+"bb986e75cc9c4dfd82011442e2f61963" {
		t.Errorf("value %s", got)
	}
}

func TestPendingOffsetsKeepTheirGroup(t *testing.T) {
	d := newDriver(t)
	d.commit("", -1, "t", 1)
	code(t, d.txnCommit(txnRequest(3, "", -1, 2)), nil)
	other := txnRequest(3, "", -1, 2)
	other.Group = "other" // has no other offset
	code(t, d.txnCommit(other), nil)
	d.advance(2 * week)
	if d.fetch("t") != 1 || len(d.s.groups) != 2 {
		t.Fatalf("offset %d of %d groups: expired while a transaction was open", d.fetch("t"), len(d.s.groups))
	}
	d.s.End(7, false)
	if got := d.s.List(&kmsg.ListGroupsRequest{}); len(got) != 2 {
		t.Errorf("the groups went with the transaction: %+v", got)
	}
	d.advance(2 * time.Hour)
	if len(d.s.groups) != 0 {
		t.Error("groups without offsets stayed")
	}
}

func TestLaterCommitStaysWhenATransactionEnds(t *testing.T) {
	d := newDriver(t)
	d.commit("", -1, "t", 1)
	code(t, d.txnCommit(txnRequest(3, "", -1, 2)), nil)
	d.commit("", -1, "t", 3)
	d.s.End(7, true)
	if got := d.fetch("t"); got != 3 {
		t.Errorf("the offset is %d", got)
	}
	code(t, d.txnCommit(txnRequest(3, "", -1, 4)), nil)
	d.s.End(7, true)
	if got := d.fetch("t"); got != 4 {
		t.Errorf("the transaction's own offset is %d", got)
	}
}

func TestDeletionReachesPendingOffsets(t *testing.T) {
	f := func(name string, change func(*driver)) {
		t.Helper()
		d := newDriver(t)
		code(t, d.txnCommit(txnRequest(3, "", -1, 2)), nil)
		change(d)
		d.s.End(7, true)
		if d.fetch("t") != -1 {
			t.Errorf("%s: the offset came back", name)
		}
	}
	f("DeleteGroups", func(d *driver) { d.deleteGroup("g") })
	f("OffsetDelete", func(d *driver) { d.deleteOffsets("g", "t") })
	f("DeleteTopics", func(d *driver) { d.apply(d.s.TopicsChanged(d.now, []*meta.Topic{{Name: "t"}})) })
}

func TestHoldRefusesWhatIsNoOffset(t *testing.T) {
	s := NewGroups(DefaultConfig())
	for _, r := range []coordinator.Record{
		{}, groupTombstone("g"), groupRecord(newClassic("g", time.Time{})), offsetTombstone("g", "t", 0),
		{Key: offsetKeyOf("g", "t", 0), Value: []byte{0, 9}}, {Key: []byte{0, 1, 0}},
	} {
		if err := s.Hold(1, r); err == nil || len(s.groups) != 0 || len(s.held) != 0 {
			t.Errorf("%x: error %v", r.Key, err)
		}
	}
}

// written is one write of an offset: what the model knows. Of those that count, the last one in the
// log does.
type written struct {
	offset   int64 // -1: deleted
	producer model.ProducerID
	open     bool
}

// offsetsModel is every write of each place, in the order of the log.
type offsetsModel map[place][]written

func (m offsetsModel) end(producer model.ProducerID, commit bool) {
	for at, list := range m {
		var left []written
		for _, w := range list {
			if w.open && w.producer == producer {
				w.open = false
				if !commit {
					continue
				}
			}
			left = append(left, w)
		}
		m[at] = left
	}
}

func (m offsetsModel) delete(at place) { m[at] = append(m[at], written{offset: -1}) }

// want is what OffsetFetch answers.
func (m offsetsModel) want(at place, stable bool) (offset int64, code int16) {
	offset = -1
	for _, w := range m[at] {
		switch {
		case w.offset == -1:
			offset, code = -1, 0 // takes those with it that are open
		case !w.open:
			offset = w.offset
		case stable:
			code = kerr.UnstableOffsetCommit.Code
		}
	}
	if code != 0 {
		return -1, code
	}
	return offset, code
}

// Goal: offsets are those of the last write in the log that counts, whatever transactions, plain
// commits, deletions and changes of the leadership come in between. Method: a real shard over a log in
// memory beside a model that remembers every write.
func TestTxnOffsetsAreThoseOfTheModel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inBubble := struct{ testing.TB }{t} // without a deadline, which a bubble has not
		rapid.Check(inBubble, func(rt *rapid.T) {
			c := newCluster(t, 1)
			defer c.stop()
			w := &txnWorld{T: rt, c: c, model: make(offsetsModel), epochs: make(map[model.ProducerID]model.ProducerEpoch)}
			w.elect()
			rt.Repeat(map[string]func(*rapid.T){
				"transaction": w.write, "plain": w.plain, "end": w.end, "zombie": w.zombie,
				"delete": w.delete, "deleteGroup": w.deleteGroup, "elect": func(*rapid.T) { w.elect() }, "": w.check,
			})
		})
	})
}

type txnWorld struct {
	*rapid.T
	c           *cluster
	leaderEpoch model.LeaderEpoch
	model       offsetsModel
	epochs      map[model.ProducerID]model.ProducerEpoch
	last        int64 // offset that was committed
}

func (w *txnWorld) elect() {
	w.leaderEpoch++
	w.c.elect(w.leaderEpoch)
	synctest.Wait()
}

func drawPlace(t *rapid.T) place {
	return place{
		rapid.SampledFrom([]string{"g", "h"}).Draw(t, "group"),
		model.TopicPartition{Topic: "t", Partition: model.Partition(rapid.IntRange(0, 1).Draw(t, "partition"))},
	}
}

func drawProducer(t *rapid.T) model.ProducerID {
	return model.ProducerID(rapid.IntRange(1, 3).Draw(t, "producer"))
}

// commit commits the next offset with a transaction, and returns the code.
func (w *txnWorld) commit(at place, producer model.ProducerID, epoch model.ProducerEpoch) int16 {
	w.last++
	r := txnRequest(3, "", -1, w.last)
	r.Group, r.ProducerID, r.ProducerEpoch = at.group, int64(producer), int16(epoch)
	r.Topics[0].Partitions[0].Partition = int32(at.Partition)
	return w.c.TxnOffsetCommit(context.Background(), r, admitted).Topics[0].Partitions[0].ErrorCode
}

func (w *txnWorld) write(t *rapid.T) {
	at, producer := drawPlace(t), drawProducer(t)
	if got := w.commit(at, producer, w.epochs[producer]); got != 0 {
		t.Fatalf("code %d", got)
	}
	w.model[at] = append(w.model[at], written{offset: w.last, producer: producer, open: true})
}

func (w *txnWorld) zombie(t *rapid.T) {
	producer := drawProducer(t)
	if w.epochs[producer] == 0 {
		t.Skip("has no past")
	}
	if got := w.commit(drawPlace(t), producer, w.epochs[producer]-1); got != kerr.InvalidProducerEpoch.Code {
		t.Fatalf("code %d", got)
	}
}

func (w *txnWorld) plain(t *rapid.T) {
	at := drawPlace(t)
	w.last++
	r := commitRequest(8, "", -1, "t", w.last)
	r.Group, r.Topics[0].Partitions[0].Partition = at.group, int32(at.Partition)
	if got := w.c.OffsetCommit(context.Background(), undo.Author{Connection: 1}, r).Topics[0].Partitions[0].ErrorCode; got != 0 {
		t.Fatalf("code %d", got)
	}
	w.model[at] = append(w.model[at], written{offset: w.last})
}

func (w *txnWorld) end(t *rapid.T) {
	producer, commit := drawProducer(t), rapid.Bool().Draw(t, "commit")
	if rapid.Bool().Draw(t, "raised") {
		w.epochs[producer]++
	}
	m := partition.Marker{Producer: producer, ProducerEpoch: w.epochs[producer], Commit: commit}
	if err := w.c.EndTransaction(context.Background(), 0, m); err != nil {
		t.Fatal(err)
	}
	w.model.end(producer, commit)
}

func (w *txnWorld) delete(t *rapid.T) {
	at := drawPlace(t)
	r := kmsg.NewPtrOffsetDeleteRequest()
	r.Group = at.group
	r.Topics = []kmsg.OffsetDeleteRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: int32(at.Partition)}}}}
	w.c.OffsetDelete(context.Background(), undo.Author{Connection: 1}, r)
	w.model.delete(at)
}

func (w *txnWorld) deleteGroup(t *rapid.T) {
	at := drawPlace(t)
	r := kmsg.NewPtrDeleteGroupsRequest()
	r.Groups = []string{at.group}
	w.c.DeleteGroups(context.Background(), undo.Author{Connection: 1}, r)
	for at.Partition = range 2 {
		w.model.delete(at)
	}
}

func (w *txnWorld) check(t *rapid.T) {
	for _, group := range []string{"g", "h"} {
		for _, stable := range []bool{false, true} {
			r := kmsg.NewPtrOffsetFetchRequest()
			r.Version, r.Group, r.RequireStable = 7, group, stable
			r.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0, 1}}}
			for _, got := range w.c.OffsetFetch(context.Background(), r).Topics[0].Partitions {
				at := place{group, model.TopicPartition{Topic: "t", Partition: model.Partition(got.Partition)}}
				if offset, code := w.model.want(at, stable); got.Offset != offset || got.ErrorCode != code {
					t.Fatalf("%v, stable %t: offset %d, code %d; want %d, %d", at, stable, got.Offset, got.ErrorCode, offset, code)
				}
			}
		}
	}
}
