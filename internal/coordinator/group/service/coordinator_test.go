package service

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/coordinatortest"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// cluster is a coordinator over memory logs.
type cluster struct {
	*Coordinator
	budget *coordinator.Budget
	logs   map[model.Partition]*coordinatortest.Log
	stop   func()
	// gate, if not nil, blocks loading until it is closed.
	gate chan struct{}
	// image is the metadata of this node, node 1.
	image *meta.Image
}

func newCluster(t testing.TB, partitions int) *cluster {
	t.Helper()
	return newClusterWithin(t, partitions, 1<<30)
}

func newClusterWithin(t testing.TB, partitions int, userBytesMax int64) *cluster {
	t.Helper()
	config := group.DefaultConfig()
	config.OffsetsPartitions = model.Partition(partitions)
	c := &cluster{logs: make(map[model.Partition]*coordinatortest.Log), image: new(meta.Image)}
	for p := range model.Partition(partitions) {
		c.logs[p] = new(coordinatortest.Log)
	}
	c.budget = coordinator.NewBudget(userBytesMax, slog.New(slog.DiscardHandler))
	c.Coordinator = newCoordinator(Options{
		Node: 1, Config: config, Logger: slog.New(slog.DiscardHandler), Image: func() *meta.Image { return c.image }, Budget: c.budget,
	}, func(p model.Partition, _ model.LeaderEpoch) (coordinator.Log, error) {
		if c.gate != nil {
			<-c.gate
		}
		return c.logs[p], nil
	})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- c.Run(ctx) }()
	c.stop = func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("run: %v", err)
		}
	}
	return c
}

func (c *cluster) elect(epoch model.LeaderEpoch) {
	for p := range c.logs {
		c.Elected(p, epoch)
	}
}

// groupClient acts as a classic consumer: it joins, assigns if it is the leader, sends heartbeats,
// and rejoins when it is told to.
type groupClient struct {
	c        *cluster
	group    string
	id       string
	assigned chan string // each assignment it gets
}

func (m *groupClient) run(ctx context.Context) {
	for ctx.Err() == nil {
		generation, ok := m.join(ctx)
		if !ok {
			continue
		}
		for m.beat(ctx, generation) {
		}
	}
}

func (m *groupClient) join(ctx context.Context) (generation int32, ok bool) {
	r := joinRequest(9, m.id)
	r.Group, r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = m.group, 45_000, 300_000
	joined := m.c.JoinGroup(ctx, group.Client{ID: "c", Host: "/h"}, r)
	switch kerr.ErrorForCode(joined.ErrorCode) {
	case kerr.MemberIDRequired:
		m.id = joined.MemberID
		return 0, false
	case kerr.UnknownMemberID:
		m.id = ""
		return 0, false
	case nil:
	default:
		m.pause(ctx)
		return 0, false
	}
	s := kmsg.NewPtrSyncGroupRequest()
	s.Version, s.Group, s.MemberID, s.Generation = 5, m.group, m.id, joined.Generation
	s.ProtocolType, s.Protocol = joined.ProtocolType, joined.Protocol
	for i, other := range joined.Members {
		s.GroupAssignment = append(s.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{
			MemberID: other.MemberID, MemberAssignment: fmt.Appendf(nil, "%d of %d in %d", i, len(joined.Members), joined.Generation),
		})
	}
	synced := m.c.SyncGroup(ctx, group.Client{}, s)
	if synced.ErrorCode != 0 {
		return 0, false
	}
	select {
	case m.assigned <- string(synced.MemberAssignment):
	case <-ctx.Done():
	}
	return joined.Generation, true
}

// beat waits, sends a heartbeat, and reports whether the generation goes on.
func (m *groupClient) beat(ctx context.Context, generation int32) bool {
	m.pause(ctx)
	if ctx.Err() != nil {
		return false
	}
	r := kmsg.NewPtrHeartbeatRequest()
	r.Version, r.Group, r.MemberID, r.Generation = 4, m.group, m.id, generation
	switch kerr.ErrorForCode(m.c.Heartbeat(ctx, group.Client{}, r).ErrorCode) {
	case nil, kerr.NotCoordinator, kerr.CoordinatorNotAvailable:
		return true
	case kerr.UnknownMemberID:
		m.id = ""
	}
	return false
}

func (m *groupClient) pause(ctx context.Context) {
	select {
	case <-time.After(3 * time.Second):
	case <-ctx.Done():
	}
}

