package dropin

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

// clientCases check how clients interpret the broker's responses.
func clientCases() []bringCase {
	return []bringCase{
		{"MirrorMaker 2 copies topics from Apache Kafka, and keeps their settings alike", mirrorMaker},
		{"no error of OffsetFetch looks like nothing committed", offsetsWhileLoading},
	}
}

// MirrorMaker mirrors a topic from Apache Kafka with all of its settings, including defaults, and then a change of one
// setting.
func mirrorMaker(d *workspace) {
	source, err := cluster.OneKafka(d.Ctx, d.Tools.Kafka, "offsets.topic.replication.factor=1", "offsets.topic.num.partitions=1")
	d.NoError(err)
	defer source.Close(false)
	d.NoError(source.Start(d.Ctx, 1))
	from := source.Nodes[0].Addr
	port := d.freePorts(1)
	target := d.startServer(port, "--kafka-port", strconv.Itoa(port))
	d.Exec(d.Tools.Kafka.Line(from,
		kafka.Tool{Name: "topics", Args: []string{"--create", "--topic", "orders", "--config", "retention.ms=123456"}}))

	file := filepath.Join(d.Dir, "mirror.properties")
	d.NoError(os.WriteFile(file, fmt.Appendf(nil, `clusters=from,to
from.bootstrap.servers=%s
to.bootstrap.servers=%s
from->to.enabled=true
from->to.topics=orders
from->to.use.defaults.from=source
to->from.enabled=false
replication.factor=1
checkpoints.topic.replication.factor=1
heartbeats.topic.replication.factor=1
offset-syncs.topic.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
config.storage.replication.factor=1
refresh.topics.interval.seconds=1
sync.topic.configs.interval.seconds=1
sync.topic.acls.interval.seconds=1
plugin.discovery=service_load
`, from, target.Addr), 0o600))
	mirror := d.AddProgram("", nil, d.Tools.MirrorMaker.MirrorMaker(file)...)
	d.NoError(mirror.Start())
	d.awaitRetention(port, "from.orders", "123456")
	d.Exec(d.Tools.Kafka.Line(from, kafka.Tool{Name: "configs", Args: []string{
		"--alter", "--entity-type", "topics", "--entity-name", "orders", "--add-config", "retention.ms=234567",
	}}))
	d.awaitRetention(port, "from.orders", "234567")
	d.Lacks(d.ReadLog(mirror), `^\s+at org\.apache\.kafka`, `Could not alter`)
	d.NoError(mirror.Kill())
	d.StopNodes(target)
}

// mirrorMax is far above what MirrorMaker takes to start three connectors, and to look again.
const mirrorMax = 2 * time.Minute

// awaitRetention waits until a topic exists with the given retention.ms.
func (d *workspace) awaitRetention(port int, topic, millis string) {
	ask, about := kmsg.NewPtrDescribeConfigsRequest(), kmsg.NewDescribeConfigsRequestResource()
	about.ResourceType, about.ResourceName, about.ConfigNames = kmsg.ConfigResourceTypeTopic, topic, []string{"retention.ms"}
	ask.Version, ask.Resources = 4, append(ask.Resources, about)
	d.Within(mirrorMax, 100*time.Millisecond, func() error {
		answer := d.ask(port, ask).(*kmsg.DescribeConfigsResponse).Resources[0]
		if answer.ErrorCode != 0 {
			return fmt.Errorf("%s: %s", topic, rawkafka.ErrorName(answer.ErrorCode))
		}
		if now := *answer.Configs[0].Value; now != millis {
			return fmt.Errorf("%s has retention.ms=%s, want %s", topic, now, millis)
		}
		return nil
	})
}

// offsetsWhileLoading fetches offsets from a broker that does not coordinate the group yet. Some clients read only the
// top-level error, and others only the partitions' errors.
func offsetsWhileLoading(d *workspace) {
	port := d.freePorts(1)
	n := d.startServer(port, "--kafka-port", strconv.Itoa(port))
	for version := int16(2); version <= 9; version++ {
		fetch, topic := kmsg.NewPtrOffsetFetchRequest(), kmsg.NewOffsetFetchRequestTopic()
		fetch.Version, fetch.Group = version, "g"
		topic.Topic, topic.Partitions = "t", []int32{0}
		fetch.Topics = append(fetch.Topics, topic)
		group, its := kmsg.NewOffsetFetchRequestGroup(), kmsg.NewOffsetFetchRequestGroupTopic()
		group.Group, its.Topic, its.Partitions = "g", "t", []int32{0}
		group.Topics = append(group.Topics, its)
		fetch.Groups = append(fetch.Groups, group)
		answer := d.ask(port, fetch).(*kmsg.OffsetFetchResponse)
		code, codes := answer.ErrorCode, []int16(nil)
		for _, t := range answer.Topics {
			codes = append(codes, t.Partitions[0].ErrorCode)
		}
		for _, g := range answer.Groups {
			code = g.ErrorCode
			for _, t := range g.Topics {
				codes = append(codes, t.Partitions[0].ErrorCode)
			}
		}
		if code == 0 {
			d.Failf("version %d: no error of a broker that does not coordinate the group", version)
		}
		for _, of := range codes {
			d.Equal("error of the partition, version "+strconv.Itoa(int(version)), rawkafka.ErrorName(of), rawkafka.ErrorName(code))
		}
	}
	d.StopNodes(n)
}
