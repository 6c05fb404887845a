package group

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// subscribing is a consumer's metadata for some topics.
func subscribing(topics ...string) string {
	m := kmsg.NewConsumerMemberMetadata()
	m.Version, m.Topics = 1, topics
	return string(m.AppendTo(nil))
}

// consumer makes a stable group of one consumer.
func (d *driver) consumer(topics ...string) (id string, generation int32) {
	d.T.Helper()
	return d.soleMember("all", topics...)
}

func TestCommitRules(t *testing.T) {
	d := newDriver(t)
	wantCode(t, d.commitWith(commitRequest(8, "m", 1, "t", 1)), kerr.IllegalGeneration)
	wantCode(t, d.commitWith(commitRequest(9, "m", 1, "t", 1)), kerr.GroupIDNotFound)
	wantCode(t, d.commit("", -1, "t", 7), nil) // a group that only keeps offsets
	d.wantOffset("t", 7)
	d.wantState(Empty)
	id, generation := d.consumer("t")
	wantCode(t, d.commit(id, generation, "t", 8), nil)
	wantCode(t, d.commit("", -1, "t", 9), kerr.UnknownMemberID) // not while there are members
	wantCode(t, d.commit(id, -1, "t", 9), kerr.IllegalGeneration)
	wantCode(t, d.commit(id, generation+1, "t", 9), kerr.IllegalGeneration)
	wantCode(t, d.commit("no", generation, "t", 9), kerr.UnknownMemberID)
	d.join(joinRequest(9, id, "", subscribing("t"))).Get() // a new generation
	wantCode(t, d.commit(id, generation+1, "t", 9), kerr.RebalanceInProgress)
	d.sync(id, "", generation+1).Get()
	d.joinNew(subscribing("t"))
	d.wantState(PreparingRebalance)
	wantCode(t, d.commit(id, generation+1, "t", 10), nil) // a member commits before it revokes partitions
	d.wantOffset("t", 10)
	d.reload().wantOffset("t", 10)
}

func TestCommitMetadataHasALimit(t *testing.T) {
	d := newDriver(t)
	f := func(metadata string, want *kerr.Error) {
		t.Helper()
		r := commitRequest(8, "", -1, "t", 1)
		r.Topics[0].Partitions[0].Metadata = &metadata
		wantCode(t, d.commitWith(r), want)
	}
	f(strings.Repeat("x", 4096), nil)
	f(strings.Repeat("x", 4097), kerr.OffsetMetadataTooLarge)
	f(strings.Repeat("é", 4096), nil) // counted as Kafka does, not in bytes
	f(strings.Repeat("𝄞", 2049), kerr.OffsetMetadataTooLarge)
	d.M.config.OffsetMetadataBytesMax = 1 << 20
	f(strings.Repeat("x", 1<<15), kerr.OffsetMetadataTooLarge) // no record could hold it
}

func TestCommitThatIsNotWritten(t *testing.T) {
	d := newDriver(t)
	f := func(err error, want *kerr.Error) {
		t.Helper()
		d.Fail = err
		wantCode(t, d.commit("", -1, "t", 1), want)
		d.wantOffset("t", -1)
	}
	f(coordinator.ErrTooLarge, kerr.UnknownServerError)
	f(coordinator.ErrNotLeader, kerr.NotCoordinator)
	f(coordinator.ErrLoading, kerr.CoordinatorLoadInProgress)
	f(errAppend, kerr.CoordinatorNotAvailable)
}

func TestFetchOffsets(t *testing.T) {
	d := newDriver(t)
	if got := d.fetchTopics(nil); len(got.Topics) != 0 || got.ErrorCode != 0 {
		t.Errorf("of no group: %+v", got)
	}
	d.commit("", -1, "t", 5)
	d.commit("", -1, "a", 6)
	if got := d.fetchTopics(nil); len(got.Topics) != 2 || got.Topics[0].Topic != "a" || got.Topics[1].Partitions[0].Offset != 5 {
		t.Errorf("all: %+v", got)
	}
	got := d.fetchTopics([]kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0, 1}}}).Topics[0].Partitions
	if got[0].Offset != 5 || got[0].LeaderEpoch != 3 || *got[0].Metadata != "m" {
		t.Errorf("there: %+v", got[0])
	}
	if got[1].Offset != -1 || got[1].LeaderEpoch != -1 || *got[1].Metadata != "" || got[1].ErrorCode != 0 {
		t.Errorf("not there: %+v", got[1])
	}
	if got := d.fetchTopics([]kmsg.OffsetFetchRequestGroupTopic{}); len(got.Topics) != 0 {
		t.Errorf("none asked for: %+v", got)
	}
}

func (d *driver) deleteOffsets(group string, topics ...string) *kmsg.OffsetDeleteResponse {
	d.T.Helper()
	r := kmsg.NewPtrOffsetDeleteRequest()
	r.Group = group
	for _, topic := range topics {
		r.Topics = append(r.Topics, kmsg.OffsetDeleteRequestTopic{Topic: topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}})
	}
	return send[*kmsg.OffsetDeleteResponse](d, r, func(w *waiter) outcome { return d.M.DeleteOffsets(d.Now, w, d.by, r) }).Get()
}

