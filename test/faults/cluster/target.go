//go:build linux

package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	clientPort = 9092
	peerPort   = 9192
)

// Target is a broker that can be run as a cluster.
type Target interface {
	Name() string
	// Command returns the command line of a node. It is called before every start.
	Command(p Place) ([]string, error)
	// SyncsFirst reports whether records are fsynced before they are acknowledged, which chronik does in its journal.
	SyncsFirst() bool
	// ChangesMembers reports whether voters can be added and removed, and a node can join with an empty disk.
	ChangesMembers() bool
	// RepairsDisks reports whether a member of the ISR may lose fsynced data without harm.
	RepairsDisks() bool
	// CanUndelete reports whether a deleted topic can be undeleted.
	CanUndelete() bool
	// HasStore reports whether it can use a directory as its object store.
	HasStore() bool
	// HasRegistry reports whether it has a schema registry.
	HasRegistry() bool
	// StopsClean reports whether a node that is asked to stop exits with code 0, even if the others are down.
	StopsClean() bool
}

// Place is a node's identity, addresses and directories.
type Place struct {
	ID       int
	Addrs    []string // of all nodes; the first is node 1's
	Dir      string   // on the node's disk
	Work     string   // outside the node's disk
	Settings []string // of this run, as name=value
	Joins    bool     // its disk was emptied, so it must not bootstrap a cluster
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

// HasStore implements Target.
func (Chronik) HasStore() bool { return true }

// HasRegistry implements Target.
func (Chronik) HasRegistry() bool { return true }

// StopsClean implements Target.
func (Chronik) StopsClean() bool { return true }

// Command implements Target. Beyond a minimal command line, it sets several transaction coordinators and shortSettings.
func (c Chronik) Command(p Place) ([]string, error) {
	var peers []string
	for i, addr := range p.Addrs {
		if i+1 != p.ID {
			peers = append(peers, fmt.Sprintf("%d@%s:%d", i+1, addr, peerPort))
		}
	}
	addr := p.Addrs[p.ID-1]
	command := []string{c.Server, "--node-id", fmt.Sprint(p.ID), "--advertised-addr", addr, "--kafka-port", fmt.Sprint(clientPort),
		"--data-dir", filepath.Join(p.Dir, "data"),
		"raft-cluster", "--raft-addr", fmt.Sprintf("%s:%d", addr, peerPort), "--peers", strings.Join(peers, ","),
		"--override", "transaction.state.log.num.partitions=5"}
	for _, setting := range append(shortSettings(), p.Settings...) {
		command = append(command, "--override", setting)
	}
	if !p.Joins {
		command = append(command, "--bootstrap")
	}
	return command, nil
}

// Kafka is Apache Kafka: a broker and controller each.
type Kafka struct {
	// Java is the start of a command line that runs one of Kafka's classes.
	Java []string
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

// HasStore implements Target: Kafka ships none.
func (Kafka) HasStore() bool { return false }

// HasRegistry implements Target.
func (Kafka) HasRegistry() bool { return false }

// StopsClean implements Target: a JVM that is asked to stop ends with 143, and a broker
// whose controllers are gone waits for them.
func (Kafka) StopsClean() bool { return false }

// Command implements Target. It formats the directory if necessary.
func (k Kafka) Command(p Place) ([]string, error) {
	var voters []string
	for i, addr := range p.Addrs {
		voters = append(voters, fmt.Sprintf("%d@%s:%d", i+1, addr, peerPort))
	}
	addr := p.Addrs[p.ID-1]
	// Besides the cluster's layout, these are the minimum settings that protect acknowledged records, and no delay before a
	// group's first rebalance.
	properties := fmt.Sprintf(`process.roles=broker,controller
node.id=%d
controller.quorum.voters=%s
listeners=PLAINTEXT://%s:%d,CONTROLLER://%s:%d
controller.listener.names=CONTROLLER
log.dirs=%s
min.insync.replicas=2
default.replication.factor=3
offsets.topic.replication.factor=3
offsets.topic.num.partitions=5
transaction.state.log.replication.factor=3
transaction.state.log.min.isr=2
transaction.state.log.num.partitions=5
group.initial.rebalance.delay.ms=0
`, p.ID, strings.Join(voters, ","), addr, clientPort, addr, peerPort, filepath.Join(p.Dir, "data"))
	properties += strings.Join(shortSettings(), "\n") + "\n"
	file := filepath.Join(p.Work, "server.properties")
	if err := os.WriteFile(file, []byte(properties), 0o644); err != nil {
		return nil, err
	}
	return append(slices.Clone(k.Java), "kafka.Kafka", file), k.format(p, file)
}

func (k Kafka) format(p Place, properties string) error {
	if _, err := os.Stat(filepath.Join(p.Dir, "data", "meta.properties")); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	const clusterID = "4L6g3nShT-eMCtK--X86sw"
	out, err := runJava(append(slices.Clone(k.Java), "kafka.tools.StorageTool", "format",
		"--ignore-formatted", "-t", clusterID, "-c", properties))
	if err != nil {
		return fmt.Errorf("format: %w\n%s", err, out)
	}
	return nil
}
