package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// Direct is a survey over connections of its own: one to a bootstrap server, and one to each node's advertised address. It
// needs no quorum, and says why a node does not answer.
type Direct struct {
	client.Options
	*State
	// Seed is the node that describes the cluster, and Metadata its answer. It is the first bootstrap server that has answered, unless
	// that is cut off from a controller which another node hears.
	Seed     *client.Direct
	Metadata *kmsg.MetadataResponse
	// To has the connection to each node that has answered.
	To map[int32]*client.Direct

	first *client.Direct // the connection to the bootstrap server
}

// TakeDirect fetches the cluster's state. It fails only if no bootstrap server answers. o.Timeout bounds each request. If
// ctx has a deadline, nodes that hang cannot use it all up.
func TakeDirect(ctx context.Context, o client.Options) (*Direct, error) {
	d, err := connect(ctx, o)
	if err != nil {
		return nil, err
	}
	probing, cancel := halfway(ctx)
	defer cancel()
	var adding sync.Mutex
	var led *client.Direct
	s := probe(d.Metadata, func(n *Node) (*kmsg.ApiVersionsResponse, error) {
		to, err := client.OpenDirect(probing, o, n.Address)
		if err != nil {
			return nil, err
		}
		if _, n.oldRelease, err = client.OldRelease(probing, to, to.Versions); err != nil {
			to.Close()
			return nil, err
		}
		var report *nodeinfo.Report
		if d.Lost != nil && d.Lost.Node != n.ID {
			report = nodeinfo.Request{}.Report(probing, to)
		}
		adding.Lock()
		defer adding.Unlock()
		d.To[n.ID] = to
		if report != nil && report.Led {
			led = to
		}
		return to.Versions, nil
	})
	s.Lost, d.State = d.Lost, s
	if led != nil {
		if newer, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, led); err == nil && text(newer.ClusterID) == s.ID {
			d.Seed, d.Metadata, s.Lost = led, newer, nil
		}
	}
	s.complete(ctx, d.Seed, d.Metadata, o.Timeout)
	return d, nil
}

// Inspect is State.Inspect over the survey's own connections. It fails if the state is not enough for a verdict.
func (d *Direct) Inspect(ctx context.Context) error {
	if err := d.OldNodes(); err != nil {
		return err
	}
	if len(d.To) == 0 && !d.QuorumLost() {
		return errNoneAnswers
	}
	// chronik has told its moves with the shortfalls. Kafka has to be asked, at the node that the metadata names.
	if to := d.To[d.Metadata.ControllerID]; !d.Chronik && to != nil && d.HasQuorum() {
		d.PartitionsErr = cmp.Or(d.PartitionsErr, d.addMoves(ctx, to))
	}
	d.AddReports(ctx, d, d.Timeout)
	// Any broker passes the question on to a dedicated controller.
	d.AddMirrors(ctx, cmp.Or(d.To[d.Leader], d.Seed), d.Timeout)
	return nil
}

// Broker returns the connection to a node that has answered.
func (d *Direct) Broker(node int32) kmsg.Requestor { return d.To[node] }

// Close closes the connections.
func (d *Direct) Close() {
	d.first.Close()
	for _, to := range d.To {
		to.Close()
	}
}

// connect tries all bootstrap servers concurrently and keeps the first that answers, so that a hanging one causes no delay.
func connect(ctx context.Context, o client.Options) (first *Direct, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var all sync.WaitGroup
	var choosing sync.Mutex
	failures := make([]string, len(o.Servers))
	for i, address := range o.Servers {
		all.Go(func() {
			found, err := open(ctx, o, address)
			choosing.Lock()
			defer choosing.Unlock()
			switch {
			case err != nil:
				failures[i] = fmt.Sprintf("%s: %v", address, err)
			case first != nil:
				found.Close()
			default:
				first = found
				cancel()
			}
		})
	}
	all.Wait()
	if first == nil {
		return nil, fmt.Errorf("no node serves this client: %s", strings.Join(failures, "; "))
	}
	return first, nil
}

// open asks one server for the metadata. One without a quorum takes longer to tell, so connect prefers the others.
func open(ctx context.Context, o client.Options, address string) (*Direct, error) {
	seed, err := client.OpenDirect(ctx, o, address)
	if err != nil {
		return nil, err
	}
	d := &Direct{Options: o, State: &State{Lost: client.LostQuorum(ctx, seed)}, Seed: seed, first: seed, To: make(map[int32]*client.Direct)}
	d.Metadata, err = d.MetadataAt(ctx, seed, nil)
	switch {
	case err != nil:
		err = seed.Explain(ctx, err)
	case len(d.Metadata.Brokers) == 0:
		err = errors.New("it knows no node that serves")
	default:
		return d, nil
	}
	seed.Close()
	return nil, err
}

// MetadataAt sends a Metadata request. Without a quorum a node may refuse that, so it then returns what
// DescribeCluster has: the cluster's id, the brokers, and for nil topics the partitions as the node has last known them.
func (s *State) MetadataAt(ctx context.Context, node kmsg.Requestor, topics []kmsg.MetadataRequestTopic) (*kmsg.MetadataResponse, error) {
	if s.Lost == nil {
		return (&kmsg.MetadataRequest{Topics: topics}).RequestWith(ctx, node)
	}
	described, err := nodeinfo.Request{Layout: topics == nil}.Send(ctx, node)
	if err != nil {
		return nil, err
	}
	metadata := &kmsg.MetadataResponse{ClusterID: &described.ClusterID}
	for _, b := range described.Brokers {
		metadata.Brokers = append(metadata.Brokers, kmsg.MetadataResponseBroker{NodeID: b.NodeID, Host: b.Host, Port: b.Port, Rack: b.Rack})
	}
	if report := nodeinfo.ParseReport(described); report != nil && report.Layout != nil {
		for _, t := range report.Layout.Topics {
			topic := kmsg.MetadataResponseTopic{Topic: &t.Name, IsInternal: t.Internal}
			for i, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions,
					kmsg.MetadataResponseTopicPartition{Partition: int32(i), Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR})
			}
			metadata.Topics = append(metadata.Topics, topic)
		}
	}
	return metadata, nil
}
