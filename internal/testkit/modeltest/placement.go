package modeltest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/metadata/meta"
)

// placement is a partition's replicas and leader, for a user topic or an internal one.
type placement struct {
	topic string
	kmsg.MetadataResponseTopicPartition
}

func (p placement) String() string {
	return fmt.Sprintf("%s-%d (leader %d of epoch %d, replicas %v, in sync %v)",
		p.topic, p.Partition, p.Leader, p.LeaderEpoch, p.Replicas, p.ISR)
}

func placements(topics []kmsg.MetadataResponseTopic) []placement {
	var all []placement
	for _, t := range topics {
		for _, p := range t.Partitions {
			all = append(all, placement{*t.Topic, p})
		}
	}
	return all
}

// among returns a partition's placement, which has to be there.
func (p *partition) among(all []placement) placement {
	return all[slices.IndexFunc(all, func(at placement) bool { return at.topic == p.topic.name && at.Partition == p.number })]
}

// metadata returns a node's Metadata response for all topics, sorted by name.
func (w *world) metadata(n *node) (*kmsg.MetadataResponse, error) {
	resp, err := ask[*kmsg.MetadataResponse](w, n, 12, &kmsg.MetadataRequest{})
	if err == nil {
		slices.SortFunc(resp.Topics, func(a, b kmsg.MetadataResponseTopic) int { return strings.Compare(*a.Topic, *b.Topic) })
		w.checkControllerHidden(resp)
	}
	return resp, err
}

// leader is a node that says that it leads a partition.
type leader struct {
	*node
	epoch int32
}

// claimsLeadership asks a node whether it leads a partition.
func (w *world) claimsLeadership(n *node, p *partition) (leader, bool) {
	resp, err := w.metadata(n)
	if err != nil {
		return leader{}, false
	}
	t := findTopic(resp.Topics, p.topic.name)
	if t == nil || t.TopicID != p.topic.id || int(p.number) >= len(t.Partitions) {
		return leader{}, false
	}
	return leader{n, t.Partitions[p.number].LeaderEpoch}, int(t.Partitions[p.number].Leader) == n.id
}

// atLeader runs a request against a partition's leader. Like a client, it stays with a leader, even a deposed one,
// until a request fails. It checks that node's metadata first, so that a request by name cannot reach another topic of
// the same name.
func (w *world) atLeader(p *partition, request func(leader) error) error {
	if p.topic.deleted {
		return errTopicDeleted
	}
	var found leader
	for _, n := range append([]*node{p.lastLeader}, w.nodes...) {
		l, leads := w.claimsLeadership(n, p)
		if leads && (found.node == nil || l.epoch > found.epoch) {
			found = l
		}
		if leads && n == p.lastLeader {
			break
		}
	}
	if found.node == nil {
		return fmt.Errorf("%s has no leader: %w", p, errNotSent)
	}
	p.lastLeader, p.epoch = found.node, max(p.epoch, found.epoch)
	err := request(found)
	if err != nil {
		p.lastLeader = nil
	}
	return err
}

// replicas returns count consecutive node ids, or all of them if there are fewer.
func (w *world) replicas(first, count int) []int32 {
	var ids []int32
	for i := range min(count, len(w.nodes)) {
		ids = append(ids, int32(w.node(first+i).id))
	}
	return ids
}

// place returns the placement of the partition that an operation names.
func (w *world) place(a arguments) (placement, bool) {
	resp, err := w.metadata(w.anyNode())
	if err != nil {
		return placement{}, false
	}
	internal := a["internal"]
	all := placements(slices.DeleteFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return t.IsInternal != (internal > 0) || internal == registryTopic && *t.Topic != meta.SchemasTopic
	}))
	if len(all) == 0 {
		return placement{}, false
	}
	w.calm = false
	return all[a["partition"]%len(all)], true
}

// reassign moves a partition, unless a disk is damaged: its replica could be left as the only one.
func (w *world) reassign(a arguments) bool {
	if w.damaged {
		return false
	}
	p, found := w.place(a)
	p.Replicas = w.replicas(a["node"], a["replicas"])
	if !found || w.assign(p) != nil {
		return false
	}
	if hops := a["cancel-after-hops"]; hops >= 0 { // while the new replicas open their logs and begin to copy
		time.Sleep(time.Duration(hops) * w.latency())
		if w.cancelReassignment(a) {
			w.result.Effective["cancel"]++
		}
	}
	return true
}

func (w *world) cancelReassignment(a arguments) bool {
	p, found := w.place(a)
	p.Replicas = nil
	return found && w.assign(p) == nil
}

