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
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/release"
)

// silenceMax is how long a node that only votes may be silent and still count as up, in milliseconds.
const silenceMax = 10_000

// Take asks for the state. patience bounds each answer. Its goroutines end before it returns.
func Take(ctx context.Context, c *client.Cluster, patience time.Duration) (*State, error) {
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("ask for the metadata: %w", err)
	}
	s := &State{ID: text(metadata.ClusterID), Leader: -1, Features: make(map[string]int16)}
	for _, b := range metadata.Brokers {
		n := s.add(b.NodeID)
		n.Address, n.Rack, n.State = address(b.Host, b.Port), text(b.Rack), Unreachable
	}
	s.greet(ctx, c, patience)
	up := s.IDs(Node.Serves)
	if len(up) == 0 {
		return nil, cmp.Or(ctx.Err(), errors.New("no node answers at the address that it advertises: check advertised.listeners"))
	}
	allAnswer := len(up) == len(s.Nodes)
	if !allAnswer { // others may have taken the lead while we waited
		if metadata, err = kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.Broker(up[0])); err != nil {
			return nil, fmt.Errorf("ask node %d for the metadata: %w", up[0], err)
		}
	}
	s.addPartitions(metadata.Topics)
	s.addFenced(ctx, c.Broker(up[0]))
	asking, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var q *client.Quorum
	if q, s.QuorumErr = client.QuorumAt(asking, c.Broker(up[0])); s.QuorumErr == nil {
		s.addQuorum(q)
	}
	// This goes to the node that the metadata calls the controller, which could be one that is gone.
	if s.Decides() && allAnswer {
		moving, err := c.Reassigning(ctx)
		if err != nil {
			return nil, err
		}
		for i := range s.Partitions {
			p := &s.Partitions[i]
			p.Adding, p.Moving = moving[p.Name]
		}
	}
	return s, cmp.Or(s.addMinISR(ctx, c.Broker(up[0])), ctx.Err())
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func address(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

// add returns a node, which is down if it is new. The pointer is valid until the next call.
func (s *State) add(id int32) *Node {
	i, found := slices.BinarySearchFunc(s.Nodes, id, func(n Node, id int32) int { return cmp.Compare(n.ID, id) })
	if !found {
		s.Nodes = slices.Insert(s.Nodes, i, Node{ID: id, State: Down})
	}
	return &s.Nodes[i]
}

// greet asks every node for its versions, which also shows whether it answers.
func (s *State) greet(ctx context.Context, c *client.Cluster, patience time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	answers := make([]*kmsg.ApiVersionsResponse, len(s.Nodes))
	var asking sync.WaitGroup
	for i, n := range s.Nodes {
		asking.Go(func() {
			for range 2 { // the first try may meet a connection to the node's earlier run
				ask := kmsg.NewPtrApiVersionsRequest()
				ask.ClientSoftwareName, ask.ClientSoftwareVersion = "chronik", release.Version
				if answer, err := ask.RequestWith(ctx, c.Broker(n.ID)); err == nil {
					answers[i] = answer
					return
				}
			}
		})
	}
	asking.Wait()
	for i, answer := range answers {
		if answer == nil {
			continue
		}
		s.Nodes[i].State = Up
		for _, f := range answer.SupportedFeatures {
			if f.Name == MetadataVersion {
				s.Nodes[i].VersionMax = f.MaxVersion
			}
		}
		for _, f := range answer.FinalizedFeatures { // a node may not have heard of an upgrade yet
			s.Features[f.Name] = max(s.Features[f.Name], f.MaxVersionLevel)
		}
	}
}

func (s *State) addPartitions(topics []kmsg.MetadataResponseTopic) {
	for _, t := range topics {
		for _, p := range t.Partitions {
			name := model.TopicPartition{Topic: text(t.Topic), Partition: model.Partition(p.Partition)}
			s.Partitions = append(s.Partitions, Partition{Name: name, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR})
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

// addFenced adds the brokers that are registered and down. Kafka before 4.0 does not tell them;
// there they are known by their replicas alone.
func (s *State) addFenced(ctx context.Context, node kmsg.Requestor) {
	ask := kmsg.NewPtrDescribeClusterRequest()
	ask.IncludeFencedBrokers = true
	if answer, err := ask.RequestWith(ctx, node); err == nil {
		for _, b := range answer.Brokers {
			n := s.add(b.NodeID)
			n.Address, n.Rack = address(b.Host, b.Port), text(b.Rack)
		}
	}
}

func (s *State) addQuorum(q *client.Quorum) {
	s.Leader = q.LeaderID
	for _, m := range client.Members(q) {
		s.add(m.Node).Role = m.Role
	}
	var now int64 // by the leader's clock
	for _, v := range q.CurrentVoters {
		now = max(now, v.LastFetchTimestamp)
	}
	for _, v := range slices.Concat(q.CurrentVoters, q.Observers) {
		if n := s.add(v.ReplicaID); n.Address == "" && n.Replicas == 0 && v.LogEndOffset >= 0 && now-v.LastFetchTimestamp < silenceMax {
			n.State = Up
		}
	}
}

// addMinISR asks only about topics that lack a copy, so a healthy cluster is not asked at all.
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
