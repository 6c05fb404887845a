package inspect

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/printable"
)

// Severity says how much a finding matters.
type Severity string

// The severities.
const (
	// Damage means that records or metadata are lost or corrupt in this replica.
	Damage Severity = "damage"
	// Warning means that a file is corrupt, but can be rebuilt.
	Warning Severity = "warning"
	// Note marks something that may be normal. The files alone cannot tell.
	Note Severity = "note"
)

// Finding is one thing that is wrong with a file.
type Finding struct {
	Severity Severity `json:"severity"`
	Path     string   `json:"path"`
	Position int64    `json:"position"` // in bytes; -1 for the file as a whole
	Problem  string   `json:"problem"`
	Remedy   string   `json:"remedy"`
}

// Place returns the path, and the byte position if there is one.
func (f Finding) Place() string {
	if f.Position < 0 {
		return f.Path
	}
	return fmt.Sprintf("%s, byte %d", f.Path, f.Position)
}

const wholeFile = -1

const (
	remedyForeign  = "These files are no replica of a chronik node. Leave them in place, and take the records from another copy."
	remedyMetadata = "Leave the files in place, and restart the node. If other nodes hold the quorum, it copies the metadata from them. " +
		"Otherwise it says what is left to do."
	remedyJournal = "Put it back if you have it. Otherwise the next start reports a possible loss, and replicas catch up with their leaders."
	remedyRestart = "Restart the node, which writes this file again. The records are not affected."
	remedyRebuild = "Stop the node, delete this file and start the node. The records are not affected."
	remedyTorn    = "A crash leaves such a torn write, and the next start truncates it. If the node has not crashed, check its disk."
	remedyGap     = "Compaction leaves such gaps. If the topic was never compacted, records are lost in this replica."
	remedyAccess  = "Run this as the node's user. If that is not the cause, check the disk."
)

// unreadable returns the finding for a file system error. It returns none for nil, or if the file has vanished.
func unreadable(path string, err error) []Finding {
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		err = failed.Err
	}
	return []Finding{{Warning, path, wholeFile, "it cannot be read, and is not checked: " + err.Error(), remedyAccess}}
}

// remedyReplica returns the remedy for records that the directory of a partition has lost.
func remedyReplica(dir string) string {
	switch {
	case filepath.Base(dir) == metadataDir:
		return remedyMetadata
	case !isReplica(dir):
		return remedyForeign
	}
	return "Move nothing away. If another replica is in sync, the running node copies the partition from it once it meets the damage. " +
		"Only if this is the last copy, stop the node and bring back the other records with: " + repairCommand(dir)
}

// remedyAborts returns the remedy for a wrong transaction index. A node cannot always tell that such a file was deleted.
func remedyAborts(dir string) string {
	if !isReplica(dir) {
		return remedyForeign
	}
	return "Do not delete this file. Unless a segment is damaged too, stop the node and rebuild it with: " + repairCommand(dir)
}

func repairCommand(dir string) string { return printable.Command("chronik log repair %s", dir) }

// isReplica reports whether a directory is that of a partition on a chronik node.
func isReplica(dir string) bool {
	dir, err := filepath.Abs(dir)
	_, named := storage.ParsePartitionDir(filepath.Base(dir))
	return err == nil && named && isChronikDir(filepath.Dir(dir))
}