// assign reassigns partitions to their Replicas; nil cancels a reassignment.
func (w *world) assign(all ...placement) error {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = requestTimeoutMillis
	for _, p := range all {
		if len(req.Topics) == 0 || req.Topics[len(req.Topics)-1].Topic != p.topic {
			req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: p.topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions,
			kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: p.Partition, Replicas: p.Replicas})
	}
	resp, err := ask[*kmsg.AlterPartitionAssignmentsResponse](w, w.anyNode(), 0, req)
	if err == nil {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
			}
		}
	}
	w.tracef("    assign %v: %v", all, err)
	w.lateMoves = w.lateMoves || err != nil && !fatal(err)
	return err
}

// electPreferred requests preferred leader elections, and does not wait for them.
func (w *world) electPreferred(all ...placement) {
	req := &kmsg.ElectLeadersRequest{TimeoutMillis: requestTimeoutMillis}
	for _, p := range all {
		req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: p.topic, Partitions: []int32{p.Partition}})
	}
	w.send(w.anyNode(), 2, req)
}

// elect moves a partition's leadership, and returns as soon as the new leader knows. The next operation then meets a
// leader that has not heard from its followers yet.
func (w *world) elect(a arguments) bool {
	p, found := w.place(a)
	if !found {
		return false
	}
	first := (slices.Index(p.Replicas, p.Leader) + a["replica"]) % len(p.Replicas)
	p.Replicas = slices.Concat(p.Replicas[first:], p.Replicas[:first])
	if p.Replicas[0] == p.Leader || w.assign(p) != nil {
		return false
	}
	w.electPreferred(p)
	for range 30 {
		time.Sleep(w.latency())
		w.quiesce()
		resp, err := w.metadata(w.node(int(p.Replicas[0])))
		if err != nil {
			return false
		}
		if slices.ContainsFunc(placements(resp.Topics), func(now placement) bool { return now.same(p) && now.Leader == p.Replicas[0] }) {
			return true
		}
	}
	return false
}

func (p placement) same(other placement) bool {
	return p.topic == other.topic && p.Partition == other.Partition
}

// inSync returns the topics if all nodes agree on them, each partition has a leader, and all replicas are in the ISR.
func (w *world) inSync() ([]kmsg.MetadataResponseTopic, error) {
	w.client.id = "chronik" // others are shown a fenced node for a while
	defer func() { w.client.id = "" }()
	var topics []kmsg.MetadataResponseTopic
	for i, n := range w.nodes {
		resp, err := w.metadata(n)
		if err != nil {
			return nil, err
		}
		if len(resp.Brokers) != len(w.nodes) {
			return nil, fmt.Errorf("node %d knows %d nodes that serve", n.id, len(resp.Brokers))
		}
		all := placements(resp.Topics)
		for _, p := range all {
			if p.Leader < 0 || len(p.ISR) != len(p.Replicas) {
				return nil, fmt.Errorf("node %d says %s", n.id, p)
			}
		}
		agree := func(a, b placement) bool {
			return a.same(b) && a.LeaderEpoch == b.LeaderEpoch && slices.Equal(a.Replicas, b.Replicas)
		}
		if i > 0 && !slices.EqualFunc(all, placements(topics), agree) {
			return nil, fmt.Errorf("node %d says %v, and others %v", n.id, all, placements(topics))
		}
		topics = resp.Topics
	}
	return topics, nil
}

// awaitInSync waits until all reassignments have ended and all replicas are in sync.
func (w *world) awaitInSync() (topics []kmsg.MetadataResponseTopic) {
	w.must("get all replicas in sync", func() error {
		resp, err := ask[*kmsg.ListPartitionReassignmentsResponse](w, w.anyNode(), 0,
			&kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: requestTimeoutMillis})
		if err != nil {
			return err
		}
		topics, err = w.inSync()
		if err == nil && len(resp.Topics) > 0 {
			return fmt.Errorf("a reassignment goes on: %+v", resp.Topics)
		}
		return err
	})
	return topics
}

// lead makes the first of each placement's Replicas the leader.
func (w *world) lead(wanted []placement) {
	w.endLeaderRack()
	w.must("reorder replicas", func() error { return w.assign(wanted...) })
	var asked time.Time
	w.must("have each replica lead", func() error {
		if time.Since(asked) > 200*time.Millisecond {
			w.electPreferred(wanted...)
			asked = time.Now()
			time.Sleep(10 * w.latency())
			w.quiesce()
		}
		topics, err := w.inSync()
		for _, now := range placements(topics) {
			if slices.ContainsFunc(wanted, now.same) && now.Leader != now.Replicas[0] {
				return fmt.Errorf("the first replica is not elected: %s", now)
			}
		}
		return err
	})
}
