package undo

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Kind is the record type of a saved offset. It is far from Kafka's types; Kafka's tools skip types that they do not
// know. Each offset is a record of its own, so a change of any size can be split into batches.
//
//	key      group string │ number int64 │ topic uuid │ partition int32
//	value 0  at int64 │ reason int8 │ share int8 │ clientId string
//	         │ topic string │ offset int64 │ leaderEpoch int32 │ metadata string
const Kind = 1001

// Tombstone returns the record that deletes one offset of a change.
func (c *Change) Tombstone(group string, p PartitionID) coordinator.Record {
	return coordinator.Record{Key: codec.Writer(codec.Key(Kind, group)).Int64(c.Number).UUID(p.Topic).Int32(int32(p.Partition))}
}

func (c *Change) tombstones(group string) (list []coordinator.Record) {
	for _, p := range c.Partitions() {
		list = append(list, c.Tombstone(group, p))
	}
	return list
}

func (c *Change) records(group string) (list []coordinator.Record) {
	var share int8
	if c.Share {
		share = 1
	}
	for _, p := range c.Partitions() {
		r, o := c.Tombstone(group, p), c.Before[p]
		r.Value = codec.Value().Int64(c.At.UnixMilli()).Int8(int8(c.Reason)).Int8(share).Text(c.By.ClientID).
			Text(o.Topic).Int64(int64(o.Offset)).Int32(int32(o.LeaderEpoch)).Text(o.Metadata).End()
		list = append(list, r)
	}
	return list
}

// Replay applies a record of Kind.
func (s *Store) Replay(r coordinator.Record) error {
	defer func() { s.Allowance.Set(s.bytes) }()
	_, key := codec.ReadKey(r.Key)
	group, number, p := key.KeyText(), key.Int64(), PartitionID{Topic: key.UUID(), Partition: model.Partition(key.Int32())}
	if err := key.Err(); err != nil {
		return fmt.Errorf("key of a saved offset: %w", err)
	}
	if r.Value == nil {
		s.remove(group, number, p)
		return nil
	}
	v := codec.ReadValue(r.Value)
	c := Change{
		Number: number, At: time.UnixMilli(v.Int64()), Reason: Reason(v.Int8()), Share: v.Int8() != 0, By: Author{ClientID: v.Text()},
	}
	o := Offset{Topic: v.Text(), Offset: model.Offset(v.Int64()), LeaderEpoch: model.LeaderEpoch(v.Int32()), Metadata: v.Text()}
	if c.Reason < 0 || c.Reason >= reasonsEnd {
		v.Fail(fmt.Errorf("reason %d is not known", c.Reason))
	}
	v.End(nil)
	if v.Err() != nil {
		return fmt.Errorf("saved offset of group %q: %w", group, v.Err())
	}
	s.remove(group, number, p)
	s.add(group, &c, p, o)
	return nil
}

func (s *Store) find(group string, number int64) (int, bool) {
	return slices.BinarySearchFunc(s.groups[group], number, func(c *Change, n int64) int { return cmp.Compare(c.Number, n) })
}

func (s *Store) add(group string, c *Change, p PartitionID, o Offset) {
	if s.groups == nil {
		s.groups = make(map[string][]*Change)
	}
	i, found := s.find(group, c.Number)
	if !found {
		c.Before = make(map[PartitionID]Offset)
		s.groups[group] = slices.Insert(s.groups[group], i, c)
		s.bytes += changeBytes
	}
	s.groups[group][i].Before[p] = o
	s.bytes += o.size(group)
}

func (s *Store) remove(group string, number int64, p PartitionID) {
	i, found := s.find(group, number)
	if !found {
		return
	}
	c := s.groups[group][i]
	if o, ok := c.Before[p]; ok {
		delete(c.Before, p)
		s.bytes -= o.size(group)
	}
	if len(c.Before) > 0 {
		return
	}
	s.bytes -= changeBytes
	s.groups[group] = slices.Delete(s.groups[group], i, i+1)
	if len(s.groups[group]) == 0 {
		delete(s.groups, group)
	}
}
