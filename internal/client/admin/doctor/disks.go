package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/printable"
)

const (
	// syncInstant is less than a write to the fastest NVMe device takes.
	syncInstant = 10 * time.Microsecond
	// syncSlow is several rotations of a spinning disk. syncStalled is half of the default broker.session.timeout.ms.
	syncSlow, syncStalled = 50 * time.Millisecond, 900 * time.Millisecond
	// syncsEnough is the number of fsyncs from which a single one no longer decides a percentile.
	syncsEnough = 200

	spaceLowPercent = 15

	otherDisk = "Put the data on a local disk with ext4 or XFS. Test that first:"
	testDir   = "chronik doctor --dir DIR"
)

// localFileSystems are on a disk of the machine, and honour fsync.
func localFileSystems() []string { return []string{"ext3", "ext4", "xfs", "btrfs", "f2fs", "bcachefs"} }

// checkFsync reports file systems, mount options and timings that indicate that fsync is ignored. Only a power cut can
// expose a device that ignores it.
func checkFsync(p *host.Page, out *findings) {
	const lost = "Acknowledged records are lost when the power fails."
	for _, d := range p.Directories {
		finding := Finding{Status: Warning, What: d.Path + " is on " + d.FileSystem, Remedy: otherDisk, Commands: run(testDir)}
		unflushed := Finding{
			Status: Critical, What: d.Path + " is mounted with " + d.NoFlush, Meaning: lost,
			Remedy: "Mount it without that option. This shows the mount:", Commands: run("findmnt --target %s", d.Path),
		}
		if p.InImage {
			volume := "Mount a volume at " + d.Path + " that is on a local disk with ext4 or XFS, and has the default mount options. " +
				"In Docker Desktop, take a named volume and not a directory of the host."
			finding.Remedy, finding.Commands, unflushed.Remedy, unflushed.Commands = volume, nil, volume, nil
		}
		if d.NoFlush != "" {
			out.add(unflushed)
		}
		if slices.Contains(localFileSystems(), d.FileSystem) {
			continue
		}
		switch kind, _, _ := strings.Cut(d.FileSystem, "."); kind {
		case "tmpfs", "ramfs", "devtmpfs":
			finding.Status, finding.Meaning = Critical, "That is memory. Everything is lost when the machine stops."
		case "overlay":
			finding.Meaning = "That is usually a container's writable layer, which is deleted with the container."
		case "nfs", "nfs4", "cifs", "smb3", "9p", "virtiofs", "vboxsf", "ceph", "fuse", "fuseblk":
			finding.Meaning = "Another program or machine decides whether an fsync reaches a disk."
		case "":
			out.unchecked("the file system of "+d.Path+" is not known", onlyLinux)
			continue
		default:
			out.unchecked(finding.What+", whose mount options do not show whether it honours fsync",
				"Look at its own settings, such as sync of ZFS, and skip this check.")
			continue
		}
		out.add(finding)
	}
	if p.Syncs.Count >= syncsEnough && p.Syncs.Median < syncInstant {
		out.add(Finding{
			Status: Warning, What: "fsyncs take less than " + syncInstant.String() + ", which is too fast for a disk",
			Meaning: "Something seems to ignore them. " + lost, Remedy: otherDisk, Commands: run(testDir),
		})
	}
}

// checkLatency reports slow fsyncs.
func checkLatency(p *host.Page, out *findings) {
	switch s := p.Syncs; {
	case s.Count == 0:
		out.unchecked("there has been no fsync yet", "Run doctor again when records have been produced.")
	case s.Median > syncSlow, s.Count >= syncsEnough && s.P99 > syncStalled:
		out.add(Finding{
			Status: Warning,
			What: fmt.Sprintf("fsync latency is high: of %d fsyncs, the median took %s and p99 %s",
				s.Count, s.Median.Round(time.Microsecond), s.P99.Round(time.Millisecond)),
			Meaning: "Every produce acknowledgement and every leader election waits for an fsync.",
			Remedy:  "Take other work off the disk, or use a faster one. Test that first:", Commands: run(testDir),
		})
	}
}

// checkSpace reports data directories that are unwritable, full or nearly full, and those that keep Kafka's files.
func checkSpace(p *host.Page, out *findings) {
	for _, d := range p.Directories {
		if d.KafkaFiles {
			out.add(Finding{
				Status: Warning, What: d.Path + " keeps Kafka's files from the adoption",
				Meaning:  "Retention, compaction and tiering free no space of the adopted records.",
				Remedy:   "Once you need no way back to Kafka, delete them on its machine:",
				Commands: run("chronik-server adopt --config FILE --finish"),
			})
		}
		finding := Finding{
			Status: Critical, What: fmt.Sprintf("%s has %s of %s free",
				d.Path, printable.Bytes(d.FreeBytes), printable.Bytes(d.TotalBytes)),
			Meaning:  "Producers are refused once only log.dir.reserve.bytes are left.",
			Remedy:   health.MakeRoom,
			Commands: run("chronik topic alter TOPIC -c retention.bytes=BYTES"),
		}
		switch {
		case d.Failure != "":
			finding.What, finding.Meaning = d.Path+" cannot be written: "+d.Failure, "No node can run on it."
			finding.Remedy, finding.Commands = "Fix the disk or the permissions, and test it on its machine:",
				run("chronik doctor --dir %s", d.Path)
		case d.Full:
			finding.Meaning = "Producers are refused: only log.dir.reserve.bytes are left."
		case d.TotalBytes <= 0:
			out.unchecked("the size of "+d.Path+" is not known", "Its file system does not report it: skip this check.")
			continue
		case d.FreeBytes >= d.TotalBytes/100*spaceLowPercent:
			continue
		case d.FreeBytes >= d.TotalBytes/100*health.SpaceGonePercent:
			finding.Status = Warning
		}
		out.add(finding)
	}
}
