package storage

import (
	"path/filepath"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// This file exports the parsers of recovery for tools that read files without opening a log.
// Nothing here writes or locks.

// ParseSegmentName splits the name of a segment's file; ok is false for other files.
func ParseSegmentName(name string) (base model.Offset, suffix string, ok bool) {
	return parseName(name)
}

// CheckSmallFile reads a producer snapshot, an offset file or a partition.metadata as a start would.
// Damage is a *CorruptError. A file of any other name passes. So does a manifest, which a crash may tear.
func CheckSmallFile(fs vfs.FS, path string) (err error) {
	dir, name := filepath.Split(path)
	_, suffix, _ := parseName(name)
	switch {
	case name == metadataFile:
		_, err = ReadTopicID(fs, dir)
		return err
	case name == RecoveryPointFile, name == LogStartFile, name == CleanerFile, name == HighWatermarkFile:
		_, err = ReadOffsetFile(fs, dir, name)
		return err
	case name == LedgerFile:
		_, err = readLedger(fs, path)
		return err
	case name == removalFile:
		_, err = readTombstoneRemoval(fs, path)
		return err
	case name != epochsFile && suffix != snapshotSuffix:
		return nil
	}
	data, err := readFile(fs, path)
	if err != nil {
		return err
	}
	if name == epochsFile {
		_, err = parseEpochs(path, data)
	} else if _, err = producers.DecodeSnapshot(data, 0); err != nil {
		err = &CorruptError{Path: path, Offset: model.NoOffset, Reason: err.Error()}
	}
	return err
}
