package archive

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	version = 1

	manifestName = "manifest.json"
	checksumName = "manifest.sha256"
	recordsName  = "records"

	// manifestBytesMax has room for a million partitions.
	manifestBytesMax = 512 << 20
)

// Errors of a backup that must not be restored.
var (
	ErrUnfinished = errors.New("the backup is unfinished")
	ErrDamaged    = errors.New("the backup is damaged")
)

// Manifest describes everything in a backup except the records.
type Manifest struct {
	Version   int          `json:"version"`
	ClusterID string       `json:"cluster_id"`
	Time      time.Time    `json:"time"`
	Topics    []Topic      `json:"topics"`
	Access    *AccessFile  `json:"access,omitempty"`  // releases that do not know it restore the topics
	Schemas   *SchemasFile `json:"schemas,omitempty"` // likewise
	// GroupSettings has the settings of consumer, share and Streams groups.
	GroupSettings Resources `json:"group_settings,omitempty"`
	// Unsaved is what the cluster held, and the backup lacks. It is nil in backups before release 0.7.
	Unsaved *loss.Holdings `json:"unsaved,omitempty"`
	// OffsetsRetentionMinutes is the cluster's offsets.retention.minutes, or 0 if that is unknown.
	OffsetsRetentionMinutes int64 `json:"offsets_retention_minutes,omitempty"`
}

// Topic is a saved topic.
type Topic struct {
	Name       string            `json:"name"`
	Replicas   int16             `json:"replicas"`
	Settings   map[string]string `json:"settings"`   // those set on the topic itself
	Partitions []Partition       `json:"partitions"` // by number
	// Inherited has the cluster's defaults that decide which records the topic keeps. It is nil in backups before release 0.6.
	Inherited map[string]string `json:"inherited"`
}

// Partition has the committed records of the offsets [StartOffset, EndOffset).
type Partition struct {
	StartOffset int64 `json:"start_offset"`
	EndOffset   int64 `json:"end_offset"`
	Content
	Commits []Commit `json:"commits"`
	// Queues has the start offsets of share groups.
	Queues []Commit `json:"queues,omitempty"`
}

// Content describes a file of records.
type Content struct {
	Records         int64  `json:"records"`
	OldestTimestamp int64  `json:"oldest_timestamp"` // in milliseconds; -1: none
	Bytes           int64  `json:"bytes"`
	SHA256          string `json:"sha256"`
}

// Commit is a group's offset in a partition.
type Commit struct {
	Group    string `json:"group"`
	Offset   int64  `json:"offset"`
	Metadata []byte `json:"metadata"` // arbitrary bytes chosen by the client
}

// Dir is the directory of a backup.
type Dir string

func (d Dir) path(name string) string { return filepath.Join(string(d), name) }

// Begin creates the directory, or accepts an empty one. Only the user can read the records.
func (d Dir) Begin() error {
	if err := vfs.MkdirAllSynced(vfs.OS(), string(d)); err != nil {
		return err
	}
	entries, err := os.ReadDir(string(d))
	if err != nil {
		return err
	}
	if len(entries) > 0 {
		return fmt.Errorf("%s is not empty; a backup overwrites nothing, so name a new directory", d)
	}
	return os.Mkdir(d.path(recordsName), 0o700) // if two backups start at once, one fails here
}

// Finish writes the manifest and its checksum, which completes the backup. Every Writer must have been closed.
func (d Dir) Finish(m Manifest) error {
	m.Version = version
	text, err := json.MarshalIndent(m, "", " ")
	if err != nil {
		return err
	}
	if len(text) > manifestBytesMax {
		return errors.New("the manifest is too large; save fewer topics in one backup")
	}
	if err := vfs.OS().SyncDir(d.path(recordsName)); err != nil {
		return err
	}
	if err := vfs.WriteFileAtomically(vfs.OS(), d.path(manifestName), text); err != nil {
		return err
	}
	return vfs.WriteFileAtomically(vfs.OS(), d.path(checksumName), []byte(checksumOf(text)))
}

// checksumOf returns the content of manifest.sha256.
func checksumOf(manifest []byte) string {
	return fmt.Sprintf("%x  %s\n", sha256.Sum256(manifest), manifestName)
}

// Manifest reads and checks the manifest.
func (d Dir) Manifest() (m Manifest, err error) {
	checksum, err := vfs.ReadFile(vfs.OS(), d.path(checksumName), 1<<10)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(d.path(recordsName)); err != nil {
			return m, fmt.Errorf("there is no backup in %s", d)
		}
		return m, fmt.Errorf("%w: %s is missing", ErrUnfinished, d.path(checksumName))
	}
	if err != nil {
		return m, err
	}
	path := d.path(manifestName)
	text, err := vfs.ReadFile(vfs.OS(), path, manifestBytesMax)
	if err != nil {
		return m, unreadable(path, err)
	}
	if string(checksum) != checksumOf(text) {
		return m, damaged(path, errChecksum)
	}
	// A newer version may have other field types, so report the version before any decoding error.
	err = json.Unmarshal(text, &m)
	if m.Version > version {
		return m, fmt.Errorf("%s has version %d of the format, and this chronik reads %d; use a newer one", d, m.Version, version)
	}
	if err != nil {
		return m, damaged(path, err)
	}
	empty := len(m.Topics) == 0 && m.Access == nil
	if m.Version != version || empty {
		return m, damaged(path, errors.New("it has no version or no topics"))
	}
	return m, nil
}

var errChecksum = errors.New("its checksum is wrong")

func damaged(path string, err error) error { return fmt.Errorf("%w: %s: %w", ErrDamaged, path, err) }

// unreadable reports a missing file as damage, and returns other errors, such as a denied permission, unchanged.
func unreadable(path string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return damaged(path, fs.ErrNotExist)
	}
	return err
}
