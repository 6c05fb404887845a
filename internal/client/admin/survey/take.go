package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/release"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// SilenceMax is for how long a member of the quorum may go without fetching. That is many missed heartbeats, in chronik and
	// in Kafka.
	SilenceMax = 10 * time.Second
	// doubtMax is how long a survey waits for a sign of life from a quorum that seems lost. It is several heartbeats.
	doubtMax, doubtPoll = 2 * time.Second, 50 * time.Millisecond
)

var errNoneAnswers = errors.New("no node answers at the address that it advertises: check advertised.listeners")

// halfway returns a context that ends halfway to the deadline of ctx, if that has one. A step that may wait in vain uses it, and so
// leaves time for the steps after it.
func halfway(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, time.Until(deadline)/2)
	}
	return context.WithCancel(ctx)
}

// Take fetches the cluster's state over a client's connections. timeout bounds each step. Its goroutines end before it returns.
func Take(ctx context.Context, c *client.Cluster, timeout time.Duration) (*State, error) {
	s, err := take(ctx, c, timeout)
	if err != nil {
		if lost := client.LostQuorum(ctx, c.Seed()); lost != nil {
			return nil, lost
		}
	}
	return s, err
}

func take(ctx context.Context, c *client.Cluster, timeout time.Duration) (*State, error) {
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("ask for the metadata: %w", err)
	}
	s := probe(metadata, func(n *Node) (answer *kmsg.ApiVersionsResponse, err error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		for range 2 { // the first attempt may use a connection from before the node's restart
			ask := kmsg.NewPtrApiVersionsRequest()
			ask.ClientSoftwareName, ask.ClientSoftwareVersion = "chronik", release.Version
			if answer, err = ask.RequestWith(ctx, c.Broker(n.ID)); err == nil {
				_, n.oldRelease, err = client.OldRelease(ctx, c.Broker(n.ID), answer)
				break
			}
		}
		return answer, err
	})
	up := s.IDs(Node.Serves)
	if len(up) == 0 {
		return nil, cmp.Or(ctx.Err(), errNoneAnswers)
	}
	allAnswer := len(up) == len(s.Nodes)
	s.complete(ctx, c.Broker(up[0]), metadata, timeout)
	// This request goes to the node that the metadata names as the controller, which might be one that is down.
	if s.HasQuorum() && allAnswer {
		if err := s.addMoves(ctx, c); err != nil {
			return nil, err
		}
	}
	return s, cmp.Or(s.PartitionsErr, ctx.Err())
}

// addMoves notes which partitions are being reassigned.
func (s *State) addMoves(ctx context.Context, controller kmsg.Requestor) error {
	moving, err := client.ReassigningAt(ctx, controller)
	if err != nil {
		return err
	}
	for i := range s.Partitions {
		p := &s.Partitions[i]
		_, p.Moving = moving[p.Name]
		p.Adding = moving[p.Name].AddingReplicas
	}
	return nil
}

// complete adds what one node can say of the whole cluster, once all nodes have been probed.
func (s *State) complete(ctx context.Context, node kmsg.Requestor, metadata *kmsg.MetadataResponse, timeout time.Duration) {
	silent := slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.State == Unreachable })
	if silent && s.Lost == nil { // leaders may have changed while we waited
		if newer, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, node); err == nil {
			metadata = newer
		} else if lost := client.LostQuorum(ctx, node); lost != nil {
			s.Lost = lost
		} else {
			s.PartitionsErr = fmt.Errorf("ask for the metadata again: %w", err)
		}
	}
	short, err := s.askShortfalls(ctx, node, timeout)
	if silent && s.Lost == nil && short.leaderless() { // the node may just have been fenced; an answer to Metadata waits for the elections
		if newer, failed := kmsg.NewPtrMetadataRequest().RequestWith(ctx, node); failed == nil {
			metadata = newer
			short, err = s.askShortfalls(ctx, node, timeout)
		}
	}
	s.addPartitions(metadata.Topics, short)
	s.addFenced(ctx, node, short)
	s.PartitionsErr = cmp.Or(s.PartitionsErr, err, s.addMinISR(ctx, node))
	s.askQuorum(ctx, node, timeout)
	if s.QuorumErr != nil && silent && s.Lost == nil { // this needs no ACL
		s.Lost = client.LostQuorum(ctx, node)
	}
	if s.QuorumLost() {
		s.doubtControllers()
	}
}

