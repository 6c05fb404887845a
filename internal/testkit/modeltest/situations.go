package modeltest

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Situation is something that happens to a node's disk, the object store, the registry or a mirror. No operation is sure to cause one, so
// runs count them, to show that the scenarios still bring them about.
type Situation string

const (
	journalRecycled   Situation = "file recycled"
	journalWriteFails Situation = "write failed"
	journalSyncFails  Situation = "sync failed"

	replayRestores       Situation = "replay restored lost records"
	replayTwoGenerations Situation = "replay of two generations"

	// The journal that a start has found names a log to which the process before has done this.
	replayAfterTruncation   Situation = "replay after truncation"
	replayAfterCompaction   Situation = "replay after compaction"
	replayAfterDeletion     Situation = "replay after deletion"
	replayAfterSoftDeletion Situation = "replay after soft deletion"
	replayAfterRecreation   Situation = "replay after re-creation"
	replayAfterMove         Situation = "replay after a move"
	replayAfterLargeBatch   Situation = "replay after a large batch"

	singleNodeRecovers Situation = "single node's replay"
	backupRepeated     Situation = "backup repeated"
	snapshotWritten    Situation = "metadata snapshot written"
	snapshotCopied     Situation = "metadata snapshot copied"

	faultyLeaderReplaced    Situation = "faulty leader replaced"
	servedDuringFault       Situation = "served during a fault"
	workedWithoutController Situation = "worked without a controller"
	cutOffNodeNeeded        Situation = "cut-off node was needed"
	leaderAloneAcknowledged Situation = "acks=1 in planned work"

	syncDelayed       Situation = "sync delayed"
	crashWhileSpacing Situation = "crash between spaced commits"
	readFails         Situation = "read failed"
	writeFindsNoSpace Situation = "write found no space"
	diskReplaced      Situation = "disk replaced"
	diskOutdated      Situation = "disk outdated"

	readFromStore        Situation = "records read from the store"
	storeCallFails       Situation = "call to the store failed"
	storeSwept           Situation = "objects swept"
	restoreWithTail      Situation = "tail restored"
	restoreInTransaction Situation = "restore within a transaction"
	restorePastDamage    Situation = "restore past a lost object"
	storeRepaired        Situation = "store repaired"
	lossLogged           Situation = "lost records noticed"
	bucketMoved          Situation = "bucket moved"
	bucketReplaced       Situation = "bucket replaced"
	folderShared         Situation = "clone used the folder"
	outdatedClusterRuns  Situation = "outdated cluster ran"
	replicaLost          Situation = "only replica lost"

	schemasCompacted Situation = "registry's log compacted"

	mirrorHalts             Situation = "mirror halted"
	mirrorTruncates         Situation = "mirror truncated"
	mirrorMissesTombstone   Situation = "mirror missed a tombstone"
	sourceLosesRecords      Situation = "source lost records"
	commandInterrupted      Situation = "command interrupted"
	fenceLeftBehind         Situation = "fence left behind"
	failoverKeepsAll        Situation = "failover kept a whole log"
	mirrorReadsFromStore    Situation = "mirror read from its store"
	promotedAtOnce          Situation = "promoted at the first attempt"
	failoverCutsTransaction Situation = "failover cut a transaction"

	auditFindsLoss   Situation = "command lost a record"
	commandRefused   Situation = "command refused"
	partitionOffline Situation = "one partition offline"
)

// Situations lists all situations.
func Situations() []Situation {
	all := []Situation{
		journalRecycled, journalWriteFails, journalSyncFails, replayRestores, replayTwoGenerations, replayAfterTruncation,
		replayAfterCompaction, replayAfterDeletion, replayAfterSoftDeletion, replayAfterRecreation, replayAfterMove,
		readFromStore, storeCallFails, storeSwept, restoreWithTail, restoreInTransaction, schemasCompacted,
		restorePastDamage, storeRepaired, lossLogged, bucketMoved, bucketReplaced, folderShared, outdatedClusterRuns, replicaLost,
		mirrorHalts, mirrorTruncates, mirrorReadsFromStore, promotedAtOnce, failoverCutsTransaction,
		mirrorMissesTombstone, sourceLosesRecords, commandInterrupted, fenceLeftBehind, failoverKeepsAll,
		auditFindsLoss, commandRefused, partitionOffline,
		replayAfterLargeBatch, singleNodeRecovers, backupRepeated, syncDelayed, readFails, writeFindsNoSpace,
		diskReplaced, diskOutdated, snapshotWritten, snapshotCopied, faultyLeaderReplaced, servedDuringFault, leaderAloneAcknowledged,
		cutOffNodeNeeded, crashWhileSpacing, workedWithoutController,
	}
	for how := range damageNames() {
		all = append(all, fileDamaged(how))
	}
	return all
}

// fileDamaged returns the situation of a kind of damage.
func fileDamaged(how int) Situation {
	return Situation("file " + damageNames()[how])
}

// count counts a situation. Any goroutine may call it.
func (w *world) count(s Situation) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.result.Situations[s]++
}

// counted returns how often a situation has come about so far.
func (w *world) counted(s Situation) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.result.Situations[s]
}

// lossMessage is what a node logs about records that are gone with their object.
const lossMessage = "Records are lost: neither the object store nor a disk has them"

// seeLogged counts the situations that show only in a node's log.
func (w *world) seeLogged(message string) {
	switch message {
	case lossMessage:
		w.count(lossLogged)
	case "Metadata snapshot written":
		w.count(snapshotWritten)
	case "Metadata snapshot taken from the leader":
		w.count(snapshotCopied)
	}
}

