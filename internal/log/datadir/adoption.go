package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// KafkaDir is the subdirectory in which an adoption keeps Kafka's files.
const KafkaDir = ".kafka"

// Stage says whether a directory belongs to Kafka or to chronik, or how far its adoption has progressed. The stage is
// recorded in the MetaFile. From Moving on, that file has a version that Kafka rejects, so Kafka cannot start.
type Stage string

// The stages. An adoption goes from Kafka through Moving and Building to Adopted, and is undone in the opposite order.
const (
	Unformatted Stage = "unformatted" // there is no MetaFile
	ZooKeeper   Stage = "zookeeper"   // belongs to Kafka in ZooKeeper mode
	Kafka       Stage = "kafka"       // belongs to Kafka in KRaft mode
	Moving      Stage = "moving"      // Kafka's files are being moved into or out of KafkaDir; chronik has no logs
	Building    Stage = "building"    // Kafka's files are in KafkaDir; chronik's are incomplete, and may be discarded
	Adopted     Stage = "adopted"     // belongs to chronik, after an adoption
	Native      Stage = ""            // was created by chronik
)

// ErrNotAdopted reports a directory that a node cannot use until it has been adopted.
var ErrNotAdopted = errors.New("a node cannot use it yet")

// Owner says which program, node and cluster a directory belongs to, according to its MetaFile.
type Owner struct {
	Stage   Stage
	Node    model.NodeID
	Cluster string // "" if it is not known
	// Directories is how many directories were adopted together with this one, including it.
	Directories int
	// LogOnly is set for one of chronik's log directories that is not the data directory.
	LogOnly bool
}

// ReadOwner reads a directory's MetaFile, whether Kafka or chronik has written it.
func ReadOwner(fsys vfs.FS, dir string) (Owner, error) {
	path := filepath.Join(dir, MetaFile)
	text, err := readMeta(fsys, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return Owner{Stage: Unformatted}, nil
	}
	if err != nil {
		return Owner{}, fmt.Errorf("read %s: %w", path, err)
	}
	i, err := parseIdentity(text)
	if err != nil {
		return Owner{}, fmt.Errorf("%s: %w", path, err)
	}
	return Owner{Stage: i.stage, Node: i.node, Cluster: i.cluster, Directories: i.adopted, LogOnly: i.log}, nil
}

// RefuseUnadopted returns an error if one of the directories belongs to Kafka, or is only partly adopted. It changes
// nothing, and leaves all other problems for Open to report.
func RefuseUnadopted(fsys vfs.FS, dirs []string) error {
	for _, dir := range dirs {
		owner, _ := ReadOwner(fsys, dir) // Open reports the error
		if err := owner.Stage.refusal(dir); err != nil {
			return err
		}
	}
	return nil
}

// refusal says why a node cannot start on a directory at this stage, or returns nil.
func (s Stage) refusal(dir string) error {
	switch s {
	case ZooKeeper:
		return fmt.Errorf("directory %s holds the data of a Kafka that uses ZooKeeper, which cannot be adopted: "+
			"choose an empty directory, and copy the topics with `chronik mirror`", dir)
	case Kafka:
		return fmt.Errorf("directory %s holds Kafka's data, and %w", dir, ErrNotAdopted)
	case Moving, Building:
		return fmt.Errorf("the adoption of Kafka's directory %s, or its undoing, is incomplete, and %w", dir, ErrNotAdopted)
	default:
		return nil
	}
}

// SetStage durably replaces a directory's MetaFile by one that records the stage, which is Moving or Building.
func SetStage(fsys vfs.FS, dir string, stage Stage, node model.NodeID, directories int) error {
	d := Directory{fs: fsys, Path: dir}
	return d.write(func(i *identity) { *i = identity{stage: stage, node: node, adopted: directories} })
}

// CompleteAdoption takes a node's log directories to the stage Adopted. Each gets a new directory id, no cluster id
// yet, and the marker of a clean shutdown. logs[0] is the data directory. Its MetaFile is written last, so that a node
// cannot start before all directories are complete.
func CompleteAdoption(fsys vfs.FS, logs []string, node model.NodeID, directories int) error {
	known := make(map[model.DirectoryID]string)
	for at, log := range slices.Backward(logs) {
		d := Directory{fs: fsys, Path: log}
		next := identity{stage: Adopted, node: node, id: model.NewUUID(), adopted: directories, log: at > 0}
		if next.log {
			known[next.id] = d.Absolute()
		} else {
			next.logs = known
		}
		if err := d.markClean(); err != nil {
			return err
		}
		if err := d.write(func(i *identity) { *i = next }); err != nil {
			return err
		}
	}
	return nil
}

// KeepsKafkaFiles reports whether an adopted directory still contains KafkaDir. While it does, deleting adopted
// segments frees no disk space.
func (d *Directory) KeepsKafkaFiles() bool {
	if d.identity().stage != Adopted {
		return false
	}
	_, err := d.fs.Stat(filepath.Join(d.Path, KafkaDir))
	return err == nil
}