func TestDeleteOffsets(t *testing.T) {
	d := newDriver(t)
	wantCode(t, d.deleteOffsets("", "t").ErrorCode, kerr.InvalidGroupID)
	wantCode(t, d.deleteOffsets("g", "t").ErrorCode, kerr.GroupIDNotFound)
	id, generation := d.consumer("t")
	d.commit(id, generation, "t", 1)
	d.commit(id, generation, "u", 2)
	resp := d.deleteOffsets("g", "t", "u", "v")
	wantCode(t, resp.Topics[0].Partitions[0].ErrorCode, kerr.GroupSubscribedToTopic)
	wantCode(t, resp.Topics[1].Partitions[0].ErrorCode, nil)
	wantCode(t, resp.Topics[2].Partitions[0].ErrorCode, nil)
	d.wantOffset("t", 1)
	d.wantOffset("u", -1)
	d.reload().wantOffset("u", -1)
	d.leave(5, kmsg.LeaveGroupRequestMember{MemberID: id})
	wantCode(t, d.deleteOffsets("g", "t").Topics[0].Partitions[0].ErrorCode, nil)

	connect := newDriver(t)
	r := joinRequest(3, "", "", "x")
	r.ProtocolType = "connect"
	connect.join(r)
	wantCode(t, connect.deleteOffsets("g", "t").ErrorCode, kerr.NonEmptyGroup)
}

func (d *driver) deleteGroup(id string) int16 {
	d.T.Helper()
	out, err := d.M.DeleteGroup(d.Now, d.by, id)
	if err != nil {
		return coordinator.CodeOf(err).Code
	}
	d.Apply(out)
	return 0
}

func TestDeleteGroup(t *testing.T) {
	d := newDriver(t)
	wantCode(t, d.deleteGroup("g"), kerr.GroupIDNotFound)
	id, generation := d.consumer("t")
	d.commit(id, generation, "t", 1)
	wantCode(t, d.deleteGroup("g"), kerr.NonEmptyGroup)
	d.leave(5, kmsg.LeaveGroupRequestMember{MemberID: id})
	d.join(joinRequest(9, "", "", "x")) // a pending member id is deleted with the group
	wantCode(t, d.deleteGroup("g"), nil)
	if len(d.M.groups) != 0 || len(d.reload().M.groups) != 0 {
		t.Error("not deleted")
	}
	d.Advance(time.Hour) // none of its deadlines remains
}

func TestDeletedTopicsLoseTheirOffsets(t *testing.T) {
	d := newDriver(t)
	d.commit("", -1, "t", 1)
	d.commit("", -1, "u", 2)
	d.Apply(d.M.TopicsChanged(d.Now, []*meta.Topic{{Name: "t"}, {Name: "never"}}))
	d.wantOffset("t", -1)
	d.wantOffset("u", 2)
	d.reload().wantOffset("t", -1)
}

func TestDescribe(t *testing.T) {
	d := newDriver(t)
	if got := d.describe(5); got.State != "Dead" || got.ErrorCode != 0 {
		t.Errorf("not there, v5: %+v", got)
	}
	if got := d.describe(6); got.State != "Dead" || got.ErrorCode != kerr.GroupIDNotFound.Code ||
		*got.ErrorMessage != "Group g not found." {
		t.Errorf("not there, v6: %+v", got)
	}
	id, _ := d.consumer("t")
	got := d.describe(6)
	if m := got.Members[0]; got.State != "Stable" || got.Protocol != "range" || got.ProtocolType != "consumer" ||
		m.MemberID != id || m.ClientID != "c" || m.ClientHost != "/127.0.0.1" ||
		string(m.ProtocolMetadata) != subscribing("t") || string(m.MemberAssignment) != "all" {
		t.Errorf("stable: %+v", got)
	}
	d.joinNew(subscribing("t"))
	got = d.describe(6)
	if got.State != "PreparingRebalance" || got.Protocol != "" || len(got.Members[0].ProtocolMetadata) != 0 ||
		string(got.Members[0].MemberAssignment) != "all" {
		t.Errorf("rebalancing: %+v", got)
	}
}

func TestListFilters(t *testing.T) {
	d := newDriver(t)
	d.consumer("t")
	r := commitRequest(8, "", -1, "t", 1)
	r.Group = "simple"
	d.commitWith(r)
	f := func(states, types []string, want int) {
		t.Helper()
		if got := d.M.List(FilterOf(&kmsg.ListGroupsRequest{StatesFilter: states, TypesFilter: types})); len(got) != want {
			t.Errorf("%v %v: %+v", states, types, got)
		}
	}
	f(nil, nil, 2)
	f([]string{"sTABLE"}, nil, 1)
	f([]string{"Empty", "Stable"}, []string{"Classic"}, 2)
	f([]string{"nonsense"}, nil, 0)
	f(nil, []string{"consumer"}, 0)
}
