package partition

import (
	"errors"
	"io/fs"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// setStraysAside sets logs aside whose partitions were moved to other nodes while this one was
// down. It runs once, at the start. The image has this node's new registration, so it is newer
// than everything that the node has applied before.
func (s *Set) setStraysAside(image *meta.Image) error {
	s.mu.Lock()
	locations := maps.Clone(s.locations)
	s.mu.Unlock()
	for name, at := range locations {
		topic := s.movedAway(name, image)
		if topic == nil {
			continue
		}
		for _, d := range at {
			id, err := storage.ReadTopicID(s.options.FS, d.dir(name))
			if errors.Is(err, fs.ErrNotExist) || err == nil && id != topic.ID {
				continue // there is no log, or an earlier topic's
			}
			if err == nil { // an epoch without its log would count as a loss, if a mirror brought the topic back
				err = s.normalEpochs.forget(partitionID{id, name.Partition}, s.forgetCheckpoint)
			}
			if err == nil {
				err = s.setAside(d.dir(name), "the partition was moved to other nodes")
			}
			if err != nil {
				return err
			}
			s.removeLocation(name, d)
		}
	}
	return nil
}

// movedAway returns the topic of a partition whose replicas are all on other nodes, or nil.
func (s *Set) movedAway(name model.TopicPartition, image *meta.Image) *meta.Topic {
	topic := image.Topics.ByName(name.Topic)
	if topic == nil || int(name.Partition) >= len(topic.Partitions) || slices.Contains(topic.Partitions[name.Partition].Replicas, s.node) {
		return nil
	}
	return topic
}
