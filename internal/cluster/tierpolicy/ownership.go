package tierpolicy

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math"
	"strconv"
	"strings"
)

// Clusters that come from the same disks have the same id and folder, so only their histories tell them apart. A
// cluster checks the folder before it raises meta.Bucket.Generation, and writes a stamp after the commit. So a stamp
// that does not fit its metadata is another cluster's, however late a write takes effect and however old a listing is.
//
// The evidence is in the names of the objects below FOLDER/owner/, so one listing reads it all, and no object is
// overwritten. The names sort by kind, and then by descending generation.
const (
	conflictKind = "conflict" // a cluster in this generation has found another one's stamp
	fenceKind    = "fence"    // a restored cluster has taken the folder over
	stampKind    = "generation"
	probeKind    = "probe" // a node has asked the others whether they see this object

	// ReclaimGap is how many generations a cluster skips to end a conflict. A quorum recovery skips as many. Evidence
	// from before the skip no longer counts, so the cluster that has lost a conflict stops only itself.
	ReclaimGap = 100_000_000
	// namesKept is how many stamps, and how many probes, are kept.
	namesKept = 16
)

func ownerName(kind string, generation int64, detail string) string {
	return fmt.Sprintf("%s-%019d-%s", kind, math.MaxInt64-generation, detail)
}

// parseOwnerName returns an empty kind for a name that ownerName does not write.
func parseOwnerName(name string) (kind string, generation int64) {
	kind, rest, _ := strings.Cut(name, "-")
	number, detail, _ := strings.Cut(rest, "-")
	inverted, _ := strconv.ParseInt(number, 10, 64) // an invalid number fails the comparison below
	generation = math.MaxInt64 - inverted
	if name != ownerName(kind, generation, detail) {
		return "", 0
	}
	return kind, generation
}

// StampName names the stamp of a committed generation. newest is the key of that generation's newest restore point.
func StampName(generation int64, newest string) string {
	return ownerName(stampKind, generation, fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(newest))))
}

// ConflictName names the object with which a cluster in the given generation reports another cluster.
func ConflictName(generation int64) string { return ownerName(conflictKind, generation, "found") }

// FenceName names the fence of the cluster whose own folder is by.
func FenceName(by string) string { return fenceKind + "-" + by }

// ProbeName names a probe.
func ProbeName(generation int64, random string) string {
	return ownerName(probeKind, generation, random)
}

// Fences returns the folders of the clusters whose fences are among names.
func Fences(names []string) (by []string) {
	for _, name := range names {
		if folder, ok := strings.CutPrefix(name, FenceName("")); ok {
			by = append(by, folder)
		}
	}
	return by
}

// Stamped returns the least and the greatest generation of the stamps among names, or zeros.
func Stamped(names []string) (first, last int64) {
	for _, name := range names {
		if kind, at := parseOwnerName(name); kind == stampKind {
			first, last = min(cmp.Or(first, at), at), max(last, at)
		}
	}
	return first, last
}

// KeepsStamp reports whether a cluster in a generation cannot have deleted the stamp of an earlier one.
func KeepsStamp(stamped, generation int64) bool { return stamped > generation-namesKept }

// Evidence is what a folder shows of other clusters.
type Evidence struct {
	// Later is the greatest generation of a history that this cluster's metadata lacks, or 0.
	Later int64
	// Conflict is the generation of a conflict that has not been ended, or 0.
	Conflict int64
}

// Examine compares the names below FOLDER/owner/, and the generation in which the store's newest restore point was
// written, with a cluster's generation and its newest point's key. A conflict is certain only if the metadata was
// confirmed after the store was read.
func Examine(names []string, written, generation int64, newest string) (e Evidence) {
	if written > generation { // a point is written before its commit, so one of this generation may be the cluster's own
		e.Later = written
	}
	stamps := map[int64]string{generation: StampName(generation, newest)}
	_, last := Stamped(names)
	for _, name := range names {
		kind, at := parseOwnerName(name)
		switch {
		case at <= generation-ReclaimGap/2:
		case kind == conflictKind:
			e.Conflict = max(e.Conflict, at)
		case kind != stampKind:
		case at > generation, at == generation && name != stamps[at]:
			e.Later = max(e.Later, at)
		case stamps[at] != "" && stamps[at] != name: // both clusters have committed this generation at the same time
			e.Conflict = max(e.Conflict, at)
		default:
			stamps[at] = name
		}
	}
	// This cluster has stamped nothing since a quorum recovery, which began with older metadata than the folder has seen.
	if last > max(generation-ReclaimGap, 0) && last <= generation-ReclaimGap/2 {
		e.Later = max(e.Later, last)
	}
	switch {
	case e.Conflict > 0:
	case last >= generation+ReclaimGap/2: // a skip that has ended no conflict: a copy was recovered, and this cluster lives
		e.Conflict = last
	case e.Later > 0:
		e.Conflict = generation
	}
	return e
}

// Obsolete returns a function that is given the names below FOLDER/owner/ in ascending order, and reports which may be
// deleted: all stamps and probes but the newest.
func Obsolete() func(name string) bool {
	seen := make(map[string]int)
	return func(name string) bool {
		kind, _ := parseOwnerName(name)
		if kind != stampKind && kind != probeKind {
			return false
		}
		seen[kind]++
		return seen[kind] > namesKept
	}
}
