package storage

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// This file serves "chronik log repair", which rewrites the segments of a closed log.

// Evidence is what the files other than the segments say about a closed log.
type Evidence struct {
	Expected
	// Recorded is set if the log has a directory, or an offset file names it.
	Recorded bool
	// Compacted is set if offsets may be missing between batches.
	Compacted bool
	// SealedBytes has the recorded sizes of the sealed segments.
	SealedBytes map[model.Offset]int64
	// Aborts has the entries of all transaction indexes, also of those whose segment is missing.
	Aborts []segment.TxnEntry

	verified  [][2]model.Offset // ascending ranges whose transaction indexes match their checksums
	epochs    epochCache
	epochsEnd model.Offset // epochs is complete below it
}

// ListsAllAborts reports whether Aborts has exactly the transactions that were aborted by a marker in [from, to).
func (e *Evidence) ListsAllAborts(from, to model.Offset) bool {
	for _, r := range e.verified {
		if r[0] <= from {
			from = max(from, r[1])
		}
	}
	return from >= to
}

// EpochMax returns the greatest leader epoch that a batch at an offset can have, if that is known.
func (e *Evidence) EpochMax(offset model.Offset) (model.LeaderEpoch, bool) {
	if len(e.epochs) == 0 || offset >= e.epochsEnd {
		return 0, false
	}
	before, _ := e.epochs.truncateEnd(offset + 1)
	return e.epochs[max(len(before)-1, 0)].epoch, true
}

// WasTruncated reports whether the log has had a batch of a later leader epoch at an offset.
func (e *Evidence) WasTruncated(offset model.Offset, epoch model.LeaderEpoch) bool {
	recorded, known := e.epochs.at(offset)
	return known && offset < e.epochsEnd && epoch < recorded
}

// Evidence reads what is known about a closed log, whose directory may be missing. It changes nothing.
func (d *Disk) Evidence(tp model.TopicPartition) (*Evidence, error) {
	dir := filepath.Join(d.dir, tp.String())
	x, err := d.expectation(tp, dir)
	if err != nil {
		return nil, err
	}
	var found dirListing
	err = found.list(d.fs, dir)
	if err != nil && !isNotExist(err) {
		return nil, err
	}
	e := &Evidence{Recorded: err == nil, SealedBytes: make(map[model.Offset]int64), epochsEnd: x.Recovery}
	if entry := x.ledger; len(found.segments) == 0 && x.manifest == nil { // only the ledger is left
		x.Start, x.durable = max(x.Start, entry.Start), max(x.durable, entry.Recovery, entry.Synced, entry.Replayed)
		e.Recorded = e.Recorded || entry != ledgerEntry{}
	}
	if err := found.readLastBatches(d.fs, dir, x.manifest); err != nil {
		return nil, err
	}
	e.Expected = x.compare(&found)
	e.findMovedBatches(d.fs, dir, x.manifest)
	_, removed := found.sizes[removalFile]
	e.Recorded, e.Compacted = e.Recorded || e.End > 0, removed || x.Cleaned > 0
	if m := x.manifest; m != nil {
		e.epochs = m.epochs
		for i, s := range m.segments {
			e.addRecord(d.fs, dir, s, m.endOf(i))
		}
	} else if data, err := readFile(d.fs, filepath.Join(dir, epochsFile)); err == nil {
		e.epochs, _ = parseEpochs(epochsFile, data) // a damaged file says nothing
	}
	for name := range found.sizes {
		if _, suffix, _ := parseName(name); suffix == txnSuffix {
			e.addAborts(d.fs, filepath.Join(dir, name))
		}
	}
	slices.SortFunc(e.Aborts, func(a, b segment.TxnEntry) int { return cmp.Compare(a.Last, b.Last) })
	return e, nil
}

// addRecord takes what the manifest says about a segment that ends at end.
func (e *Evidence) addRecord(fs vfs.FS, dir string, s segmentRecord, end model.Offset) {
	if s.State == segmentSealed {
		e.SealedBytes[s.Base] = s.Bytes
	}
	if s.State == segmentSwapping || !s.Aborted.known() {
		return
	}
	if sum, err := (fileSum{}).extend(fs, segmentPath(dir, s.Base)+txnSuffix, s.Aborted.Bytes); err == nil && sum == s.Aborted {
		e.verified = append(e.verified, [2]model.Offset{s.Base, end})
	}
}

// addAborts takes the valid entries of a transaction index. One that cannot be read proves nothing about its offsets.
func (e *Evidence) addAborts(fs vfs.FS, path string) {
	data, err := readFile(fs, path)
	if err != nil {
		base, _, _ := parseName(filepath.Base(path))
		e.verified = slices.DeleteFunc(e.verified, func(r [2]model.Offset) bool { return r[0] == base })
	}
	for ; len(data) >= segment.TxnEntrySize; data = data[segment.TxnEntrySize:] {
		if entry, err := segment.DecodeTxnEntry(data); err == nil && !entry.IsZeroed() {
			e.Aborts = append(e.Aborts, entry)
		}
	}
}

// ReadOpenTransactions returns the transactions that a producer snapshot has as open.
func ReadOpenTransactions(fs vfs.FS, path string) ([]producers.OpenTxn, error) {
	data, err := readFile(fs, path)
	if err != nil {
		return nil, err
	}
	t, err := producers.DecodeSnapshot(data, 0)
	if err != nil {
		return nil, corruptFile(path, err.Error())
	}
	return t.OpenTransactions(nil), nil
}

// FinishCleaning completes a swap of segments that a crash has interrupted, as Open would. The log is closed.
func (d *Disk) FinishCleaning(tp model.TopicPartition) error {
	dir := filepath.Join(d.dir, tp.String())
	x, err := d.expectation(tp, dir)
	if err != nil {
		return err
	}
	var found dirListing
	if err := found.list(d.fs, dir); err != nil {
		return err
	}
	_, err = finishSwaps(d.fs, dir, found.sizes, &x)
	return err
}

// RecordStart makes a log begin at an offset. It is for a directory that has this one log, before the log is opened.
func (d *Disk) RecordStart(tp model.TopicPartition, start model.Offset) error {
	return d.WriteFile(LogStartFile, formatOffsetFile(map[model.TopicPartition]model.Offset{tp: start}))
}

// DamagedName returns a new name for a directory with damaged files of a partition.
func DamagedName(tp model.TopicPartition) string { return uniqueName(tp, damagedDirSuffix) }
