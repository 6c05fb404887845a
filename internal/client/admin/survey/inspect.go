package survey

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
)

// ErrNotAsked is State.MirrorsErr while the question might wait for a node that is gone.
var ErrNotAsked = errors.New("they are only asked about while there is a quorum, and every node that counts as up answers")

// Question returns what each node has to be asked for a verdict on health.
func Question() nodeinfo.Request {
	return nodeinfo.Request{Machine: true, Stalls: true, Store: true, Throttle: true}
}

// listenTimeout is a round trip to anywhere. It bounds the wait for the machine of a node that is down.
const listenTimeout = 400 * time.Millisecond

// Connections lead to the nodes. They are a *client.Cluster or a *Direct.
type Connections interface {
	Broker(node int32) kmsg.Requestor
	Listens(ctx context.Context, address string) bool
}

// Inspect adds what a verdict on health needs beyond Take: each node's report, and the mirrors. timeout bounds each of the
// two steps.
func (s *State) Inspect(ctx context.Context, c *client.Cluster, timeout time.Duration) {
	s.AddReports(ctx, c, timeout)
	s.AddMirrors(ctx, c, timeout)
}

// AddReports asks each node that is up for its report, and calls AddListening.
func (s *State) AddReports(ctx context.Context, c Connections, timeout time.Duration) {
	s.AddListening(ctx, c)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var asking sync.WaitGroup
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.Serves() && s.Chronik {
			asking.Go(func() {
				if answer, err := Question().Send(ctx, c.Broker(n.ID)); err != nil {
					n.State = Unreachable
				} else {
					n.Report = nodeinfo.ParseReport(answer)
				}
			})
		}
	}
	asking.Wait()
	s.dropUnbackedLeaders()
	s.AddReported()
}

// AddListening tries the address of each node that is down. That tells a process that has ended from one that starts or hangs.
func (s *State) AddListening(ctx context.Context, c Connections) {
	ctx, cancel := context.WithTimeout(ctx, listenTimeout)
	defer cancel()
	var trying sync.WaitGroup
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.State == Down && n.Address != "" {
			trying.Go(func() { n.Listens = c.Listens(ctx, n.Address) })
		}
	}
	trying.Wait()
}

// FromReports returns the state that some reports describe. described has the full Layout, and silent are the nodes that
// were asked in vain. The caller goes on with AddReported.
func FromReports(described *nodeinfo.Report, reports []*nodeinfo.Report, silent []int32) *State {
	l := described.Layout
	s := &State{ID: l.ClusterID, Leader: -1, Chronik: true, Hidden: l.Hidden}
	for _, n := range l.Nodes {
		s.add(n.ID).State = Up
		if slices.Contains(silent, n.ID) {
			s.add(n.ID).State = Unreachable
		}
		if l.Quorum != nil {
			s.add(n.ID).Role = client.RoleLearner
		}
	}
	s.addRegistered(l.Nodes)
	if !described.Led {
		s.doubtControllers()
	}
	for _, r := range reports {
		s.add(r.Node).Report = r
	}
	for _, t := range l.Topics {
		for i, p := range t.Partitions {
			s.Partitions = append(s.Partitions, Partition{
				Name: model.TopicPartition{Topic: t.Name, Partition: model.Partition(i)}, Internal: t.Internal, Leader: p.Leader,
				Replicas: p.Replicas, ISR: p.ISR, Lost: p.Lost, Adding: p.Adding, MinISR: t.MinISR, Refuses: p.UnderMinISR,
			})
		}
	}
	if q := l.Quorum; q != nil {
		for _, id := range q.Voters { // a voter may never have registered
			s.add(id).Role = client.RoleVoter
		}
		if described.Led && q.Leader >= 0 {
			s.Leader, s.add(q.Leader).Role = q.Leader, client.RoleLeader
		}
	} else if described.Led {
		s.QuorumErr = kerr.ClusterAuthorizationFailed
	}
	s.dropUnbackedLeaders()
	return s
}

// AddReported notes in the partitions what only the nodes' reports say. The metadata may be newer than a report.
func (s *State) AddReported() {
	s.dropClosedLeaders()
	s.addStalls()
}

// dropUnbackedLeaders takes the leader from each partition that is not served for lack of a quorum. A leader of chronik then goes on only
// while a majority of the ISR follows it, and nobody can take a node that is down out of the ISR. Only the leader knows of a cut
// between nodes that are up.
func (s *State) dropUnbackedLeaders() {
	if !s.Chronik || !s.QuorumLost() {
		return
	}
	down := s.Down()
	for i := range s.Partitions {
		p := &s.Partitions[i]
		r := s.Node(p.Leader).Report
		refuses := r != nil && r.Machine != nil && slices.Contains(r.Machine.Unserved[p.Name.Topic], int32(p.Name.Partition))
		if refuses || len(p.InSync(down)) < isr.Majority(len(p.ISR)+len(p.Lost)) {
			p.Leader = -1
		}
	}
}

