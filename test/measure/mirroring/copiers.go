package mirroring

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/measure/harness"
)

const mirrorName = "measured"

// copier is a way to copy topics.
type copier interface {
	fmt.Stringer
	// nodes prepares a target.
	nodes(ctx context.Context) (*cluster.Cluster, error)
	// begin starts to copy into a running target. A process that it needs becomes one of the target's nodes.
	begin(ctx context.Context, t *target, from string, topics []string) error
}

// target is a cluster that is copied into.
type target struct {
	*harness.Cluster
	addrs  []string
	client *client.Cluster
	admin  *kadm.Client
}

// copying runs do while a copier copies topics into a new target.
func (s *source) copying(ctx context.Context, c copier, from string, topics []string, do func(*target) error) error {
	nodes, err := c.nodes(ctx)
	if err != nil {
		return err
	}
	err = s.env.With(ctx, nodes, func(started *harness.Cluster) error {
		t := &target{Cluster: started, addrs: nodes.Addrs()}
		err := started.AwaitBrokers(ctx)
		if err != nil {
			return err
		}
		if t.client, err = client.New(client.Options{Servers: t.addrs, Tuning: []kgo.Opt{kgo.MetadataMinAge(4 * quickly)}}); err != nil {
			return err
		}
		defer t.client.Close()
		t.admin = t.client.Client
		if err := c.begin(ctx, t, from, topics); err != nil {
			return err
		}
		return do(t)
	})
	if err != nil {
		return fmt.Errorf("%s: %w", c, err)
	}
	return nil
}

// mirror is chronik's own copier.
type mirror struct{ s *source }

func (mirror) String() string { return "chronik" }

func (m mirror) nodes(context.Context) (*cluster.Cluster, error) {
	server, err := filepath.Abs(m.s.env.Server)
	switch {
	case err != nil:
		return nil, err
	case m.s.Nodes == 1:
		return cluster.OneChronik(server)
	}
	return cluster.Chronik(server)
}

func (m mirror) begin(ctx context.Context, t *target, from string, topics []string) error {
	spec := model.MirrorSpec{Source: []string{from}, Topics: topics, ReplicationFactor: int16(m.s.Nodes)}
	_, err := mirrors.Client{Cluster: t.client}.Create(ctx, mirrorName, mirrorjob.Create{Spec: spec}, nil)
	return err
}

// mirrorMaker is MirrorMaker 2 in its dedicated mode. It copies only records, and has larger batches and fetches than by default.
// A second flow copies farTopic through the proxy, so that one process serves both distances.
type mirrorMaker struct{ s *source }

func (mirrorMaker) String() string { return "MirrorMaker 2" }

func (m mirrorMaker) nodes(ctx context.Context) (*cluster.Cluster, error) {
	settings := append(harness.PromptDeletion(), "offsets.topic.num.partitions=1")
	if m.s.Nodes == 1 {
		return cluster.OneKafka(ctx, m.s.tools, append(settings, "offsets.topic.replication.factor=1")...)
	}
	return cluster.Kafka(ctx, m.s.tools, settings...)
}

// mirrorMakerProperties takes the target's addresses and the replication factor. The session outlasts the writing of a backlog.
const mirrorMakerProperties = `clusters=near,far,to
to.bootstrap.servers=%s
to.session.timeout.ms=600000
to.rebalance.timeout.ms=600000
replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
tasks.max=4
emit.heartbeats.enabled=false
emit.checkpoints.enabled=false
sync.topic.acls.enabled=false
sync.topic.configs.enabled=false
offset-syncs.topic.location=target
replication.factor=%d
offset-syncs.topic.replication.factor=1
checkpoints.topic.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
config.storage.replication.factor=1
offset.storage.partitions=1
status.storage.partitions=1
plugin.discovery=service_load
`

// flowProperties takes a source's alias, address and topics.
const flowProperties = `%[1]s.bootstrap.servers=%[2]s
%[1]s->to.enabled=true
%[1]s->to.topics=%[3]s
%[1]s.consumer.max.partition.fetch.bytes=4194304
%[1]s.consumer.max.poll.records=5000
%[1]s.consumer.receive.buffer.bytes=-1
%[1]s->to.producer.override.batch.size=262144
%[1]s->to.producer.override.send.buffer.bytes=-1
`

func (m mirrorMaker) begin(ctx context.Context, t *target, from string, topics []string) error {
	tools, err := kafka.InstallMirrorMaker(ctx, m.s.place)
	if err != nil {
		return err
	}
	file := filepath.Join(t.Dir, "mirror.properties")
	properties := fmt.Appendf(nil, mirrorMakerProperties, strings.Join(t.addrs, ","), m.s.Nodes)
	properties = fmt.Appendf(properties, flowProperties, "near", from, strings.Join(topics, ","))
	properties = fmt.Appendf(properties, flowProperties, "far", m.s.proxy.Addr(), farTopic)
	if err := os.WriteFile(file, properties, 0o600); err != nil {
		return err
	}
	return t.AddProgram("", nil, tools.MirrorMakerServer(file)...).Start()
}
