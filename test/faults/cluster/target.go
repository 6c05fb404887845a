//go:build linux

package cluster

import (
	"slices"

	launcher "github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

// Target is a broker that can be run as a cluster.
type Target interface {
	Name() string
	// Prepare returns a node that is not started yet. work is a directory outside the node's disk.
	Prepare(s launcher.Spec, work string) (*launcher.Node, error)
	// SyncsFirst reports whether records are fsynced before they are acknowledged, which chronik does in its journal.
	SyncsFirst() bool
	// ChangesMembers reports whether voters can be added and removed, and a node can join with an empty disk.
	ChangesMembers() bool
	// RepairsDisks reports whether a member of the ISR may lose fsynced data without harm.
	RepairsDisks() bool
	// CanUndelete reports whether a deleted topic can be undeleted.
	CanUndelete() bool
	// PrefersRacks reports whether it has preferred.leader.racks.
	PrefersRacks() bool
	// HasStore reports whether it can use a directory as its object store.
	HasStore() bool
	// HasRegistry reports whether it has a schema registry.
	HasRegistry() bool
	// StopsClean reports whether a node that is asked to stop exits with code 0, even if the others are down.
	StopsClean() bool
}

// shortSettings returns short timeouts for both targets. With the defaults, no session or lock would expire within a run,
// and retention and compaction would not run. The delivery count limit is Kafka's maximum, so that no record is dropped.
func shortSettings() []string {
	settings := []string{"share.coordinator.state.topic.num.partitions=5", "group.share.delivery.count.limit=10",
		"group.share.min.record.lock.duration.ms=6000", "group.share.record.lock.duration.ms=6000",
		"group.streams.num.standby.replicas=1", "group.streams.initial.rebalance.delay.ms=0",
		"log.retention.check.interval.ms=1000", "log.cleaner.backoff.ms=1000"}
	for _, kind := range []string{"consumer", "share", "streams"} {
		for _, setting := range []string{"session.timeout.ms=6000", "heartbeat.interval.ms=1000"} {
			settings = append(settings, "group."+kind+"."+setting, "group."+kind+".min."+setting)
		}
	}
	return settings
}

// Chronik is chronik-server.
type Chronik struct {
	Server string // the binary
}

// Name implements Target.
func (Chronik) Name() string { return "chronik" }

// SyncsFirst implements Target.
func (Chronik) SyncsFirst() bool { return true }

// ChangesMembers implements Target.
func (Chronik) ChangesMembers() bool { return true }

// RepairsDisks implements Target.
func (Chronik) RepairsDisks() bool { return true }

// CanUndelete implements Target.
func (Chronik) CanUndelete() bool { return true }

// PrefersRacks implements Target.
func (Chronik) PrefersRacks() bool { return true }

// HasStore implements Target.
func (Chronik) HasStore() bool { return true }

// HasRegistry implements Target.
func (Chronik) HasRegistry() bool { return true }

// StopsClean implements Target.
func (Chronik) StopsClean() bool { return true }

// Prepare implements Target. It adds several transaction coordinators and shortSettings. A dedicated controller gets neither,
// and no listener for clients.
func (c Chronik) Prepare(s launcher.Spec, _ string) (*launcher.Node, error) {
	if s.Role == launcher.ControllerOnly {
		s.Settings = slices.Concat([]string{"controller.listener.names=CONTROLLER", "listeners=CONTROLLER://" + s.ClusterAddr()}, s.Settings)
		args := s.ChronikArgs()
		port := slices.Index(args, "--kafka-port")
		return launcher.ProgramNode(s, slices.Concat([]string{c.Server}, args[:port], args[port+2:])...), nil
	}
	s.Settings = slices.Concat([]string{"transaction.state.log.num.partitions=5"}, shortSettings(), s.Settings)
	return launcher.ChronikNode(c.Server, s), nil
}

// Kafka is Apache Kafka: a broker and controller each.
type Kafka struct {
	Java kafka.JVM
}

// Name implements Target.
func (Kafka) Name() string { return "kafka" }

// SyncsFirst implements Target: Kafka leaves syncing to the kernel.
func (Kafka) SyncsFirst() bool { return false }

// ChangesMembers implements Target: these nodes have static voters.
func (Kafka) ChangesMembers() bool { return false }

// RepairsDisks implements Target: Kafka trusts the files of a broker that has stopped cleanly.
func (Kafka) RepairsDisks() bool { return false }

// CanUndelete implements Target.
func (Kafka) CanUndelete() bool { return false }

// PrefersRacks implements Target.
func (Kafka) PrefersRacks() bool { return false }

// HasStore implements Target: Kafka ships none.
func (Kafka) HasStore() bool { return false }

// HasRegistry implements Target.
func (Kafka) HasRegistry() bool { return false }

// StopsClean implements Target: a JVM that is asked to stop ends with 143, and a broker
// whose controllers are gone waits for them.
func (Kafka) StopsClean() bool { return false }

// Prepare implements Target. It adds the minimum settings that protect acknowledged records, no delay before a group's first
// rebalance, and shortSettings.
func (k Kafka) Prepare(s launcher.Spec, work string) (*launcher.Node, error) {
	s.Settings = slices.Concat([]string{
		"min.insync.replicas=2",
		"default.replication.factor=3",
		"offsets.topic.replication.factor=3",
		"offsets.topic.num.partitions=5",
		"transaction.state.log.replication.factor=3",
		"transaction.state.log.min.isr=2",
		"transaction.state.log.num.partitions=5",
		"group.initial.rebalance.delay.ms=0",
	}, shortSettings(), s.Settings)
	return launcher.KafkaNode(k.Java, s, work)
}
