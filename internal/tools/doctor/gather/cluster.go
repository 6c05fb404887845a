// Package gather collects the facts that package doctor checks. It only reads from the cluster, and records a failure as
// a fact. It starts one goroutine per node, and waits for them.
package gather

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/admin/policies"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/tools/doctor"
)

// Admin fetches and decodes a page of a node's admin listener. It is called concurrently.
type Admin func(ctx context.Context, node *doctor.Node, path string, into any) error

// silenceSuspect is several missed heartbeats of a voter.
const silenceSuspect = 2 * time.Second

// collector is one call of Cluster.
type collector struct {
	options client.Options
	admin   Admin
	view    // of the first bootstrap server that answered
}

// view is the cluster as one node knows it.
type view struct {
	seed     *client.Direct
	metadata *kmsg.MetadataResponse
	lost     *client.NoQuorumError // if it is set, metadata has no topics
}

// Cluster collects the facts from all nodes concurrently. o.Timeout bounds each request.
func Cluster(ctx context.Context, o client.Options, admin Admin) *doctor.Facts {
	f, v := &doctor.Facts{Now: time.Now()}, &collector{options: o, admin: admin}
	f.Err = v.connect(ctx)
	if f.Err != nil {
		return f
	}
	defer v.seed.Close()
	f.Topics = topicsOf(v.metadata)
	f.Nodes, f.Restricted = v.nodes(ctx, f.Topics), v.lost == nil && v.restricted(ctx)
	var all sync.WaitGroup
	for i := range f.Nodes {
		all.Go(func() { v.node(ctx, &f.Nodes[i]) })
	}
	readShortfalls(ctx, v.seed, f.Topics)
	readTopicSettings(ctx, v.seed, f.Topics)
	f.Quorum = quorumOf(client.QuorumAt(ctx, v.seed))
	f.ACLs, f.ACLsErr = access.FindACLs(ctx, v.seed, []access.Binding{access.AnyACL()})
	if errors.Is(f.ACLsErr, kerr.SecurityDisabled) {
		f.ACLsErr = nil
	}
	readUserGroups(ctx, v.seed, f)
	f.Policies, f.PoliciesErr = policies.List(ctx, v.seed, nil)
	if f.PoliciesErr == nil {
		f.PoliciesUnread, f.PoliciesErr = policies.FindViolations(ctx, v.seed, f.Policies)
	} else if errors.Is(f.PoliciesErr, client.ErrResourceType) {
		f.PoliciesErr = nil
	}
	all.Wait()
	f.Quorum.Lost = cmp.Or(v.lost, lostUnnoticed(f))
	if f.Quorum.Lost == nil {
		return f
	}
	f.Topics = nil
	for i := range f.Nodes {
		n := &f.Nodes[i]
		// Nobody is left to fence a node that does not answer.
		n.Down, n.ReachErr, n.Probe = n.Down || n.ReachErr != nil, nil, doctor.Probe{}
	}
	return f
}

// lostUnnoticed returns the loss of a quorum whose leader has yet to step down, which takes up to two session timeouts: half
// of the voters answer neither it nor us.
func lostUnnoticed(f *doctor.Facts) *client.NoQuorumError {
	lost, gone := &client.NoQuorumError{Node: f.Quorum.Leader}, 0
	for _, v := range f.Quorum.Voters {
		lost.Voters = append(lost.Voters, v.ID)
		unreached := slices.ContainsFunc(f.Nodes, func(n doctor.Node) bool { return n.ID == v.ID && (n.Down || n.ReachErr != nil) })
		if unreached && (v.Silence < 0 || v.Silence > silenceSuspect) {
			gone++
		}
	}
	if f.Quorum.Leader < 0 || gone == 0 || 2*gone < len(lost.Voters) {
		return nil
	}
	return lost
}

// connect tries all bootstrap servers concurrently and keeps the first that answers, so that a hanging one causes no delay.
func (v *collector) connect(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var all sync.WaitGroup
	var first sync.Mutex
	failures := make([]string, len(v.options.Servers))
	for i, address := range v.options.Servers {
		all.Go(func() {
			found, err := v.open(ctx, address)
			first.Lock()
			defer first.Unlock()
			switch {
			case err != nil:
				failures[i] = fmt.Sprintf("%s: %v", address, err)
			case v.seed != nil:
				found.seed.Close()
			default:
				v.view = found
				cancel()
			}
		})
	}
	all.Wait()
	if v.seed == nil {
		return fmt.Errorf("no node serves this client: %s", strings.Join(failures, "; "))
	}
	return nil
}

// open asks one server for the metadata. One without a quorum takes longer to tell, so connect prefers the others.
func (v *collector) open(ctx context.Context, address string) (found view, err error) {
	found.seed, err = client.OpenDirect(ctx, v.options, address)
	if err != nil {
		return found, err
	}
	found.lost = client.LostQuorum(ctx, found.seed)
	found.metadata, err = found.metadataAt(ctx, found.seed, nil)
	switch {
	case err != nil:
		err = found.seed.Explain(ctx, err)
	case len(found.metadata.Brokers) == 0:
		err = errors.New("it knows no node that serves")
	default:
		return found, nil
	}
	found.seed.Close()
	return found, err
}

