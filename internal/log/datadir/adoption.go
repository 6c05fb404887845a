package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// KafkaDir is the subdirectory in which an adoption keeps Kafka's files.
const KafkaDir = ".kafka"

// Stage says whose a directory is, according to its MetaFile. Kafka refuses that file at Moving and all later stages.
type Stage string

// The stages. An adoption goes from Kafka through Moving and Building to Adopted, and is undone in the opposite order.
const (
	Unformatted Stage = "unformatted" // there is no MetaFile
	ZooKeeper   Stage = "zookeeper"   // Kafka's, in ZooKeeper mode
	Kafka       Stage = "kafka"       // Kafka's, in KRaft mode
	Moving      Stage = "moving"      // all logs are Kafka's, and some may be in KafkaDir
	Building    Stage = "building"    // Kafka's logs are in KafkaDir; those beside it are chronik's, and count for nothing
	Adopted     Stage = "adopted"     // chronik's
	Native      Stage = ""            // chronik's, and never Kafka's
)

// ErrKafkas reports a directory that a node cannot use until it has been adopted.
var ErrKafkas = errors.New("a node cannot use it yet")

// Owner is what a directory's MetaFile says.
type Owner struct {
	Stage   Stage
	Node    model.NodeID
	Cluster string // "" if it is not known
	// Directories is how many directories were adopted together with this one, including it.
	Directories int
	// LogOnly is set for one of chronik's log directories that is not the data directory.
	LogOnly bool
}

// ReadOwner reads a directory's MetaFile, which may be Kafka's.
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

// RefuseKafkas returns an error if one of the directories is Kafka's, or is being adopted. It changes nothing, and
// leaves all other faults to Open.
func RefuseKafkas(fsys vfs.FS, dirs []string) error {
	for _, dir := range dirs {
		owner, _ := ReadOwner(fsys, dir) // Open reports it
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
		return fmt.Errorf("directory %s holds Kafka's data, and %w", dir, ErrKafkas)
	case Moving, Building:
		return fmt.Errorf("the adoption of Kafka's directory %s, or its undoing, is incomplete, and %w", dir, ErrKafkas)
	default:
		return nil
	}
}

// SetStage durably replaces a directory's MetaFile by one at Moving or Building.
func SetStage(fsys vfs.FS, dir string, stage Stage, node model.NodeID, directories int) error {
	d := Directory{fs: fsys, Path: dir}
	return d.write(func(i *identity) { *i = identity{stage: stage, node: node, adopted: directories} })
}

// CompleteAdoption gives a node's log directories new identities, without a cluster id, and marks them as shut down
// cleanly. The first is the data directory. It is written last, so that a node starts on all of them or on none.
func CompleteAdoption(fsys vfs.FS, logs []string, node model.NodeID, directories int) error {
	known := make(map[model.DirectoryID]string)
	for at := len(logs) - 1; at >= 0; at-- {
		d := Directory{fs: fsys, Path: logs[at]}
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

// KeepsKafkaFiles reports whether the directory still has Kafka's files, and so frees no space of adopted records.
func (d *Directory) KeepsKafkaFiles() bool {
	if d.identity().stage != Adopted {
		return false
	}
	_, err := d.fs.Stat(filepath.Join(d.Path, KafkaDir))
	return err == nil
}
