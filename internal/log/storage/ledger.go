package storage

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// ledger is what a log directory knows of its logs, in one file with a checksum. It is a witness outside the partitions'
// directories: it shows that a manifest, or a whole directory, is an old copy. And it knows how far logs are synced that are too
// small to get recovery points.
//
// It may lag behind the logs, and is never lowered: a truncation voids an entry by manifestHead.Cut.
type ledger map[model.TopicPartition]ledgerEntry

type ledgerEntry struct {
	Revision int64 // of the log's manifest; 0 if only Replayed is known
	savedPoints
	Synced model.Offset
	// Replayed is how far the journal has shown the log to be durable, and ReplayedAt when that was, as a revision.
	Replayed   model.Offset
	ReplayedAt int64
}

// revision returns the greatest revision that the entry has, or 0 for no entry.
func (e ledgerEntry) revision() int64 { return max(e.Revision, e.ReplayedAt) }

const ledgerMagic = "CLED\x00\x00\x00\x01"

func (g ledger) encode() []byte {
	b := []byte(ledgerMagic)
	for _, tp := range slices.SortedFunc(maps.Keys(g), comparePartitions) {
		name, entry := tp.String(), g[tp]
		b = appendFixed(append(append(b, name...), '\n'), &entry)
	}
	return appendChecksum(b)
}

func readLedger(fs vfs.FS, path string) (ledger, error) {
	b, err := readChecked(fs, path, ledgerMagic)
	if err != nil {
		return nil, err
	}
	g := make(ledger)
	for text := string(b); len(b) > 0; {
		name, rest, _ := strings.Cut(text[len(text)-len(b):], "\n")
		b = b[len(b)-len(rest):]
		var entry ledgerEntry
		tp, ok := ParsePartitionDir(name)
		if !ok || !cutFixed(&b, &entry) {
			return nil, corruptFile(path, "it has an invalid entry")
		}
		g[tp] = entry
	}
	return g, nil
}

// loadLedger reads the file. Without it the manifests and the other offset files count alone.
func (d *Disk) loadLedger() (ledger, error) {
	g, err := readLedger(d.fs, filepath.Join(d.dir, LedgerFile))
	switch {
	case isCorrupt(err):
		d.logger.Warn("offset file is corrupt and will be rewritten", "dir", d.dir, "file", LedgerFile, "err", err)
	case !isNotExist(err):
		return g, err
	}
	return make(ledger), nil
}

// recordReplayed puts into the ledger how far the journal has shown logs to be durable, by the names of their directories. No log is
// open. A full disk has to start without the file.
func (d *Disk) recordReplayed(ends map[string]model.Offset) error {
	if len(ends) == 0 {
		return nil
	}
	return ignoreNoSpace(d.changeLedger(func(p *offsetFiles) {
		for name, end := range ends {
			tp, _ := ParsePartitionDir(name)
			e := &p.recordLocked(tp).ledger
			e.Replayed, e.ReplayedAt = end, max(time.Now().UnixNano(), e.revision())
		}
	}))
}

// changeLedger changes the records while no log is open, and writes the ledger. An error does not fence the disk.
func (d *Disk) changeLedger(change func(*offsetFiles)) error {
	if _, err := d.record(model.TopicPartition{}); err != nil {
		return err
	}
	p := &d.points
	p.mu.Lock()
	change(p)
	data := p.ledgerLocked().encode()
	p.mu.Unlock()
	return vfs.WriteFileAtomically(d.fs, filepath.Join(d.dir, LedgerFile), data)
}

func (d *Disk) writeLedger() error {
	return d.writeOffsetFile(LedgerFile, func(p *offsetFiles) []byte { return p.ledgerLocked().encode() }, nil)
}

func (p *offsetFiles) ledgerLocked() ledger {
	g := make(ledger, len(p.records))
	for tp, r := range p.records {
		if r.ledger != (ledgerEntry{}) {
			g[tp] = r.ledger
		}
	}
	return g
}