// metadataAt sends a Metadata request. Without a quorum a node may refuse that, so it then returns only what
// DescribeCluster has: the cluster's id and the brokers.
func (v view) metadataAt(ctx context.Context, node kmsg.Requestor, topics []kmsg.MetadataRequestTopic) (*kmsg.MetadataResponse, error) {
	if v.lost == nil {
		return (&kmsg.MetadataRequest{Topics: topics}).RequestWith(ctx, node)
	}
	described, err := nodeinfo.Request{}.Send(ctx, node)
	if err != nil {
		return nil, err
	}
	metadata := &kmsg.MetadataResponse{ClusterID: &described.ClusterID}
	for _, b := range described.Brokers {
		metadata.Brokers = append(metadata.Brokers, kmsg.MetadataResponseBroker{NodeID: b.NodeID, Host: b.Host, Port: b.Port, Rack: b.Rack})
	}
	return metadata, nil
}

// nodes returns the live brokers, the fenced ones, and those that appear only as replicas.
func (v *collector) nodes(ctx context.Context, topics []doctor.Topic) []doctor.Node {
	var all []doctor.Node
	known := make(map[int32]bool)
	add := func(id int32, address string, rack *string) {
		if !known[id] {
			known[id], all = true, append(all, doctor.Node{ID: id, Address: address, Rack: textOf(rack), Down: address == ""})
		}
	}
	for _, b := range v.metadata.Brokers {
		add(b.NodeID, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))), b.Rack)
	}
	ask := kmsg.NewPtrDescribeClusterRequest()
	ask.IncludeFencedBrokers = true
	if described, err := ask.RequestWith(ctx, v.seed); err == nil { // Kafka reports fenced brokers since 4.0
		for _, b := range described.Brokers {
			if b.IsFenced {
				add(b.NodeID, "", b.Rack)
			}
		}
	}
	for _, t := range topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				add(id, "", nil)
			}
		}
	}
	slices.SortFunc(all, func(a, b doctor.Node) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// restricted reports whether ACLs may hide topics. Metadata silently omits hidden topics from a listing, but returns an
// authorization error for a named one, so it asks for a topic that does not exist.
func (v *collector) restricted(ctx context.Context) bool {
	const firstWithoutCreation = 4
	if v.metadata.Version < firstWithoutCreation {
		return true
	}
	ask := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("chronik-doctor-asks-for-no-topic")}}}
	answer, err := ask.RequestWith(ctx, v.seed)
	return err != nil || len(answer.Topics) != 1 || answer.Topics[0].ErrorCode == kerr.TopicAuthorizationFailed.Code
}

func topicsOf(metadata *kmsg.MetadataResponse) []doctor.Topic {
	var all []doctor.Topic
	for _, t := range metadata.Topics {
		topic := doctor.Topic{Name: textOf(t.Topic), Internal: t.IsInternal}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, doctor.Partition{
				Index: p.Partition, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR,
			})
		}
		slices.SortFunc(topic.Partitions, func(a, b doctor.Partition) int { return cmp.Compare(a.Index, b.Index) })
		all = append(all, topic)
	}
	slices.SortFunc(all, func(a, b doctor.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// readShortfalls corrects the partitions by chronik's own account. That has the lost replicas, and also those that a
// reassignment adds, for which ListPartitionReassignments would wait for a controller. Without an answer, as from Kafka, new
// replicas count as missing ones.
func readShortfalls(ctx context.Context, node kmsg.Requestor, topics []doctor.Topic) {
	short, _ := survey.AskShortfalls(ctx, node) // a node that fails to answer this fails its own report too
	for _, t := range topics {
		for i, p := range t.Partitions {
			if own := short.Of(t.Name, p.Index); own != nil {
				t.Partitions[i] = doctor.Partition{
					Index: p.Index, Leader: own.Leader, Replicas: own.Replicas, ISR: own.ISR, Lost: own.Lost, Adding: own.Adding, Refuses: own.UnderMinISR,
				}
			}
		}
	}
}

// quorumOf converts a DescribeQuorum result. It measures silence by the leader's clock: the latest fetch timestamp is "now".
func quorumOf(described *client.Quorum, err error) doctor.Quorum {
	if err != nil {
		return doctor.Quorum{Err: err}
	}
	q, now := doctor.Quorum{Leader: described.LeaderID}, int64(0)
	for _, v := range described.CurrentVoters {
		now = max(now, v.LastFetchTimestamp)
	}
	for _, v := range described.CurrentVoters {
		voter := doctor.Voter{ID: v.ReplicaID, Silence: -1}
		if v.LastFetchTimestamp > 0 {
			voter.Silence = time.Duration(now-v.LastFetchTimestamp) * time.Millisecond
		}
		q.Voters = append(q.Voters, voter)
	}
	slices.SortFunc(q.Voters, func(a, b doctor.Voter) int { return cmp.Compare(a.ID, b.ID) })
	return q
}

func textOf(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
