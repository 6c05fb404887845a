package search

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/cut"
	"github.com/chronik/chronik/internal/kafka/model"
)

// offsetKeyMax is the highest key version in __consumer_offsets that denotes a committed offset.
const offsetKeyMax = 1

// readsCommits reports whether the search reads __consumer_offsets.
func (s *Searcher) readsCommits() bool { return s.Layout.Topics.Has(offsetsTopic) }

// addCommit passes a record of __consumer_offsets to the finder, if the record commits an offset of a selected group
// for a covered partition. A non-transactional commit counts only below commitEnds.
func (s *Searcher) addCommit(finder *cut.Finder, r *kgo.Record, commitEnds Offsets) error {
	if len(r.Key) < 2 || binary.BigEndian.Uint16(r.Key) > offsetKeyMax {
		return nil
	}
	in := model.TopicPartition{Topic: r.Topic, Partition: model.Partition(r.Partition)}
	key := kmsg.NewOffsetCommitKey()
	value := kmsg.OffsetCommitValue{Offset: int64(model.NoOffset)}
	err := key.ReadFrom(r.Key)
	if err == nil && r.Value != nil {
		err = value.ReadFrom(r.Value)
	}
	if err != nil {
		return fmt.Errorf("%w: read %s, offset %d: %w", ErrGroups, in, r.Offset, err)
	}
	name := model.TopicPartition{Topic: key.Topic, Partition: model.Partition(key.Partition)}
	at := model.Offset(r.Offset)
	producer := model.ProducerID(r.ProducerID)
	if !s.tracksOffsets(name) || !s.Groups(key.Group) {
		return nil
	}
	if !r.Attrs.IsTransactional() && at >= commitEnds[in] {
		return nil
	}
	if r.Attrs.IsTransactional() {
		batch := cut.Batch{Producer: producer, Epoch: model.ProducerEpoch(r.ProducerEpoch), First: at, Last: at}
		if err := finder.AddBatch(in, batch); err != nil {
			return err
		}
	}
	return finder.AddCommit(in, cut.Commit{
		At: at, Producer: producer, Key: cut.GroupPartition{Group: key.Group, TopicPartition: name},
		Value: cut.GroupOffset{Offset: model.Offset(value.Offset), Metadata: value.Metadata},
	})
}

// applyCommits applies the offset commits of the cut to g.
func (s *Searcher) applyCommits(ctx context.Context, g *Groups, commits map[cut.GroupPartition]cut.GroupOffset) error {
	if len(commits) == 0 {
		return nil
	}
	now, err := s.listGroups(ctx) // a group that was not listed before is either new or hidden from this user
	for key, o := range commits {
		_, before := slices.BinarySearch(g.names, key.Group)
		_, after := slices.BinarySearch(now.names, key.Group)
		visible := before || after
		if o.Offset >= 0 && visible && !slices.Contains(g.Refused, key.Group) {
			g.Offsets[key] = o
		} else {
			delete(g.Offsets, key)
		}
	}
	return err
}