// Goal: many members that start at once get one generation; when half of them
// vanish, and when the coordinator fails over, the rest agree again.
// Method: clients in a bubble of virtual time; each reports its assignments.
func TestManyMembersAgree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members = 200
		c := newCluster(t, 1)
		defer c.stop()
		c.elect(1)
		ctx, cancel := context.WithCancel(t.Context())
		half, vanish := context.WithCancel(ctx)
		assigned := make(chan string, members*10)
		var running sync.WaitGroup
		for i := range members {
			m := &groupClient{c: c, group: "g", assigned: assigned}
			mine := ctx
			if i%2 == 0 {
				mine = half
			}
			running.Go(func() { m.run(mine) })
		}
		agree := func(count int) {
			t.Helper()
			time.Sleep(10 * time.Minute)
			synctest.Wait()
			got := make(map[string]bool)
			last := ""
			for len(assigned) > 0 {
				last = <-assigned
				got[last] = true
			}
			var i, n, generation int
			if _, err := fmt.Sscanf(last, "%d of %d in %d", &i, &n, &generation); err != nil || n != count {
				t.Fatalf("last assignment is %q, want one of %d", last, count)
			}
			for i := range count {
				if want := fmt.Sprintf("%d of %d in %d", i, count, generation); !got[want] {
					t.Fatalf("nobody has %q", want)
				}
			}
		}
		agree(members)
		vanish()
		agree(members / 2)

		c.Resigned(0)
		time.Sleep(10 * time.Second)
		c.elect(2)
		time.Sleep(10 * time.Minute)
		synctest.Wait()
		if len(assigned) != 0 {
			t.Errorf("a failover that everybody survived made %d new assignments", len(assigned))
		}
		cancel()
		running.Wait()
	})
}

func joinRequest(version int16, id string) *kmsg.JoinGroupRequest {
	subscription := kmsg.ConsumerMemberMetadata{Version: 1, Topics: []string{"t"}}
	return &kmsg.JoinGroupRequest{
		Version: version, MemberID: id, SessionTimeoutMillis: 10_000, RebalanceTimeoutMillis: 20_000, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}},
	}
}

// commitOf commits offset 7 of partition 0 of t, without a member.
func commitOf(id string, version int16) *kmsg.OffsetCommitRequest {
	r := kmsg.NewPtrOffsetCommitRequest()
	r.Version, r.Group = version, id
	r.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 7}}}}
	return r
}

// txnRequest commits an offset of partition 0 of t for group g, in a transaction of producer 7.
func txnRequest(version int16, at int64) *kmsg.TxnOffsetCommitRequest {
	r := kmsg.NewPtrTxnOffsetCommitRequest()
	r.Version, r.Group, r.ProducerID = version, "g", 7
	r.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: at}}}}
	return r
}

// verified is a VerifyTxn that accepts every request, with the same transaction id.
func verified(context.Context) (producers.TxnID, error) { return producers.TxnID{}, nil }

func wantCode(t testing.TB, got int16, want *kerr.Error) {
	t.Helper()
	if kerr.TypedErrorForCode(got) != want {
		t.Fatalf("code is %v, want %v", kerr.ErrorForCode(got), want)
	}
}

func TestRequestsGoToTheGroupsShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 50)
		defer c.stop()
		commit := func(id string) int16 {
			return c.OffsetCommit(t.Context(), undo.Author{Connection: 1}, commitOf(id, 8)).Topics[0].Partitions[0].ErrorCode
		}
		wantCode(t, commit("g0"), kerr.NotCoordinator)
		c.Elected(41, 1)
		synctest.Wait()
		wantCode(t, commit("g0"), nil)
		wantCode(t, commit("g1"), kerr.NotCoordinator)
		if _, end := c.logs[41].Bounds(); end != 1 {
			t.Errorf("log of partition 41 ends at %d", end)
		}
	})
}

func TestOffsetFetchVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 50)
		defer c.stop()
		c.Elected(41, 1)
		synctest.Wait()
		ctx := t.Context()
		c.OffsetCommit(ctx, undo.Author{Connection: 1}, commitOf("g0", 8))
		for version := int16(1); version <= 10; version++ {
			got := c.OffsetFetch(ctx, offsetFetchOf(version, "g0"))
			for _, p := range fetched(got) {
				if p.Offset != 7 || p.ErrorCode != 0 || groupError(got) != 0 {
					t.Errorf("v%d: %+v", version, got)
				}
			}
		}
		r := kmsg.NewPtrOffsetFetchRequest()
		r.Version = 9
		r.Groups = []kmsg.OffsetFetchRequestGroup{{Group: "g0"}, {Group: "g1"}}
		got := c.OffsetFetch(ctx, r)
		if got.Groups[0].Topics[0].Partitions[0].Offset != 7 {
			t.Errorf("all of g0: %+v", got.Groups[0])
		}
		wantCode(t, got.Groups[1].ErrorCode, kerr.NotCoordinator)
	})
}

