package restore

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A node lists the logs that it builds in a file, so that the next attempt continues them, also after a restart.
//
// Invariant: while the restore that the file names is under way, a listed log was created by that restore. Without gaps
// it is then a prefix of what the point has. The file is written after other directories of those names were set aside,
// and before the logs are created. If it is lost, or of another restore, the logs are set aside and built again.
const (
	builtFile     = ".restore"
	builtBytesMax = 256 << 20
)

// restoreID is the same for all attempts of a restore. It is zero while none is under way.
type restoreID struct {
	Point string          `json:"point"`
	Began model.Timestamp `json:"began"`
}

func restoreIn(image *meta.Image) restoreID {
	if !image.Bucket.Restoring() {
		return restoreID{}
	}
	return restoreID{Point: image.Bucket.Restore.Point.Key, Began: image.Bucket.Restore.Began}
}

// builtLogs is the content of builtFile.
type builtLogs struct {
	Restore restoreID  `json:"restore"`
	Logs    []builtLog `json:"logs"`
}

type builtLog struct {
	Name  model.TopicPartition `json:"name"`
	Topic model.TopicID        `json:"topic"`
	// Gaps is set if the log skips offsets, or is amended. It is never continued, since the reasons may have changed.
	Gaps bool `json:"gaps,omitempty"`
}

// readBuilt returns the logs that a restore has created on this node.
func (s *Service) readBuilt(id restoreID) []builtLog {
	var built builtLogs
	data, err := vfs.ReadFile(s.FS, filepath.Join(s.Dir, builtFile), builtBytesMax)
	if err != nil || json.Unmarshal(data, &built) != nil || built.Restore != id {
		return nil
	}
	return built.Logs
}

// claimLogs prepares the disks for the wanted logs. It keeps those that an earlier attempt has begun, deletes that
// attempt's others, and sets foreign directories of the topics aside.
func (s *Service) claimLogs(id restoreID, topics map[string]bool, wanted []builtLog) error {
	continues := make(map[builtLog]bool)
	for _, l := range wanted {
		continues[l] = !l.Gaps
	}
	var unused []builtLog
	for _, l := range s.readBuilt(id) {
		delete(topics, l.Name.Topic)
		if !continues[l] {
			unused = append(unused, l)
		}
	}
	if err := s.discard(s.Relay.Image(), unused); err != nil {
		return err
	}
	if err := s.Relay.Partitions.Dirs.SetLeftoversAside(topics); err != nil {
		return err
	}
	data, _ := json.Marshal(builtLogs{Restore: id, Logs: wanted}) // cannot fail for these field types
	return vfs.WriteFileAtomically(s.FS, filepath.Join(s.Dir, builtFile), data)
}

// releaseLogs deletes the logs of a restore that an image does not assign to this node, and the file that lists them.
func (s *Service) releaseLogs(id restoreID, image *meta.Image) {
	err := s.discard(image, s.readBuilt(id))
	if removal := s.FS.Remove(filepath.Join(s.Dir, builtFile)); !errors.Is(removal, fs.ErrNotExist) {
		err = errors.Join(err, removal)
	}
	if err != nil {
		s.Logger.Warn("Deleting the unused logs of a restore failed; they may remain on disk", "error", err)
	}
}

// discard deletes built logs, except those that have become replicas on this node.
func (s *Service) discard(image *meta.Image, logs []builtLog) error {
	values, _ := settings.Layers{}.TopicValues() // the built-in defaults are valid
	var unused []partition.NewLog
	for _, l := range logs {
		t, n := image.Topics.ByID(l.Topic), l.Name.Partition
		if t == nil || uint(n) < uint(len(t.Partitions)) && !slices.Contains(t.Partitions[n].Replicas, s.Relay.Node) {
			unused = append(unused, partition.NewLog{Name: l.Name, Topic: l.Topic, Values: &values})
		}
	}
	return s.Relay.Partitions.Dirs.DiscardLogs(unused)
}
