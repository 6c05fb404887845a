package doctor

import (
	"fmt"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/balance"
	"github.com/chronik/chronik/internal/doctor/host"
)

const (
	// syncInstant is less than a write to the fastest NVMe device takes.
	syncInstant = 10 * time.Microsecond
	// syncSlow is several turns of a spinning disk. syncStalled is half of a node's default session.
	syncSlow, syncStalled = 50 * time.Millisecond, 900 * time.Millisecond
	// syncsEnough is how many it takes until one sync does not decide a percentile.
	syncsEnough = 200

	spaceLowPercent, spaceGonePercent = 15, 5

	otherDisk = "Put the data on a local disk with ext4 or XFS. Test that first:"
	testDir   = "chronik doctor --dir DIR"
)

// checkHonesty finds what is known to ignore syncs. Only a power cut finds a device that does.
func checkHonesty(p *host.Page, out *findings) {
	const lost = "Acknowledged records are lost when the power fails."
	for _, d := range p.Directories {
		finding := Finding{Status: Warning, What: d.Path + " is on " + d.FileSystem, Remedy: otherDisk, Commands: run(testDir)}
		if d.NoFlush != "" {
			out.add(Finding{
				Status: Critical, What: d.Path + " is mounted with " + d.NoFlush, Meaning: lost,
				Remedy: "Mount it without that option. This shows the mount:", Commands: run("findmnt --target %s", d.Path),
			})
		}
		switch kind, _, _ := strings.Cut(d.FileSystem, "."); kind {
		case "ext3", "ext4", "xfs", "btrfs", "f2fs", "bcachefs":
			continue
		case "tmpfs", "ramfs", "devtmpfs":
			finding.Status, finding.Meaning = Critical, "That is memory. Everything is lost when the machine stops."
		case "overlay":
			finding.Meaning = "That is a container's own layer as a rule, which is deleted with the container."
		case "nfs", "nfs4", "cifs", "smb3", "9p", "virtiofs", "vboxsf", "ceph", "fuse", "fuseblk":
			finding.Meaning = "Another program or machine decides whether a sync reaches a disk."
		case "":
			out.unchecked("the file system of "+d.Path+" is not known", onlyLinux)
			continue
		default:
			out.unchecked(finding.What+", whose mount does not tell whether it syncs", "Look at its own settings, such as sync of ZFS, and skip this check.")
			continue
		}
		out.add(finding)
	}
	if p.Syncs.Count >= syncsEnough && p.Syncs.Median < syncInstant {
		out.add(Finding{
			Status: Warning, What: "syncs take less than " + syncInstant.String() + ", which is too fast for a disk",
			Meaning: "Something seems to ignore them. " + lost, Remedy: otherDisk, Commands: run(testDir),
		})
	}
}

func checkLatency(p *host.Page, out *findings) {
	switch s := p.Syncs; {
	case s.Count == 0:
		out.unchecked("nothing has been synced", "Ask again when records have been written.")
	case s.Median > syncSlow, s.Count >= syncsEnough && s.P99 > syncStalled:
		out.add(Finding{
			Status:  Warning,
			What:    fmt.Sprintf("half of %d syncs took over %s, and one in a hundred %s", s.Count, s.Median.Round(time.Microsecond), s.P99.Round(time.Millisecond)),
			Meaning: "Every acknowledgement and every election waits for a sync.",
			Remedy:  "Take other work off the disk, or use a faster one. Test that first:", Commands: run(testDir),
		})
	}
}

func checkSpace(p *host.Page, out *findings) {
	for _, d := range p.Directories {
		finding := Finding{
			Status: Critical, What: fmt.Sprintf("%s has %s of %s free", d.Path, balance.Bytes(d.FreeBytes), balance.Bytes(d.TotalBytes)),
			Meaning: "Producers are refused once only log.dir.reserve.bytes are left.",
			Remedy:  "Enlarge the disk, or keep less of the largest topics.", Commands: run("chronik topic alter TOPIC -c retention.bytes=BYTES"),
		}
		switch {
		case d.Failure != "":
			finding.What, finding.Meaning = d.Path+" cannot be written: "+d.Failure, "No node can run on it."
			finding.Remedy, finding.Commands = "Mend the disk or the rights, and test it on its machine:", run("chronik doctor --dir %s", d.Path)
		case d.Full:
			finding.Meaning = "Producers are refused: only log.dir.reserve.bytes are left."
		case d.TotalBytes <= 0:
			out.unchecked("the size of "+d.Path+" is not known", "Its file system does not tell it: skip this check.")
			continue
		case d.FreeBytes >= d.TotalBytes/100*spaceLowPercent:
			continue
		case d.FreeBytes >= d.TotalBytes/100*spaceGonePercent:
			finding.Status = Warning
		}
		out.add(finding)
	}
}
