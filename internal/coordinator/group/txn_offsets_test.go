package group

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// txnRequest commits an offset of partition 0 of t with a transaction of producer 7.
func txnRequest(version int16, id string, generation int32, at int64) *kmsg.TxnOffsetCommitRequest {
	r := kmsg.NewPtrTxnOffsetCommitRequest()
	r.Version, r.Group, r.ProducerID, r.MemberID, r.Generation = version, "g", 7, id, generation
	metadata := "meta"
	r.Topics = []kmsg.TxnOffsetCommitRequestTopic{
		{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: at, LeaderEpoch: 3, Metadata: &metadata}}},
	}
	return r
}

// txnCommit commits with a transaction, which stays open.
func (d *driver) txnCommit(r *kmsg.TxnOffsetCommitRequest) int16 {
	d.T.Helper()
	resp := send[*kmsg.TxnOffsetCommitResponse](d, r, func(w *waiter) outcome { return d.M.CommitTxnOffsets(d.Now, w, r) }).Get()
	return resp.Topics[0].Partitions[0].ErrorCode
}

// The error codes are those of Apache Kafka 4.4.0.
func TestTxnCommitRules(t *testing.T) {
	d := newDriver(t)
	f := func(r *kmsg.TxnOffsetCommitRequest, want *kerr.Error) {
		t.Helper()
		wantCode(t, d.txnCommit(r), want)
	}
	nameless := txnRequest(3, "", -1, 1)
	nameless.Group = ""
	f(nameless, kerr.InvalidGroupID)
	f(txnRequest(5, "m", 1, 1), kerr.IllegalGeneration)
	f(txnRequest(6, "m", 1, 1), kerr.GroupIDNotFound)
	f(txnRequest(2, "", -1, 1), nil)
	d.wantState(Empty) // the group is there from now on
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
	d.join(joinRequest(9, id, "", subscribing("t"))).Get()
	f(txnRequest(3, id, generation+1, 3), nil) // allowed during a rebalance, unlike a plain commit

	long := txnRequest(3, "", -1, 1)
	long.Topics[0].Partitions[0].Metadata = new(string(make([]byte, 5000)))
	f(long, kerr.OffsetMetadataTooLarge)
	d.Fail = coordinator.ErrProducerFenced
	f(txnRequest(3, "", -1, 1), kerr.InvalidProducerEpoch)
	d.Fail = coordinator.ErrTooLarge
	f(txnRequest(3, "", -1, 1), kerr.UnknownServerError)
}

func TestTxnCommitOfAStaticMemberIsFenced(t *testing.T) {
	d := newDriver(t)
	id, generation := d.static()
	r := txnRequest(3, id, generation, 1)
	r.InstanceID = new("i")
	wantCode(t, d.txnCommit(r), nil)
	r.MemberID = "its predecessor"
	wantCode(t, d.txnCommit(r), kerr.FencedInstanceID)
}

// The bytes that Apache Kafka 4.4.0 wrote for the same commit.
func TestTxnRecordsMatchKafka(t *testing.T) {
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
	if got := hex.EncodeToString(o.Records[0].Value); got != "0004"+"0000000000000005"+"00000003"+"05"+"6d657461"+"000001a2a1f70293"+
		"01"+"00"+"10"+"bb986e75cc9c4dfd82011442e2f61963" {
		t.Errorf("value %s", got)
	}
}

func TestPendingOffsetsKeepTheirGroup(t *testing.T) {
	d := newDriver(t)
	d.commit("", -1, "t", 1)
	wantCode(t, d.txnCommit(txnRequest(3, "", -1, 2)), nil)
	other := txnRequest(3, "", -1, 2)
	other.Group = "other" // has no other offset
	wantCode(t, d.txnCommit(other), nil)
	d.Advance(2 * week)
	if d.fetch("t") != 1 || len(d.M.groups) != 2 {
		t.Fatalf("offset %d of %d groups: expired while a transaction was open", d.fetch("t"), len(d.M.groups))
	}
	d.M.End(7, false)
	if got := d.M.List(Filter{}); len(got) != 2 {
		t.Errorf("the groups went with the transaction: %+v", got)
	}
	d.Advance(2 * time.Hour)
	if len(d.M.groups) != 0 {
		t.Error("groups without offsets stayed")
	}
}

