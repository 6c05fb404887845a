package broker

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/vfs/diskwatch/health"
)

// slowDiskInterval is how often a node looks at its situation while a disk is slow or hangs.
const slowDiskInterval = 250 * time.Millisecond

var errDiskHangs = errors.New("this node's disk hangs, and other nodes lead its partitions")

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

func (b *clustered) hungNodes() (nodes []int32) {
	for _, node := range b.controller.Hung() {
		nodes = append(nodes, int32(node))
	}
	return nodes
}

// slowDiskReadiness implements admin.Options.SlowDisks. Nodes whose disks are all slow stay ready, since they still serve.
func (b *Broker) slowDiskReadiness() (reasons []string, ready bool) {
	for _, a := range b.slowDiskAlarms() {
		reasons = append(reasons, a.Reason)
	}
	return reasons, !b.member.Yielding() && b.diskWatch.Report().State != health.Hung
}

// reactToSlowDisks passes changes of the disks' health to the controller and to the log, until ctx ends. A node that has lost
// its lease with a hung disk also resets its connections: requests that are blocked on the disk cannot be answered.
func (b *Broker) reactToSlowDisks(ctx context.Context) error {
	logged := make(map[string]string) // reasons by directory
	var again <-chan time.Time
	for {
		select {
		case <-b.diskWatch.Changed():
			b.member.DisksChanged()
		case <-again:
		case <-ctx.Done():
			return nil
		}
		state := b.diskWatch.Report().State
		logged = b.logSlowDisks(logged)
		if state == health.Hung && started(b.ready) && b.cluster.OutOfTouch() {
			b.server.ResetAll(errDiskHangs)
		}
		again = nil
		if state != health.Fine {
			again = time.After(slowDiskInterval)
		}
	}
}

// logSlowDisks logs the alarms that differ from the earlier ones, and returns the reasons by directory.
func (b *Broker) logSlowDisks(earlier map[string]string) map[string]string {
	reasons := make(map[string]string)
	for _, a := range b.slowDiskAlarms() {
		reasons[a.Path] = a.Reason
		if earlier[a.Path] != a.Reason {
			b.logger.Warn("Slow disk", "directory", a.Path, "reason", a.Reason, "remedy", a.Remedy)
		}
	}
	for dir := range earlier {
		if reasons[dir] == "" {
			b.logger.Info("The disk is no longer slow", "directory", dir)
		}
	}
	return reasons
}
