package gather

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/doctor"
	"github.com/chronik/chronik/internal/doctor/host"
)

var errNotReached = errors.New("the node was not reached")

// handshake keeps what a node has shown. Of Kafka's certificates nothing else tells.
type handshake struct {
	state atomic.Pointer[tls.ConnectionState]
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (h *handshake) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if secured, ok := conn.(*tls.Conn); ok && err == nil {
		h.state.Store(new(secured.ConnectionState()))
	}
}

// node goes to a node as a client does, by its advertised address.
func (v *visit) node(ctx context.Context, n *doctor.Node) {
	n.SettingsErr, n.HostErr = errNotReached, errNotReached
	if n.Down {
		return
	}
	var shown handshake
	d, err := client.OpenDirect(ctx, v.options, n.Address, &shown)
	if err != nil {
		n.ReachErr = err
		return
	}
	defer d.Close()
	if v.identify(ctx, d, n); n.ReachErr != nil || n.Stranger != "" {
		return
	}
	if state := shown.state.Load(); state != nil {
		n.Certificates = host.Chain("the listener", state.PeerCertificates)
	}
	n.MetadataVersion, n.MetadataVersionMax = metadataVersions(d.Versions)
	if n.Probe = probe(ctx, d, n.ID, v.metadata); len(n.Probe.Failed) > 0 {
		// Leaders may have changed just now, or the seed may have known of them first.
		if own, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, d); err == nil {
			n.Probe = probe(ctx, d, n.ID, own)
		}
	}
	n.Asked = time.Now()
	n.HostErr = v.readHost(ctx, n)
	n.Answered = time.Now()
}

// identify finds out whether the right node has answered. Only a node itself tells its settings.
func (v *visit) identify(ctx context.Context, d *client.Direct, n *doctor.Node) {
	own, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, d)
	switch {
	case err != nil:
		n.ReachErr = d.Explain(ctx, err)
	case textOf(own.ClusterID) != textOf(v.metadata.ClusterID):
		n.Stranger = "another cluster, " + textOf(own.ClusterID)
	default:
		if n.Settings, n.SettingsErr = readNodeSettings(ctx, d, n.ID); errors.Is(n.SettingsErr, kerr.InvalidRequest) {
			n.Stranger = "another node"
		}
	}
}

func (v *visit) readHost(ctx context.Context, n *doctor.Node) error {
	if err := v.admin(ctx, n, host.Path, &n.Host); err != nil {
		return err
	}
	if n.Host.Node != n.ID || n.Host.ClusterID != textOf(v.metadata.ClusterID) {
		return fmt.Errorf("the admin listener that answers is that of node %d of cluster %q", n.Host.Node, n.Host.ClusterID)
	}
	return nil
}

func metadataVersions(versions *kmsg.ApiVersionsResponse) (inForce, highest int16) {
	const feature = "metadata.version"
	for _, f := range versions.FinalizedFeatures {
		if f.Name == feature {
			inForce = f.MaxVersionLevel
		}
	}
	for _, f := range versions.SupportedFeatures {
		if f.Name == feature {
			highest = f.MaxVersion
		}
	}
	return inForce, highest
}

// probe asks a node for the end of each partition that it leads. It can tell that only as the leader,
// and with the log open.
func probe(ctx context.Context, to kmsg.Requestor, node int32, metadata *kmsg.MetadataResponse) doctor.Probe {
	const latest = -1
	ask := kmsg.NewPtrListOffsetsRequest()
	for _, t := range topicsOf(metadata) {
		topic := kmsg.ListOffsetsRequestTopic{Topic: t.Name}
		for _, p := range t.Partitions {
			if p.Leader == node {
				partition := kmsg.NewListOffsetsRequestTopicPartition()
				partition.Partition, partition.Timestamp = p.Index, latest
				topic.Partitions = append(topic.Partitions, partition)
			}
		}
		if len(topic.Partitions) > 0 {
			ask.Topics = append(ask.Topics, topic)
		}
	}
	began := time.Now()
	answer, err := ask.RequestWith(ctx, to)
	result := doctor.Probe{Took: time.Since(began), Err: err}
	if err != nil {
		return result
	}
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				result.Failed = append(result.Failed, fmt.Sprintf("%s-%d (%s)", t.Topic, p.Partition, kerr.TypedErrorForCode(p.ErrorCode).Message))
			}
		}
	}
	return result
}