// diskWatch finds situations in the disk operations of one process.
type diskWatch struct {
	world *world
	disk  *vfs.Mem

	mu      sync.Mutex
	changes map[logChange]bool
	scanned []string // the journal files whose frames were read
}

// logChange is something that was done to a log, and that makes its earlier writes unfit for a replay.
type logChange struct {
	dir       string // of the log
	situation Situation
}

// see is called before each operation.
func (d *diskWatch) see(op vfs.Op) {
	d.mu.Lock()
	defer d.mu.Unlock()
	note := func(dir string, s Situation) { d.changes[logChange{dir, s}] = true }
	switch {
	case inJournal(op.Name):
		d.seeJournalLocked(op)
	case op.Kind == vfs.OpTruncate && strings.HasSuffix(op.Name, ".log") && hasBatchAt(d.disk, op.Name, op.Size):
		note(filepath.Dir(op.Name), replayAfterTruncation)
	case op.Kind == vfs.OpMkdirAll:
		if d.changes[logChange{op.Name, replayAfterDeletion}] || d.changes[logChange{op.Name, replayAfterSoftDeletion}] {
			note(op.Name, replayAfterRecreation)
		}
	case op.Kind != vfs.OpRename:
	case strings.HasSuffix(op.NewName, ".log.swap"):
		note(filepath.Dir(op.Name), replayAfterCompaction)
		if strings.Contains(op.Name, meta.SchemasTopic) {
			d.world.count(schemasCompacted)
		}
	case strings.HasSuffix(op.NewName, "-delete"):
		note(op.Name, replayAfterDeletion)
	case strings.HasSuffix(op.NewName, "-kept"):
		note(op.Name, replayAfterSoftDeletion)
	case strings.HasSuffix(op.Name, "-future"):
		for _, dir := range logDirs(d.world.cluster["log-dirs"]) {
			note(filepath.Join(dir, filepath.Base(op.NewName)), replayAfterMove)
		}
	}
}

func (d *diskWatch) seeJournalLocked(op vfs.Op) {
	switch {
	case op.Kind == vfs.OpOpenReadWrite:
		if info, err := d.disk.Stat(op.Name); err == nil && info.Size > 0 {
			d.world.count(journalRecycled)
		}
	case op.Kind == vfs.OpRead && op.Offset > 0 && !slices.Contains(d.scanned, op.Name):
		if slices.ContainsFunc(d.scanned, func(other string) bool { return filepath.Dir(other) == filepath.Dir(op.Name) }) {
			d.world.count(replayTwoGenerations)
		}
		d.scanned = append(d.scanned, op.Name)
	}
}

// seeLargeBatch notes that a batch has bypassed the journal.
func (d *diskWatch) seeLargeBatch(p *partition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, dir := range logDirs(d.world.cluster["log-dirs"]) {
		d.changes[logChange{filepath.Join(dir, p.String()), replayAfterLargeBatch}] = true
	}
}

// seeStart counts what a start will find on the disk that the process has left.
func (d *diskWatch) seeStart(left *vfs.Mem) {
	for _, dir := range logDirs(d.world.cluster["log-dirs"]) {
		if lacksJournaledBytes(left, dir) {
			d.world.count(replayRestores)
			if len(d.world.members()) == 1 {
				d.world.count(singleNodeRecovers)
			}
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for change := range d.changes {
		if journalNames(left, change.dir) {
			d.world.count(change.situation)
		}
	}
}

// lacksJournaledBytes reports whether a directory's journal has something that the segments lack. The node reports damage.
func lacksJournaledBytes(fs vfs.FS, dir string) (lacks bool) {
	contents, err := journal.Read(fs, dir)
	if err != nil {
		return false
	}
	err = contents.Writes(func(w journal.Write) error {
		segments, _ := fs.ReadDir(filepath.Join(dir, w.Log)) // none if the log is deleted
		for _, s := range segments {
			if base, suffix, ok := storage.ParseSegmentName(s.Name); ok && suffix == ".log" && base == w.Segment {
				lacks = lacks || !bytes.Equal(readAt(fs, filepath.Join(dir, w.Log, s.Name), w.Position, len(w.Batches)), w.Batches)
			}
		}
		return nil
	})
	return lacks && err == nil
}

// journalNames reports whether the name of a log's directory is in the journal beside it.
func journalNames(fs vfs.FS, logDir string) bool {
	dir := filepath.Join(filepath.Dir(logDir), journal.Dir)
	files, _ := fs.ReadDir(dir) // there may be no journal
	return slices.ContainsFunc(files, func(f vfs.Info) bool {
		return bytes.Contains(readAt(fs, filepath.Join(dir, f.Name), 0, int(f.Size)), []byte(filepath.Base(logDir)))
	})
}

// hasBatchAt reports whether a segment has more than zeros at a position.
func hasBatchAt(fs vfs.FS, path string, position int64) bool {
	return slices.ContainsFunc(readAt(fs, path, position, record.HeaderSize), func(b byte) bool { return b != 0 })
}

// readAt returns as much of a part of a file as is there.
func readAt(fs vfs.FS, path string, position int64, length int) []byte {
	f, err := fs.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close() //nolint:errcheck // it was only read
	b := make([]byte, length)
	n, _ := f.ReadAt(b, position) // the file may end before
	return b[:n]
}
