package kafkatools

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// clusterChecks describe the cluster, its features and its APIs.
func clusterChecks(s *harness.Suite) {
	s.Check("cluster: id and endpoints", func(c *harness.Check) {
		c.Matches(c.Kafka("cluster", "cluster-id"), `^Cluster ID: [A-Za-z0-9_-]{22}$`)
		c.Matches(c.Kafka("cluster", "list-endpoints"), `^\d+\s+\S+\s+\d+\s+\S+\s+unfenced\s+broker\s*$`)
	})
	s.Check("broker-api-versions: as wide as Kafka 4.4", apiVersions)
	s.Check("features: describe, and upgrade to what it is", func(c *harness.Check) {
		out := c.Kafka("features", "describe")
		c.Matches(out, `^Feature: metadata\.version\s+SupportedMinVersion: \d\.\d-IV\d\s+SupportedMaxVersion: `+
			`(4\.5-IV1|UNKNOWN 35)\s+FinalizedVersionLevel: (4\.5-IV1|UNKNOWN 35)\s+Epoch: [1-9]\d*`,
			`^Feature: transaction\.version\s+SupportedMinVersion: 0\s+SupportedMaxVersion: 2\s+FinalizedVersionLevel: 2\s`)
		c.Matches(c.Kafka("features", "upgrade", "--feature", "metadata.version=35"), `^metadata\.version was upgraded to 35\.$`)
		c.Matches(c.KafkaFails("features", "upgrade", "--feature", "metadata.version=36"),
			`^Could not upgrade metadata\.version to 36\. .*Invalid update version 36 for feature metadata\.version\.`)
	})
	s.Check("metadata-quorum describe --status", func(c *harness.Check) {
		out := c.Kafka("metadata-quorum", "describe", "--status")
		c.Matches(out, `^ClusterId:\s+\S{22}$`, `^LeaderId:\s+\d+$`, `^LeaderEpoch:\s+\d+$`, `^HighWatermark:\s+[1-9]\d*$`,
			`^MaxFollowerLag:\s+0$`, `^CurrentVoters:\s+\[.*"?id"?: ?\d+.*\]$`, `^CurrentObservers:\s+\[.*\]$`)
	})
	s.Check("metadata-quorum describe --replication", func(c *harness.Check) {
		out := c.Kafka("metadata-quorum", "describe", "--replication", "--human-readable")
		c.Matches(out, `^NodeId\s+DirectoryId\s+LogEndOffset\s+Lag`, `^\d+\s+\S{22}\s+[1-9]\d*\s+0\s+.*ms ago.*Leader\s*$`)
		followers := regexp.MustCompile(`(?m)^\d+\s+\S{22}\s+[1-9]\d*\s+\d+\s+.*ms ago.*Follower\s*$`).FindAllString(out, -1)
		c.Equal("followers", len(followers), c.Broker.Brokers-1)
	})
	s.Check("log-dirs --describe", logDirs)
}

// apiVersions compares the advertised API versions with Kafka's: the maximum must be the same, and the minimum no
// higher.
func apiVersions(c *harness.Check) {
	out := c.Kafka("broker-api-versions")
	line := regexp.MustCompile(`(?m)^\t(\w+\(\d+\)): (\d+)(?: to (\d+))? \[usable: \d+\],?$`)
	served := map[string]api{}
	for _, m := range line.FindAllStringSubmatch(out, -1) {
		served[m[1]] = api{name: m[1], min: c.Number(m[2]), max: c.Number(cmp.Or(m[3], m[2]))}
	}
	var wrong []string
	for _, want := range kafkaAPIs() {
		got, found := served[want.name]
		switch {
		case !found && want.wanted:
			wrong = append(wrong, want.name+" is not served")
		case found && (got.max != want.max || got.min > want.min):
			wrong = append(wrong, got.String()+", want "+want.String())
		}
	}
	if wrong != nil {
		c.Failf("%s", strings.Join(wrong, "\n"))
	}
}

func (a api) String() string {
	return a.name + ": " + strconv.Itoa(a.min) + " to " + strconv.Itoa(a.max)
}

func logDirs(c *harness.Check) {
	topic := c.Topic("dirs")
	c.CreateTopic(topic, "--partitions", "2")
	c.Produce(topic, checks.Text(checks.Numbers(1, 100)))
	answer := c.DescribeLogDirs("--topic-list", topic)
	var partitions int
	var bytes int64
	for _, b := range answer.Brokers {
		for _, d := range b.LogDirs {
			if d.Error != nil || !strings.HasPrefix(d.LogDir, "/") {
				c.Failf("directory %q: error %v", d.LogDir, d.Error)
			}
			for _, p := range d.Partitions {
				partitions++
				bytes += p.Size
				c.Equal("offset lag of "+p.Partition, p.OffsetLag, 0)
			}
		}
	}
	c.Equal("partitions", partitions, 2*c.Broker.Replicas())
	if bytes < 300 {
		c.Failf("%d bytes for 100 records", bytes)
	}
}
