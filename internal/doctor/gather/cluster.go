// Package gather collects the facts that package doctor judges. It only reads from a cluster, and a
// failure is a fact like any other. Its goroutines, one for each node, end before it returns.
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
	"github.com/chronik/chronik/internal/doctor"
)

// Admin decodes a page of a node's admin listener. It is called concurrently.
type Admin func(ctx context.Context, node *doctor.Node, path string, into any) error

// visit is one look at a cluster.
type visit struct {
	options  client.Options
	admin    Admin
	seed     *client.Direct // the first that has answered
	metadata *kmsg.MetadataResponse
}

// Cluster looks at all nodes at once. The options' Timeout bounds each answer.
func Cluster(ctx context.Context, o client.Options, admin Admin) *doctor.Facts {
	f, v := &doctor.Facts{Now: time.Now()}, &visit{options: o, admin: admin}
	if f.Err = v.begin(ctx); f.Err != nil {
		return f
	}
	defer v.seed.Close()
	f.Topics = topicsOf(v.metadata)
	f.Nodes, f.Restricted = v.nodes(ctx, f.Topics), v.restricted(ctx)
	var all sync.WaitGroup
	for i := range f.Nodes {
		all.Go(func() { v.node(ctx, &f.Nodes[i]) })
	}
	readTopicSettings(ctx, v.seed, f.Topics)
	f.Quorum = quorumOf(client.QuorumAt(ctx, v.seed))
	all.Wait()
	return f
}

// begin asks all servers, so that one that hangs holds nothing up.
func (v *visit) begin(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var all sync.WaitGroup
	var first sync.Mutex
	failures := make([]string, len(v.options.Servers))
	for i, address := range v.options.Servers {
		all.Go(func() {
			d, metadata, err := v.open(ctx, address)
			first.Lock()
			defer first.Unlock()
			switch {
			case err != nil:
				failures[i] = fmt.Sprintf("%s: %v", address, err)
			case v.seed != nil:
				d.Close()
			default:
				v.seed, v.metadata = d, metadata
				cancel()
			}
		})
	}
	if all.Wait(); v.seed == nil {
		return fmt.Errorf("no node serves this client: %s", strings.Join(failures, "; "))
	}
	return nil
}

func (v *visit) open(ctx context.Context, address string) (*client.Direct, *kmsg.MetadataResponse, error) {
	d, err := client.OpenDirect(ctx, v.options, address)
	if err != nil {
		return nil, nil, err
	}
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, d)
	switch {
	case err != nil:
		err = d.Explain(ctx, err)
	case len(metadata.Brokers) == 0:
		err = errors.New("it knows no node that serves")
	default:
		return d, metadata, nil
	}
	d.Close()
	return nil, nil, err
}

// nodes are those that serve, those that are fenced, and those that only partitions still name.
func (v *visit) nodes(ctx context.Context, topics []doctor.Topic) []doctor.Node {
	var all []doctor.Node
	known := make(map[int32]bool)
	add := func(id int32, address string) {
		if !known[id] {
			known[id], all = true, append(all, doctor.Node{ID: id, Address: address, Down: address == ""})
		}
	}
	for _, b := range v.metadata.Brokers {
		add(b.NodeID, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
	}
	ask := kmsg.NewPtrDescribeClusterRequest()
	ask.IncludeFencedBrokers = true
	if described, err := ask.RequestWith(ctx, v.seed); err == nil { // Kafka tells since 4.0
		for _, b := range described.Brokers {
			if b.IsFenced {
				add(b.NodeID, "")
			}
		}
	}
	for _, t := range topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				add(id, "")
			}
		}
	}
	slices.SortFunc(all, func(a, b doctor.Node) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// restricted asks for a topic that does not exist. Metadata leaves out in silence what ACLs hide,
// but it refuses a name.
func (v *visit) restricted(ctx context.Context) bool {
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
		topic := doctor.Topic{Name: textOf(t.Topic)}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, doctor.Partition{Index: p.Partition, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR})
		}
		slices.SortFunc(topic.Partitions, func(a, b doctor.Partition) int { return cmp.Compare(a.Index, b.Index) })
		all = append(all, topic)
	}
	slices.SortFunc(all, func(a, b doctor.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// quorumOf measures silence by the leader's clock, whose own last contact is its present.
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
