package gather

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/doctor"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/host"
)

// node collects a node's facts over its advertised address, as a client would connect.
func (v *collector) node(ctx context.Context, n *doctor.Node) {
	d := v.To[n.ID]
	if d == nil || n.State != survey.Up {
		return
	}
	v.identify(ctx, d, n)
	if n.Err != nil || n.WrongNode != "" {
		n.State = survey.Unreachable
		return
	}
	n.Certificates = host.Chain("the listener", d.Certificates())
	n.Probe = probe(ctx, d, n.ID, v.Metadata)
	if len(n.Probe.Failed) > 0 {
		// Leaders may just have changed, or the seed may have learnt of them first: try again with the node's own metadata.
		if own, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, d); err == nil {
			n.Probe = probe(ctx, d, n.ID, own)
		}
	}
	n.Asked = time.Now()
	n.HostErr = Hosts(v.askHost).read(ctx, n, v.State.ID, &n.Host)
	n.Answered = time.Now()
}

// identify checks that the right node has answered: the cluster id must match, and a broker describes only its own settings.
func (v *collector) identify(ctx context.Context, d *client.Direct, n *doctor.Node) {
	own, err := v.MetadataAt(ctx, d, []kmsg.MetadataRequestTopic{})
	switch {
	case err != nil:
		n.Err = d.Explain(ctx, err)
	case textOf(own.ClusterID) != v.State.ID:
		n.WrongNode = "another cluster, " + textOf(own.ClusterID)
	default:
		n.Settings, n.SettingsErr = readNodeSettings(ctx, d, n.ID)
		if errors.Is(n.SettingsErr, kerr.InvalidRequest) {
			n.WrongNode = "another node"
		}
	}
}

// askHost implements Hosts by Options.Hosts, or else over Kafka's protocol.
func (v *collector) askHost(ctx context.Context, n *doctor.Node, into *host.Page) error {
	if v.hosts != nil {
		if err := v.hosts(ctx, n, into); !errors.Is(err, doctor.ErrHostWithheld) {
			return err
		}
	}
	answer, err := nodeinfo.Request{Host: true}.Send(ctx, v.To[n.ID])
	if err != nil {
		return err
	}
	r := nodeinfo.ParseReport(answer)
	if r == nil || r.Host == nil {
		return doctor.ErrHostWithheld
	}
	*into = *r.Host
	return nil
}

// read reads a node's host page, and checks that it is that node's.
func (hosts Hosts) read(ctx context.Context, n *doctor.Node, clusterID string, into *host.Page) error {
	if err := hosts(ctx, n, into); err != nil {
		return err
	}
	if into.Node != n.ID || into.ClusterID != clusterID {
		return fmt.Errorf("the admin listener that answers is that of node %d of cluster %q", into.Node, into.ClusterID)
	}
	return nil
}

// probe asks a node for the end offset of each partition that it leads. It can answer only as the leader, with the log open.
func probe(ctx context.Context, to kmsg.Requestor, node int32, metadata *kmsg.MetadataResponse) doctor.Probe {
	const latest = -1
	ask := kmsg.NewPtrListOffsetsRequest()
	for _, t := range metadata.Topics {
		topic := kmsg.ListOffsetsRequestTopic{Topic: textOf(t.Topic)}
		for _, p := range t.Partitions {
			if p.Leader == node {
				partition := kmsg.NewListOffsetsRequestTopicPartition()
				partition.Partition, partition.Timestamp = p.Partition, latest
				topic.Partitions = append(topic.Partitions, partition)
			}
		}
		if len(topic.Partitions) > 0 {
			ask.Topics = append(ask.Topics, topic)
		}
	}
	slices.SortFunc(ask.Topics, func(a, b kmsg.ListOffsetsRequestTopic) int { return cmp.Compare(a.Topic, b.Topic) })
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