// doubtControllers is for a cluster without a quorum. Only the metadata says that a dedicated controller is up, and that is stale then.
func (s *State) doubtControllers() {
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.ControllerOnly {
			n.State = Down
		}
	}
}

// askQuorum describes the quorum, and finds out whether it is lost. A leader steps down only up to two session timeouts after
// it has lost its majority. So if we reach no majority ourselves, askQuorum waits to see whether the leader still hears one.
func (s *State) askQuorum(ctx context.Context, node kmsg.Requestor, timeout time.Duration) {
	heard := make(map[int32]int64) // at the first answer
	waiting, cancel := halfway(ctx)
	defer cancel()
	for began := time.Now(); ; {
		asking, cancel := context.WithTimeout(ctx, timeout)
		q, err := client.QuorumAt(asking, node)
		cancel()
		s.QuorumErr = err
		if err != nil {
			s.Leader = -1
			return
		}
		s.AddQuorum(q)
		alive := 0
		for _, v := range q.CurrentVoters {
			before, known := heard[v.ReplicaID]
			if !known {
				heard[v.ReplicaID] = v.LastFetchTimestamp
			}
			if n := s.Node(v.ReplicaID); n.State == Up && !n.ControllerOnly || known && v.LastFetchTimestamp > before {
				alive++
			}
		}
		if s.Lost != nil || s.Leader >= 0 && alive > len(q.CurrentVoters)/2 {
			return
		}
		if time.Since(began) > doubtMax {
			s.Lost = &client.NoQuorumError{Node: append(s.IDs(Node.Serves), s.Leader)[0], Voters: s.IDs(Node.Votes)}
			return
		}
		if retry.Sleep(waiting, doubtPoll) != nil {
			if s.Leader >= 0 {
				s.QuorumErr = errors.New("there was no time to see whether its leader hears a majority of the voters")
			}
			return
		}
	}
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func address(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

// add returns the node with an id, and adds it as Down if it is new. The pointer is valid until the next call.
func (s *State) add(id int32) *Node {
	i, found := slices.BinarySearchFunc(s.Nodes, id, func(n Node, id int32) int { return cmp.Compare(n.ID, id) })
	if !found {
		s.Nodes = slices.Insert(s.Nodes, i, Node{ID: id, State: Down})
	}
	return &s.Nodes[i]
}

// probe begins a State with the brokers of a Metadata response. It calls ask for all of them concurrently, to learn their
// feature levels and whether they answer.
func probe(metadata *kmsg.MetadataResponse, ask func(*Node) (*kmsg.ApiVersionsResponse, error)) *State {
	s := &State{ID: text(metadata.ClusterID), Leader: -1, Features: make(map[string]int16)}
	for _, b := range metadata.Brokers {
		n := s.add(b.NodeID)
		n.Address, n.Rack, n.State = address(b.Host, b.Port), text(b.Rack), Unreachable
	}
	answers := make([]*kmsg.ApiVersionsResponse, len(s.Nodes))
	var asking sync.WaitGroup
	for i := range s.Nodes {
		asking.Go(func() { answers[i], s.Nodes[i].Err = ask(&s.Nodes[i]) })
	}
	asking.Wait()
	for i, answer := range answers {
		n := &s.Nodes[i]
		if n.Err != nil {
			continue
		}
		n.State = Up
		for _, f := range answer.SupportedFeatures {
			if f.Name == client.MetadataVersion {
				n.VersionMax = f.MaxVersion
			}
		}
		for _, f := range answer.FinalizedFeatures { // a node may not have heard of an upgrade yet
			s.Features[f.Name] = max(s.Features[f.Name], f.MaxVersionLevel)
			if f.Name == client.MetadataVersion {
				n.Version = f.MaxVersionLevel
			}
		}
	}
	return s
}

// askShortfalls returns nil for Kafka, which lacks the request before 2.8, and has no metadata.version then either.
func (s *State) askShortfalls(ctx context.Context, node kmsg.Requestor, timeout time.Duration) (*Shortfalls, error) {
	if s.Features[client.MetadataVersion] == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	short, err := AskShortfalls(ctx, node)
	if err != nil {
		return nil, fmt.Errorf("ask for lost replicas: %w", err)
	}
	if short != nil {
		s.Chronik, s.Hidden = true, short.layout.Hidden
	}
	return short, nil
}

func (s *State) addPartitions(topics []kmsg.MetadataResponseTopic, short *Shortfalls) {
	for _, t := range topics {
		for _, p := range t.Partitions {
			name := model.TopicPartition{Topic: text(t.Topic), Partition: model.Partition(p.Partition)}
			p := Partition{Name: name, Internal: t.IsInternal, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR}
			if own := short.Of(name.Topic, int32(name.Partition)); own != nil {
				p.Leader, p.Replicas, p.ISR, p.Lost = own.Leader, own.Replicas, own.ISR, own.Lost
				p.Adding, p.Refuses = own.Adding, own.UnderMinISR
			}
			s.Partitions = append(s.Partitions, p)
			for _, id := range p.Replicas {
				n := s.add(id)
				n.Replicas++
				if id == p.Leader {
					n.Leaders++
				}
				if !slices.Contains(p.ISR, id) {
					n.OutOfSync++
				}
			}
		}
	}
	slices.SortFunc(s.Partitions, func(a, b Partition) int {
		return cmp.Or(cmp.Compare(a.Name.Topic, b.Name.Topic), cmp.Compare(a.Name.Partition, b.Name.Partition))
	})
}

// addFenced adds the fenced brokers, including those that were fenced while we waited for them. Kafka before 4.0 does not
// report them; there they are known only through their replicas.
func (s *State) addFenced(ctx context.Context, node kmsg.Requestor, short *Shortfalls) {
	if short != nil {
		s.addRegistered(short.layout.Nodes)
		return
	}
	ask := kmsg.NewPtrDescribeClusterRequest()
	ask.IncludeFencedBrokers = true
	if answer, err := ask.RequestWith(ctx, node); err == nil {
		for _, b := range answer.Brokers {
			s.addRegistered([]nodeinfo.Node{{ID: b.NodeID, Address: address(b.Host, b.Port), Rack: text(b.Rack), Fenced: b.IsFenced}})
		}
	}
}

func (s *State) addRegistered(nodes []nodeinfo.Node) {
	for _, registered := range nodes {
		n := s.add(registered.ID)
		n.Address, n.Rack, n.ControllerOnly = registered.Address, registered.Rack, registered.ControllerOnly
		if registered.Fenced {
			n.State = Down
		} else if n.ControllerOnly {
			n.State = Up
		}
	}
}

// AddQuorum sets the nodes' roles, and which voters are unheard. It marks Kafka's controller-only nodes as up if they have fetched
// recently.
func (s *State) AddQuorum(q *client.Quorum) {
	s.Leader = q.LeaderID
	for _, m := range client.Members(q) {
		s.add(m.Node).Role = m.Role
	}
	var now int64 // by the leader's clock
	for _, v := range q.CurrentVoters {
		now = max(now, v.LastFetchTimestamp)
	}
	for _, v := range slices.Concat(q.CurrentVoters, q.Observers) {
		n, heard := s.add(v.ReplicaID), now-v.LastFetchTimestamp < SilenceMax.Milliseconds()
		if n.Address == "" && !n.ControllerOnly && n.Replicas == 0 && v.LogEndOffset >= 0 && heard {
			n.State = Up
		}
		n.Unheard = n.Role == client.RoleVoter && !heard
	}
}

// addMinISR fetches min.insync.replicas, only for topics that lack a replica, so a healthy cluster is not asked at all.
func (s *State) addMinISR(ctx context.Context, node kmsg.Requestor) error {
	const setting = "min.insync.replicas"
	down, least := s.IDs(func(n Node) bool { return n.State != Up }), make(map[string]int)
	ask := kmsg.NewPtrDescribeConfigsRequest()
	for _, p := range s.Partitions {
		lacks := len(p.ISR) < len(p.Replicas) || slices.ContainsFunc(p.ISR, func(id int32) bool { return slices.Contains(down, id) })
		if _, asked := least[p.Name.Topic]; lacks && !asked {
			least[p.Name.Topic] = 0
			ask.Resources = append(ask.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: p.Name.Topic, ConfigNames: []string{setting},
			})
		}
	}
	if len(least) == 0 {
		return nil
	}
	answer, err := ask.RequestWith(ctx, node)
	if err != nil {
		return fmt.Errorf("ask for %s: %w", setting, err)
	}
	for _, r := range answer.Resources {
		for _, c := range r.Configs {
			least[r.ResourceName], _ = strconv.Atoi(text(c.Value)) // 0 is unknown
		}
	}
	for i := range s.Partitions {
		s.Partitions[i].MinISR = least[s.Partitions[i].Name.Topic]
	}
	return nil
}
