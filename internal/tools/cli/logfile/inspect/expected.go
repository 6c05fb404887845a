package inspect

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// This file compares a node's files with what it has recorded about them.

// RepairDir is where, in a log directory, a repair has the partitions that it is working on.
const RepairDir = ".repair"

func readOnlyDisk(dir string) *storage.Disk {
	return storage.NewDisk(storage.DiskOptions{FS: vfs.OS(), Dir: dir, Logger: slog.New(slog.DiscardHandler)})
}

// lacking reports the segments that are not as the log's manifest lists them, and an end that a stopped node has lost.
// q is the state after reading all of the log's segments.
func (v *verifier) lacking(dir string, name model.TopicPartition, q *sequence) (findings []Finding) {
	x, err := v.disk.Expected(name)
	if err != nil {
		return unreadable(dir, err)
	}
	if len(x.Faulty) > 0 && !v.stopped() { // the node may be replacing them
		<-time.After(writeTime)
		if again, err := readOnlyDisk(v.dataDir).Expected(name); err != nil || !reflect.DeepEqual(again.Faulty, x.Faulty) {
			return unreadable(dir, err) // no finding if err is nil: the files have changed meanwhile
		}
	}
	for _, f := range x.Faulty {
		problem := fmt.Sprintf("the segment with offsets %d to %d is missing", f.Base, f.End-1)
		if f.FoundBytes >= 0 {
			problem = "the segment " + f.Problem()
		}
		findings = append(findings, Finding{Damage, segmentFile(dir, f.Base, logSuffix), wholeFile, problem, q.remedy})
	}
	if len(findings) == 0 && v.stopped() && !q.lost && q.next < x.End {
		problem := fmt.Sprintf("the log ends before offset %d, though the node had synced it up to %d", q.next, x.End)
		findings = append(findings, Finding{Damage, dir, wholeFile, problem, q.remedy})
	}
	return findings
}

// missingPartitions reports unfinished repairs, and the partitions that a stopped node has had records of, and has no directory for.
// The offset file of a running node may still name deleted ones.
func missingPartitions(dataDir string) (findings []Finding) {
	if dataDir == "" || !isChronikDir(dataDir) {
		return nil
	}
	unfinished, _ := vfs.OS().ReadDir(filepath.Join(dataDir, RepairDir)) // usually there is none
	for _, f := range unfinished {
		if dir := filepath.Join(dataDir, f.Name); !exists(dir) {
			findings = append(findings, Finding{Damage, dir, wholeFile, "its repair was interrupted", "Finish it with: " + repairCommand(dir)})
		}
	}
	points, _ := storage.ReadOffsetFile(vfs.OS(), dataDir, storage.RecoveryPointFile) // checkFile reports it
	stopped := exists(filepath.Join(dataDir, cleanFile))
	for name, point := range points {
		dir := filepath.Join(dataDir, name.String())
		if stopped && point > 0 && !exists(dir) && !exists(filepath.Join(dataDir, RepairDir, name.String())) {
			problem := fmt.Sprintf("the directory is missing, and had offsets up to %d", point-1)
			findings = append(findings, Finding{Damage, dir, wholeFile, problem, "Put it back if you have it. " + remedyReplica(dir)})
		}
	}
	slices.SortFunc(findings, func(a, b Finding) int { return strings.Compare(a.Path, b.Path) })
	return findings
}