func TestWhileLoading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.stop()
		c.gate = make(chan struct{})
		c.leadOffsetsTopic(t)
		ctx := t.Context()
		id := "g0" // in partition 1 of 2
		if c.PartitionFor(id) != 1 {
			t.Fatalf("g0 is in %d", c.PartitionFor(id))
		}
		c.elect(1)
		synctest.Wait()
		hb := kmsg.NewPtrHeartbeatRequest()
		hb.Group = id
		wantCode(t, c.Heartbeat(ctx, group.Client{}, hb).ErrorCode, nil)
		wantCode(t, c.ListGroups(ctx, kmsg.NewPtrListGroupsRequest()).ErrorCode, kerr.CoordinatorLoadInProgress)
		j := joinRequest(9, "")
		j.Group = id
		resp := c.JoinGroup(ctx, group.Client{}, j)
		wantCode(t, resp.ErrorCode, kerr.CoordinatorLoadInProgress)
		if resp.Version != 9 {
			t.Errorf("version %d", resp.Version)
		}
		describe := kmsg.NewPtrDescribeGroupsRequest()
		describe.Groups = []string{id}
		wantCode(t, c.DescribeGroups(ctx, describe).Groups[0].ErrorCode, kerr.CoordinatorLoadInProgress)
		del := kmsg.NewPtrDeleteGroupsRequest()
		del.Groups = []string{id}
		wantCode(t, c.DeleteGroups(ctx, undo.Author{Connection: 1}, del).Groups[0].ErrorCode, kerr.CoordinatorLoadInProgress)
		close(c.gate)
		synctest.Wait()
		wantCode(t, c.ListGroups(ctx, kmsg.NewPtrListGroupsRequest()).ErrorCode, nil)
		wantCode(t, c.DeleteGroups(ctx, undo.Author{Connection: 1}, del).Groups[0].ErrorCode, kerr.GroupIDNotFound)
	})
}

func TestTopicsDeletedReachesEveryShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		defer c.stop()
		c.elect(1)
		synctest.Wait()
		ctx := t.Context()
		groups := []string{"a", "b", "c", "d"}
		for _, g := range groups {
			c.OffsetCommit(ctx, undo.Author{Connection: 1}, commitOf(g, 8))
		}
		c.TopicsChanged(meta.Delta{Deleted: []*meta.Topic{{Name: "t"}}}, &meta.Image{Index: c.image.Index + 1})
		synctest.Wait()
		r := kmsg.NewPtrOffsetFetchRequest()
		r.Version = 8
		for _, g := range groups {
			r.Groups = append(r.Groups, kmsg.OffsetFetchRequestGroup{Group: g})
		}
		for _, g := range c.OffsetFetch(ctx, r).Groups {
			if len(g.Topics) != 0 {
				t.Errorf("group %s has %+v", g.Group, g.Topics)
			}
		}
	})
}

// Every response has the request's version, and can be decoded in it.
func TestResponsesEncodeInEveryVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.stop()
		ctx := t.Context()
		encode := func(r kmsg.Response, version int16) {
			t.Helper()
			if r.GetVersion() != version {
				t.Errorf("%T has version %d, want %d", r, r.GetVersion(), version)
			}
			again := kmsg.ResponseForKey(r.Key())
			again.SetVersion(version)
			if err := again.ReadFrom(r.AppendTo(nil)); err != nil {
				t.Errorf("%T v%d: %v", r, version, err)
			}
		}
		for range 2 { // refused, then served
			for v := range int16(10) {
				r := joinRequest(v, "")
				r.Group = fmt.Sprint("join", v)
				encode(c.JoinGroup(ctx, group.Client{}, r), v)
			}
			for v := range int16(6) {
				s, l := kmsg.NewPtrSyncGroupRequest(), kmsg.NewPtrLeaveGroupRequest()
				s.Version, l.Version = v, v
				encode(c.SyncGroup(ctx, group.Client{}, s), v)
				encode(c.LeaveGroup(ctx, group.Client{}, l), v)
			}
			for v := int16(2); v <= 9; v++ {
				encode(c.OffsetCommit(ctx, undo.Author{Connection: 1}, commitOf("x", v)), v)
			}
			for v := range int16(7) {
				encode(c.TxnOffsetCommit(ctx, txnRequest(v, 1), verified), v)
				r := kmsg.NewPtrDescribeGroupsRequest()
				r.Version, r.Groups = v, []string{"x"}
				encode(c.DescribeGroups(ctx, r), v)
			}
			c.elect(1)
			synctest.Wait()
		}
	})
}

func BenchmarkOffsetCommit(b *testing.B) {
	c := newCluster(b, 1)
	defer c.stop()
	c.elect(1)
	ctx := b.Context()
	for c.OffsetCommit(ctx, undo.Author{Connection: 1}, commitOf("g", 8)).Topics[0].Partitions[0].ErrorCode != 0 {
	}
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			c.OffsetCommit(ctx, undo.Author{Connection: 1}, commitOf("g", 8))
		}
	})
}