func TestLaterCommitStaysWhenATransactionEnds(t *testing.T) {
	d := newDriver(t)
	d.commit("", -1, "t", 1)
	wantCode(t, d.txnCommit(txnRequest(3, "", -1, 2)), nil)
	d.commit("", -1, "t", 3)
	d.M.End(7, true)
	d.wantOffset("t", 3)
	wantCode(t, d.txnCommit(txnRequest(3, "", -1, 4)), nil)
	d.M.End(7, true)
	d.wantOffset("t", 4)
}

// The logs of earlier releases have such deletions.
func TestDeletionReachesPendingOffsets(t *testing.T) {
	d := newDriver(t)
	wantCode(t, d.txnCommit(txnRequest(3, "", -1, 2)), nil)
	d.Apply(outcome{Records: []coordinator.Record{offsetTombstone("g", "t", 0)}})
	d.M.End(7, true)
	d.wantOffset("t", -1)
}

func TestPendingOffsetsAreNotDeleted(t *testing.T) {
	d := newDriver(t)
	d.commit("", -1, "u", 1)
	wantCode(t, d.txnCommit(txnRequest(3, "", -1, 2)), nil)
	wantCode(t, d.deleteGroup("g"), kerr.NonEmptyGroup)
	deleted := d.deleteOffsets("g", "t", "u")
	wantCode(t, deleted.Topics[0].Partitions[0].ErrorCode, kerr.GroupSubscribedToTopic)
	wantCode(t, deleted.Topics[1].Partitions[0].ErrorCode, nil)
	d.M.End(7, true)
	d.wantOffset("t", 2)
	wantCode(t, d.deleteGroup("g"), nil)
}

// Goal: an undelete brings back the offset that the transaction's outcome says, whether that comes
// before or after it, and whether or not the coordinator has seen the deletion.
func TestPendingOffsetsComeBackWithTheirTopic(t *testing.T) {
	for _, c := range []struct {
		commit, endsFirst, missed bool
		want                      int64
	}{
		{commit: true, want: 2}, {commit: true, endsFirst: true, want: 2}, {commit: true, endsFirst: true, missed: true, want: 2},
		{want: 1}, {endsFirst: true, want: 1},
	} {
		d := newConsumerDriver(t, 1)
		topic := d.M.image.Topics.ByName("t")
		if !c.missed {
			d.commitWithoutMember(1, "t", 1)
		}
		r := txnRequest(3, "", -1, 2)
		r.Topics[0].TopicID = topic.ID
		wantCode(t, d.txnCommit(r), nil)
		d.metadata(&meta.SoftDeleteTopicRecord{ID: topic.ID})
		if c.missed {
			d.Apply(d.M.catchUpOnTopics(d.Now))
		} else {
			d.Apply(d.M.TopicsChanged(d.Now, []*meta.Topic{topic}))
		}
		wantCode(t, d.txnCommit(r), kerr.UnknownTopicOrPartition)
		if c.endsFirst {
			d.M.End(7, c.commit)
			d.Advance(0)
			d.wantOffset("t", -1)
		}
		d.metadata(&meta.UndeleteTopicRecord{ID: topic.ID})
		d.Apply(d.M.TopicsChanged(d.Now, nil))
		d.M.End(7, c.commit)
		d.Advance(0)
		d.wantOffset("t", c.want)
	}
}

func TestRestoredOffsetsReplaceNoPendingOnes(t *testing.T) {
	d := newConsumerDriver(t, 1)
	topic := d.M.image.Topics.ByName("t")
	d.commitWithoutMember(1, "t", 1)
	d.metadata(&meta.SoftDeleteTopicRecord{ID: topic.ID})
	d.Apply(d.M.TopicsChanged(d.Now, []*meta.Topic{topic}))
	d.metadata(&meta.UndeleteTopicRecord{ID: topic.ID})
	r := txnRequest(3, "", -1, 2)
	r.Topics[0].TopicID = topic.ID
	wantCode(t, d.txnCommit(r), nil)
	d.Apply(d.M.TopicsChanged(d.Now, nil)) // the undelete is handled after the commit
	d.M.End(7, true)
	d.wantOffset("t", 2)
}

func TestHoldAcceptsOnlyOffsets(t *testing.T) {
	s := NewGroups(DefaultConfig())
	for _, r := range []coordinator.Record{
		{}, groupTombstone("g"), groupRecord(newClassicGroup("g", time.Time{})), offsetTombstone("g", "t", 0),
		{Key: offsetKeyOf("g", "t", 0), Value: []byte{0, 9}}, {Key: []byte{0, 1, 0}},
	} {
		if err := s.Hold(1, r); err == nil || len(s.groups) != 0 || len(s.txnOffsets) != 0 {
			t.Errorf("%x: error %v", r.Key, err)
		}
	}
}
