package broker

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/platform/vfs/diskwatch/health"
)

const (
	// unfitInterval is how often a node looks at its situation while it is not fit.
	unfitInterval = 250 * time.Millisecond
	// changesPerStep is how many changes of directories count as progress with an image. An image that takes long to apply makes
	// many a second. Recovery points and new segments make a few, also while the image is stuck.
	changesPerStep = 8
)

var errStuck = errors.New("this node is stuck, and other nodes lead its partitions")

// fitness returns what the node's replicas cannot do (ADR 40). Each heartbeat calls it, so it must not wait for the disk.
func (b *Broker) fitness() (report controller.Fitness) {
	if len(b.diskWatch.HungReads()) > 0 {
		report.Grade = controller.Unreadable
	}
	if b.shortage.lasts() {
		report.Grade = controller.Unwritable
	}
	partition.AddUnfit(&report, b.partitions)
	if b.quorum.Applied().Index > b.quorum.Image().Index {
		report.Applying = 1 + b.diskWatch.Changes()/changesPerStep
	}
	return report
}

// fitnessAlarms returns why the node cannot lead. Full disks and replicas that are damaged or closed have reports of their own.
func (b *Broker) fitnessAlarms() []nodeinfo.Alarm {
	alarms, verdict := b.slowDiskAlarms(), b.member.Verdict()
	add := func(reason, remedy string) {
		alarms = append(alarms, nodeinfo.Alarm{Kind: nodeinfo.CannotLead, Reason: reason, Remedy: remedy})
	}
	if verdict.Stale && b.diskWatch.Report().State != health.Hung {
		add("The node has stopped applying the cluster's metadata. It leads no partition that another node can lead.", nodeinfo.StaleRemedy)
	}
	if len(verdict.UnreachedBy) > 0 {
		add(fmt.Sprintf("The nodes %v cannot reach its cluster port. Partitions that need them as followers get another leader, "+
			"if one is better.", verdict.UnreachedBy),
			"Check the firewalls and routes between these nodes. The node recovers by itself once it is reached again.")
	}
	for _, dir := range b.diskWatch.HungReads() {
		add(fmt.Sprintf("A read in %s hangs.", dir), "Check the disk. The node recovers by itself once the read ends.")
	}
	if b.shortage.lasts() {
		add("The process is short of open files or memory, so its logs wait.", "To end that, "+b.files.advice()+".")
	}
	return alarms
}

// slowDiskAlarms returns an alarm for each directory whose disk is slow or hangs (docs/adr/0040). A disk that is no worse
// than those of other nodes has to be slow for several seconds first.
func (b *Broker) slowDiskAlarms() []nodeinfo.Alarm {
	var alarms []nodeinfo.Alarm
	yielding := b.member.Yielding()
	for dir, r := range b.diskWatch.Disks {
		if r.State == health.Fine || r.State == health.Slow && !r.Lasting && !yielding {
			continue
		}
		if absolute, err := filepath.Abs(dir); err == nil {
			dir = absolute
		}
		fault, effect := "is slow", "The node keeps its leaders, since the controller knows too few nodes with clearly better disks."
		if r.State == health.Hung {
			fault = "hangs"
		}
		if yielding {
			effect = "The node leads no partition that another node can lead."
		}
		alarms = append(alarms, nodeinfo.Alarm{
			Kind: nodeinfo.SlowDisk, Path: dir, Reason: fmt.Sprintf("The disk of %s %s. %s", dir, fault, effect),
			Remedy: "Check the disk, its limits, and what else uses it. The node recovers by itself once the disk is fast again.",
		})
	}
	return alarms
}

// fitnessReadiness implements admin.Options.Fitness. A node that still serves stays ready, as when all disks are slow.
func (b *Broker) fitnessReadiness() (reasons []string, ready bool) {
	for _, a := range b.fitnessAlarms() {
		reasons = append(reasons, a.Reason)
	}
	if b.member.ControllerSilent() && !b.member.OutOfTouch() {
		reasons = append(reasons, "No active controller answers. The node goes on serving, but the metadata cannot change.")
	}
	return reasons, !b.member.Yielding() && !b.stuck()
}

// stuck reports whether the node may be unable to answer requests, or to learn of its successors.
func (b *Broker) stuck() bool {
	return b.diskWatch.Report().State == health.Hung || b.member.Verdict().Stale
}

func (b *clustered) stuckNodes() (hung, stale []int32) {
	numbers := func(nodes []model.NodeID) (all []int32) {
		for _, node := range nodes {
			all = append(all, int32(node))
		}
		return all
	}
	hungNodes, staleNodes := b.controller.FencedAsStuck()
	return numbers(hungNodes), numbers(staleNodes)
}

// watchFitness passes changes of the disks' health to the controller, and logs the alarms, until ctx ends. A node that is stuck and
// has lost its lease also resets its connections: requests that are blocked cannot be answered.
func (b *Broker) watchFitness(ctx context.Context) error {
	var logged []nodeinfo.Alarm
	var again <-chan time.Time
	for {
		select {
		case <-b.diskWatch.Changed():
			b.member.FitnessChanged()
		case <-b.member.VerdictChanged():
		case <-again:
		case <-ctx.Done():
			return nil
		}
		alarms := b.fitnessAlarms()
		b.logFitness(logged, alarms)
		if b.stuck() && started(b.ready) && b.cluster.OutOfTouch() {
			b.server.ResetAll(errStuck)
		}
		logged, again = alarms, nil
		if len(alarms) > 0 || b.diskWatch.Report().State != health.Fine {
			again = time.After(unfitInterval)
		}
	}
}

// logFitness logs the alarms that have begun, changed or ended.
func (b *Broker) logFitness(earlier, alarms []nodeinfo.Alarm) {
	for _, a := range alarms {
		switch {
		case slices.Contains(earlier, a):
		case a.Kind == nodeinfo.SlowDisk:
			b.logger.Warn("Slow disk", "directory", a.Path, "reason", a.Reason, "remedy", a.Remedy)
		default:
			b.logger.Warn("This node cannot lead", "reason", a.Reason, "remedy", a.Remedy)
		}
	}
	for _, was := range earlier {
		switch {
		case slices.ContainsFunc(alarms, func(a nodeinfo.Alarm) bool { return a.Kind == was.Kind && a.Path == was.Path }):
		case was.Kind == nodeinfo.SlowDisk:
			b.logger.Info("The disk is no longer slow", "directory", was.Path)
		default:
			b.logger.Info("What has kept this node from leading has ended", "was", was.Reason)
		}
	}
}
