package storage

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/printable"
)

// AsideKind says why records have left a log without a deletion (ADR 39). Most are set aside in a directory beside the log:
//
//	<topic>-<partition>.<uuid>[-<expiry>]<suffix>
//
// The expiry is in Unix seconds. Only what has one is ever removed for its age, so the directories of earlier releases stay.
type AsideKind uint8

// The kinds, which asideRules describes.
const (
	AsideDamaged AsideKind = iota + 1
	AsideDiverged
	AsideTruncated
	AsideUnconfirmed
	AsideUnreplayed
	AsideStray
	AsideForeign
	AsideTorn
	AsideMirrored
	asideKindsEnd
)

const (
	damagedDirSuffix     = "-damaged"
	divergedDirSuffix    = "-diverged"
	strayDirSuffix       = "-stray"
	unconfirmedDirSuffix = "-unconfirmed"

	// MirroredAsideDir is the folder in the data directory where mirrors save the records that they truncate.
	MirroredAsideDir = "mirror.truncated"

	// asideKeptFor is how long the kinds that expire stay on the disk.
	asideKeptFor = 7 * 24 * time.Hour
)

// asideRule is all that depends on an AsideKind.
type asideRule struct {
	// suffix ends the name.
	suffix  string
	expires bool
	alarm   nodeinfo.AlarmKind
	// reason and remedy are those of the alarm. If readable is set, the remedy also says how to print the records.
	reason, remedy string
	readable       bool
}

func asideRules() [asideKindsEnd]asideRule {
	const produceAgain = "Produce again what is needed"
	return [...]asideRule{
		AsideDamaged: {
			suffix: damagedDirSuffix, expires: true, alarm: nodeinfo.DamagedCopyKept,
			reason: "Damaged files were set aside.",
			remedy: "Check the disk. The directory may be removed when all partitions have a leader and their replicas are in sync.",
		},
		AsideDiverged: {
			suffix: divergedDirSuffix, alarm: nodeinfo.CommittedRecordsKept,
			reason: "The leader lacks committed records, and no decision to give them up is recorded. This may be their only copy.",
			remedy: produceAgain + ", and then remove the directory.", readable: true,
		},
		AsideTruncated: {
			suffix: "-truncated", expires: true, alarm: nodeinfo.RecordsSetAside,
			reason: "An election has cut records that may have been acknowledged.",
			remedy: produceAgain + ".", readable: true,
		},
		AsideUnconfirmed: {
			suffix: unconfirmedDirSuffix, alarm: nodeinfo.RecordsSetAside,
			reason: "The replica has started over while the object store was down. Its old records are kept until the store confirms them.",
			remedy: "Bring the object store back. The node then removes the directory.",
		},
		AsideUnreplayed: {
			suffix: "-unreplayed", expires: true, alarm: nodeinfo.RecordsSetAside,
			reason: "After a crash, the journal had records of a partition whose directory was in none of the log directories. " +
				"That directory may lack them.",
			remedy:   "None is needed if the partition has other replicas. Otherwise put the directory back, and produce again what it lacks.",
			readable: true,
		},
		AsideStray: {
			suffix: strayDirSuffix, expires: true, alarm: nodeinfo.RecordsSetAside,
			reason: "The metadata no longer has this replica, as when its topic was deleted or moved while the node was down.",
			remedy: "Remove the directory to free its space now, or move it out of the log directory to keep it.", readable: true,
		},
		AsideForeign: {
			suffix: strayDirSuffix, alarm: nodeinfo.RecordsSetAside,
			reason: "No topic of this cluster has this log.",
			remedy: "Remove the directory, or move it out of the log directory to keep it.", readable: true,
		},
		AsideTorn: {
			suffix: tornSuffix, expires: true, alarm: nodeinfo.RecordsSetAside,
			reason: "After a crash, valid batches followed a torn one. " +
				"They were never acknowledged, unless files were damaged or removed.",
			remedy: "None is needed after a power loss. Otherwise check the disk.",
		},
		AsideMirrored: {
			suffix: MirroredAsideDir, alarm: nodeinfo.RecordsSetAside,
			reason: "A mirror has truncated records, and saved them here by topic id and partition. This may be their only copy.",
			remedy: "chronik log dump --records --committed reads a file. " + produceAgain + ", and then remove the directory.",
		},
	}
}

func (k AsideKind) rule() asideRule { return asideRules()[k] }

// newSuffix returns the end of the name of a directory that is set aside now.
func (k AsideKind) newSuffix() string {
	rule := k.rule()
	if !rule.expires {
		return rule.suffix
	}
	return "-" + strconv.FormatInt(time.Now().Add(asideKeptFor).Unix(), 10) + rule.suffix
}

// IsAsideName reports whether an entry of a log directory is named like something that was set aside.
func IsAsideName(name string) bool {
	rules := asideRules()
	return slices.ContainsFunc(rules[1:], func(r asideRule) bool { return strings.HasSuffix(name, r.suffix) })
}

// parseAside returns what the name of an entry of a log directory says, if that was set aside.
func parseAside(name string) (a Aside, ok bool) {
	dir, ending, hasEnding := strings.CutLast(name, ".")
	if name == MirroredAsideDir || !hasEnding {
		return Aside{Kind: AsideMirrored}, name == MirroredAsideDir
	}
	if tp, ok := ParsePartitionDir(dir); ok && dir != MetadataLogDir {
		a.Of = tp
	}
	for a.Kind = AsideDamaged; a.Kind <= AsideForeign; a.Kind++ {
		rest, ok := strings.CutSuffix(ending, a.Kind.rule().suffix)
		if a.Kind.rule().expires {
			a.Expires = parseExpiry(rest)
		}
		switch {
		case !ok, a.Kind == AsideStray && a.Expires.IsZero():
			a.Expires = time.Time{}
		case a.Kind == AsideUnconfirmed:
			a.Evicted, ok = parseEvicted(ending)
			return a, ok
		default:
			return a, true
		}
	}
	return a, false
}

// parseExpiry parses <uuid>-<expiry>, and returns zero for anything else. Earlier releases wrote only a UUID, which may end with a
// hyphen and digits too, but is shorter.
func parseExpiry(text string) time.Time {
	_, digits, _ := strings.Cut(text, "-")
	seconds, err := strconv.ParseUint(digits, 10, 63)
	if err != nil || len(text) <= len(model.UUID{}.String()) {
		return time.Time{}
	}
	return time.Unix(int64(seconds), 0)
}

// Alarm returns what health checks show of the records.
func (a Aside) Alarm() nodeinfo.Alarm {
	rule := a.Kind.rule()
	alarm := nodeinfo.Alarm{
		Kind: rule.alarm, Topic: a.Of.Topic, Partition: int32(a.Of.Partition), Path: a.Path, Reason: rule.reason, Remedy: rule.remedy,
	}
	if !a.Expires.IsZero() {
		alarm.Reason += fmt.Sprintf(" The files are kept until %s.", a.Expires.UTC().Format(time.RFC3339))
	}
	if rule.readable {
		alarm.Remedy += " Read them with: " + printable.Command("chronik log dump --records %s", a.Path)
	}
	return alarm
}
