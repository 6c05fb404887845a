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
func (s *Searcher) readsCommits() bool { return s.Layout.Topics.Has(OffsetsTopic) }

// commitOf decodes a record of __consumer_offsets. The event has no commit unless the record sets or deletes an offset.
func commitOf(r *kgo.Record) (e event, _ error) {
	if len(r.Key) < 2 || binary.BigEndian.Uint16(r.Key) > offsetKeyMax {
		return e, nil
	}
	key := kmsg.NewOffsetCommitKey()
	value := kmsg.OffsetCommitValue{Offset: int64(model.NoOffset)}
	err := key.ReadFrom(r.Key)
	if err == nil && r.Value != nil {
		err = value.ReadFrom(r.Value)
	}
	if err != nil {
		return e, fmt.Errorf("%w: read %s-%d, offset %d: %w", ErrGroups, r.Topic, r.Partition, r.Offset, err)
	}
	at := model.Offset(r.Offset)
	e.Batch = cut.Batch{Producer: model.ProducerID(r.ProducerID), Epoch: model.ProducerEpoch(r.ProducerEpoch), First: at, Last: at}
	if !r.Attrs.IsTransactional() {
		e.Kind = cut.NonTransactional
	}
	name := model.TopicPartition{Topic: key.Topic, Partition: model.Partition(key.Partition)}
	e.commit = &cut.Commit{
		At: at, Producer: e.Producer, Key: cut.GroupPartition{Group: key.Group, TopicPartition: name},
		Value: cut.GroupOffset{Offset: model.Offset(value.Offset), Metadata: value.Metadata},
	}
	return e, nil
}

// addCommit passes an offset commit to the finder, if it is of a selected group and for a covered partition. A
// non-transactional commit counts only below commitEnds.
func (s *Searcher) addCommit(finder *cut.Finder, in model.TopicPartition, e event, commitEnds Offsets) error {
	transactional := e.Kind != cut.NonTransactional
	selected := s.Groups != nil && s.Groups(e.commit.Key.Group)
	if !selected || !s.tracksOffsets(e.commit.Key.TopicPartition) || !transactional && e.First >= commitEnds[in] {
		return nil
	}
	if transactional {
		if err := finder.AddBatch(in, e.Batch); err != nil {
			return err
		}
	}
	return finder.AddCommit(in, *e.commit)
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
