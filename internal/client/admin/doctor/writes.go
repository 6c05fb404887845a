package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/platform/host"
)

// WritesName names the check for which nodes are read twice, WatchTime apart.
const WritesName = "host.writes"

// WatchTime is several times as long as the pause that one rotation of the journal or one slow fsync causes.
const WatchTime = 5 * time.Second

const (
	// Appends may be delayed for delayedPercentMax of the time, which bursts do not reach. A shortage of CPU delays them too,
	// so unexplainedPercentMax applies where no disk is seen at its limit.
	delayedPercentMax, unexplainedPercentMax = 33, 75

	// overflowRecent is how long an overflow is reported: several of the journal's rotations, whose lag causes one.
	overflowRecent = 5 * time.Minute

	showDiskLoad = "iostat -dxm 5"
)

// NeedsWatching reports whether appends were delayed so lately that a second reading of the node has to say how much.
func (n *Node) NeedsWatching() bool {
	c := n.Host.Commits
	return n.HostErr == nil && c != nil && (c.Spacing > 0 || n.Host.Time.Sub(c.LastDelayed) < WatchTime)
}

// checkWrites reports disks whose write rate makes producers wait, and what wastes that rate.
func checkWrites(f *Facts, out *findings) {
	eachHost(f, out, func(n *Node, out *findings) {
		if n.NeedsWatching() {
			checkDelays(n, out)
		}
		checkOverflows(&n.Host, out)
	})
}

// checkOverflows reports a journal that has lately had no room.
func checkOverflows(p *host.Page, out *findings) {
	j := p.Commits.Journal
	if j == nil || p.Time.Sub(j.LastOverflow) > overflowRecent {
		return
	}
	out.add(Finding{
		Status: Warning,
		What: fmt.Sprintf("the journal had no room %s ago (for %d appends since the node started)",
			p.Time.Sub(j.LastOverflow).Round(time.Second), j.Overflows),
		Meaning: "The disk is too slow for the load. Without room each partition needs fsyncs of its own, and producers wait longer.",
		Remedy:  "Give the volume more IOPS or throughput, or add disks or nodes. This shows its load:", Commands: run(showDiskLoad),
	})
}

// checkSpacing reports a disk that is at its limit of operations in both readings, although the node keeps appends from waiting long.
func checkSpacing(n *Node, out *findings) {
	spacing := n.Later.Commits.Spacing
	if n.Host.Commits.Spacing == 0 || spacing == 0 {
		return
	}
	out.add(Finding{
		Status: Warning,
		What: fmt.Sprintf("the disk's write rate is the limit: the node keeps its fsyncs %s apart; %s",
			spacing.Round(10*time.Microsecond), describeLoads(diskLoads(&n.Host, &n.Later), &n.Host, &n.Later)),
		Meaning: "Producers wait up to that much longer.",
		Remedy:  "Give the volume or the node's cgroup more IOPS, or add disks or nodes.", Commands: run(showDiskLoad),
	})
}

// checkDelays compares the two readings of a node. Group commit keeps any disk busy, so that counts only if appends wait long.
func checkDelays(n *Node, out *findings) {
	const again = "Run doctor again."
	if n.LaterErr != nil {
		out.unchecked("appends are delayed, and "+host.Path+" was not read a second time: "+n.LaterErr.Error(), again)
		return
	}
	before, after, span := n.Host.Commits, n.Later.Commits, n.Later.Time.Sub(n.Host.Time)
	if after == nil || after.Delayed < before.Delayed || span <= 0 {
		out.unchecked("it restarted, or its clock was set, while its writes were measured", again)
		return
	}
	delayed, percent := after.Delayed-before.Delayed, min(100, 100*(after.DelayedFor-before.DelayedFor)/span)
	if delayed == 0 || percent <= delayedPercentMax {
		checkSpacing(n, out)
		return
	}
	loads, wait := diskLoads(&n.Host, &n.Later), (after.Waited-before.Waited)/time.Duration(delayed)
	finding := Finding{
		Status: Warning, What: "the disk's write rate is the limit", Meaning: "Producers wait as long, and more load makes it worse.",
		Commands: run(showDiskLoad),
	}
	switch {
	case slices.ContainsFunc(loads, diskLoad.atCgroupLimit):
		finding.Remedy = "Raise the cgroup's limit (io.max, IOWriteIOPSMax= in systemd, --device-write-iops in Docker), or add nodes."
	case slices.ContainsFunc(loads, diskLoad.alwaysBusy):
		finding.Remedy = "Give the volume more IOPS or throughput, whichever these figures reach, or add disks or nodes."
	case percent > unexplainedPercentMax:
		finding.What = "writes are held up"
		finding.Remedy = "Look for a limit of the volume or of a cgroup around the node's, and for a shortage of CPU."
	default:
		return
	}
	finding.What += fmt.Sprintf(": for %d%% of the last %s, appends waited %s for their fsync; %s",
		percent, span.Round(time.Second), wait.Round(time.Millisecond), describeLoads(loads, &n.Host, &n.Later))
	out.add(finding)
}
