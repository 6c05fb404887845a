package partition

import (
	"errors"
	"fmt"
	"io/fs"
	"math/bits"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// A replica that has a normal epoch has had a log on this node, and may have acknowledged records. So a directory that is missing
// is a loss, not a new partition (ADR 39).

// checkPresent notes a loss if a partition that is not open should have a log here, and has none. It mends a partition.metadata that
// is damaged.
func (s *Set) checkPresent(to *placement) {
	if _, known := s.losses.of(to.name); known || s.normalEpochs.of(to.id()) == model.NoLeaderEpoch {
		return
	}
	for _, d := range s.locationsOf(to.name) {
		if s.holds(d, to) {
			return
		}
	}
	if to.next.Trusts(s.node) && !s.options.DiskLost {
		s.noteLoss(to.name, loss{kind: incomplete, topic: to.topic, cause: fmt.Errorf("the directory %s is missing, or has no log", to.name)})
	}
}

// holds reports whether the directory with a partition's name has that partition's log. This node has made such a directory, so one
// with segments is taken for it unless it clearly names another topic.
func (s *Set) holds(d *directory, to *placement) bool {
	topic, err := storage.ReadTopicID(s.options.FS, d.dir(to.name))
	switch {
	case err == nil && topic == to.topic:
		return true
	case err != nil && !isDamage(err) && !errors.Is(err, fs.ErrNotExist):
		return true // opening the log reports the error
	case err == nil && !nearlyEqual(topic, to.topic), !d.Disk.HasSegments(to.name):
		return false
	}
	s.logger.Warn("A partition's partition.metadata is missing or damaged, and is written again", "partition", to.name, "error", err)
	return storage.WriteTopicID(s.options.FS, d.dir(to.name), to.topic) == nil
}

// nearlyEqual reports whether two topic ids differ so little that one is a damaged copy of the other. Random ids differ in
// about 61 bits, and in 16 or fewer once in 10^17 times.
func nearlyEqual(a, b model.TopicID) bool {
	const differentBitsMax = 16
	different := 0
	for i := range a {
		different += bits.OnesCount8(a[i] ^ b[i])
	}
	return different <= differentBitsMax
}

// heldPartitions returns the partitions that have a directory.
func (s *Set) heldPartitions() map[partitionID]bool {
	held := make(map[partitionID]bool)
	s.mu.RLock()
	defer s.mu.RUnlock()
	for name, at := range s.locations {
		for _, d := range at {
			if topic, err := storage.ReadTopicID(s.options.FS, d.dir(name)); err == nil {
				held[partitionID{topic, name.Partition}] = true
			}
		}
	}
	return held
}

// errEndsEarly reports a log that lacks records which this node knew to be committed.
var errEndsEarly = errors.New("the log ends too early")

// checkEnd returns errEndsEarly if an election would rely on a log that lacks committed records. A mirror's cut may have removed them.
// The only replica is left to storage.Open, since flush.ms and flush.messages allow it to lose its end.
func (s *Set) checkEnd(to *placement, end, committed model.Offset) error {
	cut := to.view.Cut.Epoch > max(s.normalEpochs.of(to.id()), 0)
	if end >= committed || cut || !to.next.Trusts(s.node) || to.next.ReplicaCount() == 1 {
		return nil
	}
	return fmt.Errorf("%w: at offset %d, and it had committed records up to %d", errEndsEarly, end, committed)
}
