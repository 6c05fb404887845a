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
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/tools/doctor"
)

var errNotReached = errors.New("the node was not reached")

// handshake records a connection's TLS state. With Apache Kafka it is the only source of the broker's certificates.
type handshake struct {
	state atomic.Pointer[tls.ConnectionState]
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (h *handshake) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if secured, ok := conn.(*tls.Conn); ok && err == nil {
		h.state.Store(new(secured.ConnectionState()))
	}
}

// node collects a node's facts over its advertised address, as a client would connect.
func (v *collector) node(ctx context.Context, n *doctor.Node) {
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
	v.identify(ctx, d, n)
	if n.ReachErr != nil || n.WrongNode != "" {
		return
	}
	if state := shown.state.Load(); state != nil {
		n.Certificates = host.Chain("the listener", state.PeerCertificates)
	}
	n.MetadataVersion, n.MetadataVersionMax = metadataVersions(d.Versions)
	n.Probe = probe(ctx, d, n.ID, v.metadata)
	if len(n.Probe.Failed) > 0 {
		// Leaders may just have changed, or the seed may have learnt of them first: try again with the node's own metadata.
		if own, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, d); err == nil {
			n.Probe = probe(ctx, d, n.ID, own)
		}
	}
	// Kafka before 2.8 lacks the request. The replicas are reported as out of sync either way.
	var answer *kmsg.DescribeClusterResponse
	answer, n.ReportErr = survey.Question().Send(ctx, d)
	if n.ReportErr == nil {
		n.Report = nodeinfo.ParseReport(answer)
	}
	n.Asked = time.Now()
	n.HostErr = v.admin.readHost(ctx, n, textOf(v.metadata.ClusterID), &n.Host)
	n.Answered = time.Now()
}

// identify checks that the right node has answered: the cluster id must match, and a broker describes only its own settings.
func (v *collector) identify(ctx context.Context, d *client.Direct, n *doctor.Node) {
	own, err := v.metadataAt(ctx, d, []kmsg.MetadataRequestTopic{})
	switch {
	case err != nil:
		n.ReachErr = d.Explain(ctx, err)
	case textOf(own.ClusterID) != textOf(v.metadata.ClusterID):
		n.WrongNode = "another cluster, " + textOf(own.ClusterID)
	default:
		n.Settings, n.SettingsErr = readNodeSettings(ctx, d, n.ID)
		if errors.Is(n.SettingsErr, kerr.InvalidRequest) {
			n.WrongNode = "another node"
		}
	}
}

// readHost reads a node's host page, and checks that it is that node's.
func (admin Admin) readHost(ctx context.Context, n *doctor.Node, clusterID string, into *host.Page) error {
	if err := admin(ctx, n, host.Path, into); err != nil {
		return err
	}
	if into.Node != n.ID || into.ClusterID != clusterID {
		return fmt.Errorf("the admin listener that answers is that of node %d of cluster %q", into.Node, into.ClusterID)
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

// probe asks a node for the end offset of each partition that it leads. It can answer only as the leader, with the log open.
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
				result.Failed = append(result.Failed,
					fmt.Sprintf("%s-%d (%s)", t.Topic, p.Partition, kerr.TypedErrorForCode(p.ErrorCode).Message))
			}
		}
	}
	result.Held = held(ctx, to, ask, answer)
	return result
}

// held repeats a request for end offsets with read_committed, and returns the partitions whose last stable offset is lower.
func held(ctx context.Context, to kmsg.Requestor, ask *kmsg.ListOffsetsRequest, ends *kmsg.ListOffsetsResponse) (all []transactions.OpenTransaction) {
	const readCommitted = 1
	ask.IsolationLevel = readCommitted
	stable, err := ask.RequestWith(ctx, to)
	if err != nil {
		return nil // the probe's own request reports a node that fails
	}
	endOf := make(map[transactions.Place]int64)
	for _, t := range ends.Topics {
		for _, p := range t.Partitions {
			endOf[transactions.Place{Topic: t.Topic, Partition: p.Partition}] = p.Offset
		}
	}
	for _, t := range stable.Topics {
		for _, p := range t.Partitions {
			if at := (transactions.Place{Topic: t.Topic, Partition: p.Partition}); p.ErrorCode == 0 && p.Offset < endOf[at] {
				all = append(all, transactions.OpenTransaction{Place: at, StartOffset: p.Offset, Waiting: endOf[at] - p.Offset})
			}
		}
	}
	return all
}