// dropClosedLeaders takes the leader from each partition whose leading replica is damaged and closed. The metadata keeps such a
// leader if no other replica can replace it.
func (s *State) dropClosedLeaders() {
	closed := make(map[model.TopicPartition][]int32)
	for _, r := range s.reports() {
		if r.Machine == nil {
			continue
		}
		for _, a := range r.Machine.Alarms {
			if name := (model.TopicPartition{Topic: a.Topic, Partition: model.Partition(a.Partition)}); a.Closed {
				closed[name] = append(closed[name], r.Node)
			}
		}
	}
	for i := range s.Partitions {
		if p := &s.Partitions[i]; slices.Contains(closed[p.Name], p.Leader) {
			p.Leader, p.ISR = -1, p.InSync(closed[p.Name])
		}
	}
}

func (s *State) addStalls() {
	stalled := make(map[model.TopicPartition][]int32)
	for _, r := range s.reports() {
		for _, stall := range r.Stalls {
			name := model.TopicPartition{Topic: stall.Topic, Partition: model.Partition(stall.Partition)}
			stalled[name] = append(stalled[name], stall.Node)
		}
	}
	down := s.Down()
	for i := range s.Partitions {
		p := &s.Partitions[i]
		p.Stalled = slices.DeleteFunc(stalled[p.Name], func(id int32) bool {
			return !slices.Contains(p.Replicas, id) || slices.Contains(p.ISR, id) || slices.Contains(down, id)
		})
	}
}

// AddMirrors asks the controller about the mirrors, if the nodes' reports say that there may be some to see. c is as
// mirrors.Client.Cluster.
func (s *State) AddMirrors(ctx context.Context, c kmsg.Requestor, timeout time.Duration) {
	if !slices.ContainsFunc(s.reports(), func(r *nodeinfo.Report) bool { return !r.Limited && !r.NoMirrors }) {
		return
	}
	if s.Leader < 0 || s.Lost != nil || slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.State == Unreachable }) {
		s.MirrorsErr = ErrNotAsked
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s.Mirrors, s.MirrorsErr = mirrors.Client{Cluster: c}.List(ctx, mirrorjob.Status{})
	if errors.Is(s.MirrorsErr, mirrors.ErrUnsupported) {
		s.MirrorsErr = nil
	}
}

func (s *State) reports() (all []*nodeinfo.Report) {
	for _, n := range s.Nodes {
		if n.Report != nil {
			all = append(all, n.Report)
		}
	}
	return all
}

// Store sums up the nodes' reports on the object store. It returns nil if the cluster has none, or the client lacks DESCRIBE
// on the cluster.
func (s *State) Store() *Store { return StoreOf(s.reports()) }

// Shortfalls is chronik's own account of the topics that lack a replica, by name. A Metadata response lists a member of the
// ISR that has lost data like any other.
type Shortfalls struct {
	topics map[string][]nodeinfo.Partition
	layout *nodeinfo.Layout
}

// AskShortfalls asks a node. The result is nil from Kafka.
func AskShortfalls(ctx context.Context, node kmsg.Requestor) (*Shortfalls, error) {
	answer, err := nodeinfo.Request{Layout: true, Short: true}.Send(ctx, node)
	if err != nil {
		return nil, err
	}
	r := nodeinfo.ParseReport(answer)
	if r == nil || r.Layout == nil {
		return nil, nil
	}
	s := &Shortfalls{topics: make(map[string][]nodeinfo.Partition), layout: r.Layout}
	for _, t := range r.Layout.Topics {
		s.topics[t.Name] = t.Partitions
	}
	return s, nil
}

// leaderless reports whether some partition has no leader. s may be nil.
func (s *Shortfalls) leaderless() bool {
	return s != nil && slices.ContainsFunc(s.layout.Topics, func(t nodeinfo.Topic) bool {
		return slices.ContainsFunc(t.Partitions, func(p nodeinfo.Partition) bool { return p.Leader < 0 })
	})
}

// Of returns a partition, or nil if there is nothing to say about it. s may be nil.
func (s *Shortfalls) Of(topic string, partition int32) *nodeinfo.Partition {
	if s == nil || partition < 0 || int(partition) >= len(s.topics[topic]) {
		return nil
	}
	return &s.topics[topic][partition]
}
