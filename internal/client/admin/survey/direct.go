package survey

import (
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
	// Seed is the first bootstrap server that has answered, and Metadata its answer.
	Seed     *client.Direct
	Metadata *kmsg.MetadataResponse
	// To has the connection to each node that has answered.
	To map[int32]*client.Direct
}

// TakeDirect fetches the cluster's state. It fails only if no bootstrap server answers. o.Timeout bounds each request.
func TakeDirect(ctx context.Context, o client.Options) (*Direct, error) {
	d, err := connect(ctx, o)
	if err != nil {
		return nil, err
	}
	var adding sync.Mutex
	s := probe(d.Metadata, func(n *Node) (*kmsg.ApiVersionsResponse, error) {
		to, err := client.OpenDirect(ctx, o, n.Address)
		if err != nil {
			return nil, err
		}
		if _, n.oldRelease, err = client.OldRelease(ctx, to, to.Versions); err != nil {
			to.Close()
			return nil, err
		}
		adding.Lock()
		defer adding.Unlock()
		d.To[n.ID] = to
		return to.Versions, nil
	})
	s.Lost, d.State = d.Lost, s
	s.complete(ctx, d.Seed, d.Metadata, o.Timeout)
	return d, nil
}

// Broker returns the connection to a node that has answered.
func (d *Direct) Broker(node int32) kmsg.Requestor { return d.To[node] }

// Close closes the connections.
func (d *Direct) Close() {
	d.Seed.Close()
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
	d := &Direct{Options: o, State: &State{Lost: client.LostQuorum(ctx, seed)}, Seed: seed, To: make(map[int32]*client.Direct)}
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

// MetadataAt sends a Metadata request. Without a quorum a node may refuse that, so it then returns only what
// DescribeCluster has: the cluster's id and the brokers.
func (s *State) MetadataAt(ctx context.Context, node kmsg.Requestor, topics []kmsg.MetadataRequestTopic) (*kmsg.MetadataResponse, error) {
	if s.Lost == nil {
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
