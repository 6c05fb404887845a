package doctor

import (
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/printable"
)

const (
	// Using this percentage of a limit is a warning, or critical.
	nearPercent, reachedPercent = 80, 95
	// filesFew leaves room for a few thousand partitions and clients together.
	filesFew = 4096
	// availableBytesMin is what the page cache needs to hold the tails of some logs.
	availableBytesMin = 128 << 20
	// skewMax is far more than synchronised clocks differ by.
	skewMax = time.Second
	// reopenedOften is how often each log has to have opened its file again, on average, before files count as short.
	reopenedOften = 100

	onlyLinux = "Only Linux reports it: skip this check elsewhere."
)

// pressure rates the use of a limit. A limit of 0 means none.
func pressure(used, limit int64) Status {
	switch {
	case limit <= 0 || used*100 < limit*nearPercent:
		return OK
	case used*100 < limit*reachedPercent:
		return Warning
	}
	return Critical
}

func checkFiles(p *host.Page, out *findings) {
	f := p.Files
	if f.Open == 0 {
		out.unchecked("the number of open files is not known", onlyLinux)
	}
	status := pressure(f.Open, f.OpenMax)
	const meaning = "At the limit clients are refused. Writing to more partitions than can be open is slow."
	if pressure(f.Logs, f.LogsMax) != OK {
		out.add(Finding{
			Status: Warning, What: fmt.Sprintf("the node has %d replicas, and max.replicas.per.user is %d", f.Logs, f.LogsMax),
			Meaning:  "One user's topics may have that many here, and all together twice as many. Further partitions are refused.",
			Remedy:   "Add nodes, give the node more memory and disk, with which that limit grows unless it is set, or find topics to delete:",
			Commands: run("chronik topic list"),
		})
	}
	if f.OpenMax > 0 && f.OpenMax < filesFew || f.Logs > f.LogFilesMax && f.Reopened > reopenedOften*f.Logs {
		status = max(status, Warning)
	}
	if status != OK {
		enough := max(1<<17, 2*f.OpenMax)
		finding := Finding{
			Status: status, What: fmt.Sprintf("only %d files may be open; %d are, with %d replicas", f.OpenMax, f.Open, f.Logs),
			Meaning:  meaning,
			Remedy:   "Start the node with a higher limit: LimitNOFILE= in its systemd unit, or in its shell:",
			Commands: run("ulimit -n %d", enough),
		}
		if p.InImage {
			finding.Remedy, finding.Commands = fmt.Sprintf("Create the container with --ulimit nofile=%d, or ulimits in a compose file. "+
				"In Kubernetes, raise the limit of the container runtime.", enough), nil
		}
		out.add(finding)
	}
}

func checkMemory(p *host.Page, out *findings) {
	m := p.Memory
	checkProducerMemory(m, out)
	if m.LimitBytes == 0 || m.UsedBytes == 0 {
		out.unchecked("the use of memory is not known", onlyLinux)
		return
	}
	if status := pressure(m.UsedBytes, m.LimitBytes); status != OK {
		out.add(Finding{
			Status: status, What: fmt.Sprintf("the process uses %s of %s", printable.Bytes(m.UsedBytes), printable.Bytes(m.LimitBytes)),
			Meaning:  "Little is left for the page cache, and at the limit the process is killed.",
			Remedy:   "Give it more memory, or start it with less for requests.",
			Commands: run("chronik-server -o queued.max.request.bytes=BYTES"),
		})
	}
	if m.AvailableBytes < availableBytesMin {
		out.add(Finding{
			Status: Warning, What: "the machine has only " + printable.Bytes(m.AvailableBytes) + " of memory available",
			Meaning: "Consumers are served from the disk, and the system may kill the node.",
			Remedy:  "Add memory, or stop what takes it:", Commands: run("ps -eo rss,pid,comm --sort=-rss"),
		})
	}
	if m.SwappedBytes > m.UsedBytes/4 { // some swapping of unused pages is harmless
		out.add(Finding{
			Status: Warning, What: printable.Bytes(m.SwappedBytes) + " of the process are swapped out",
			Meaning: "The node pauses when it needs them, and may be fenced.",
			Remedy:  "Make the kernel drop page cache before it swaps.", Commands: run("sysctl vm.swappiness=1"),
		})
	}
}

// checkClocks reports only clock skew that slow responses cannot explain. A node's clock is ahead of this machine's by
// at least Time-Answered, and at most Time-Asked.
func checkClocks(f *Facts, out *findings) {
	least := func(n *Node) time.Duration { return n.Host.Time.Sub(n.Answered) }
	most := func(n *Node) time.Duration { return n.Host.Time.Sub(n.Asked) }
	var ahead, behind *Node
	eachHost(f, out, func(n *Node, out *findings) {
		if n.Answered.Sub(n.Asked) > skewMax {
			out.unchecked("its answer was too slow to compare clocks", "Run doctor again, or from a closer machine.")
		}
		if ahead == nil || least(n) > least(ahead) {
			ahead = n
		}
		if behind == nil || most(n) < most(behind) {
			behind = n
		}
	})
	if ahead == nil {
		return
	}
	finding := Finding{Remedy: "Synchronise the clock of each machine.", Commands: run("timedatectl set-ntp true")}
	switch between, here := least(ahead)-most(behind), max(least(ahead), -most(behind)); {
	case between > skewMax:
		finding.Status, finding.What = Warning,
			fmt.Sprintf("the clock of node %d is %s ahead of that of node %d", ahead.ID, between.Round(time.Millisecond), behind.ID)
		finding.Meaning = "Timestamps, retention and the expiry of offsets and tokens jump when a leader changes."
	case here > skewMax:
		finding.Status, finding.What = Note,
			fmt.Sprintf("the clock of this machine differs from the cluster's by %s", here.Round(time.Millisecond))
		finding.Meaning = "Timestamps of records from here, and lag in seconds, are off by as much."
	default:
		return
	}
	out.add(finding)
}
