package undo

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/quota"
)

const (
	// Retention is how long a change is kept.
	Retention = 7 * 24 * time.Hour
	// changesMax bounds a group's changes, not counting those for deleted topics. A consumer with manual assignment
	// adds a few for each connection, so there is room for a job with a hundred such consumers.
	changesMax = 500
	// bytesMax bounds a Store. That is some 50,000 offsets.
	bytesMax = 8 << 20
	// offsetBytes and changeBytes estimate the memory of an Offset and a Change, without their strings.
	offsetBytes = 128
	changeBytes = 1024
	// joinWithin is the period in which further requests of a connection count as the same change. Tools send one
	// request per topic, and an undo may need both a commit and a deletion.
	joinWithin = 2 * time.Second
	// clientBytesMax bounds a client's id, which each record repeats.
	clientBytesMax = 100
)

// Reason is what has happened to offsets. The numbers are stored in the records.
type Reason int8

// The reasons.
const (
	Set Reason = iota
	Deleted
	GroupDeleted
	TopicDeleted
	reasonsEnd
)

func (r Reason) String() string {
	return [...]string{"offsets_set", "offsets_deleted", "group_deleted", "topic_deleted"}[r]
}

// Author is the client that changes offsets.
type Author struct {
	ClientID string
	// Connection is this node's number for the client's connection, or 0. It is not stored.
	Connection int64
}

// PartitionID identifies a partition. The topic id tells it from that of a later topic with the same name.
type PartitionID struct {
	Topic     model.TopicID
	Partition model.Partition
}

// Offset is a group's committed offset for one partition, or model.NoOffset if it had none.
type Offset struct {
	Topic       string
	Offset      model.Offset
	LeaderEpoch model.LeaderEpoch
	Metadata    string
}

// Change is one reset or deletion of a group's offsets, with the offsets from before it.
type Change struct {
	// Number counts a group's changes, from 1.
	Number int64
	At     time.Time
	Reason Reason
	By     Author
	// Share is set if the offsets are the start offsets of a share group.
	Share  bool
	Before map[PartitionID]Offset
}

// Partitions returns the keys of Before, sorted.
func (c *Change) Partitions() []PartitionID {
	return slices.SortedFunc(maps.Keys(c.Before), func(a, b PartitionID) int {
		return cmp.Or(bytes.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Partition, b.Partition))
	})
}

// continues reports whether c counts as part of the same change as last: both set or delete offsets, on the same
// connection, within joinWithin, and for different partitions.
func (c *Change) continues(last *Change) bool {
	if c.By.Connection == 0 || c.By != last.By || c.Share != last.Share || max(c.Reason, last.Reason) > Deleted ||
		c.At.Sub(last.At) > joinWithin {
		return false
	}
	for p := range c.Before {
		if _, again := last.Before[p]; again {
			return false
		}
	}
	return true
}

// Store has the changes of the groups in one partition of the offsets topic. The zero value is empty.
type Store struct {
	// Allowance lowers bytesMax on a node that could not hold that much for each of its partitions. It may be nil.
	Allowance *coordinator.Allowance

	// groups has each group's changes, sorted by number. Invariant: no list or change is empty.
	groups map[string][]*Change
	// bytes is the sum of sizeOf for all changes.
	bytes int
}

// Of returns a group's changes, the oldest first. They are valid until the next Replay.
func (s *Store) Of(group string) []*Change { return s.groups[group] }

// Groups returns the groups that have changes, sorted.
func (s *Store) Groups() []string { return slices.Sorted(maps.Keys(s.groups)) }

// Save numbers a change and writes it. A second step deletes the changes that exceed the limits. acls say whose the
// groups are.
func (s *Store) Save(group string, c Change, acls acl.Set) coordinator.Outcome {
	if len(c.Before) == 0 {
		return coordinator.Outcome{}
	}
	c.By.ClientID = c.By.ClientID[:min(len(c.By.ClientID), clientBytesMax)]
	c.Number = 1
	if list := s.groups[group]; len(list) > 0 {
		last := list[len(list)-1]
		c.Number = last.Number + 1
		if c.continues(last) {
			c.Number, c.At, c.Reason = last.Number, last.At, last.Reason
		}
	}
	return coordinator.Outcome{Divisible: true, Records: c.records(group), Then: func() coordinator.Outcome {
		list := s.groups[group]
		newest := list[len(list)-1]
		newest.By.Connection = c.By.Connection
		return coordinator.Outcome{Divisible: true, Records: append(s.trimGroup(group), s.trim(newest, acls)...)}
	}}
}

// trimGroup returns tombstones for a group's oldest changes beyond changesMax.
func (s *Store) trimGroup(group string) (records []coordinator.Record) {
	count := 0
	for _, c := range slices.Backward(s.groups[group]) {
		if c.Reason == TopicDeleted {
			continue
		}
		count++
		if count > changesMax {
			records = append(records, c.tombstones(group)...)
		}
	}
	return records
}

// trim returns tombstones that free an eighth of a full store, so that it seldom has to sort. The tenant that has the
// most gives way. The more a group has saved after a change, the sooner that change is dropped, so a busy group does not push
// out the tenant's others.
func (s *Store) trim(spared *Change, acls acl.Set) (records []coordinator.Record) {
	limit := min(bytesMax, s.Allowance.BytesMax())
	if s.bytes <= limit {
		return nil
	}
	type candidate struct {
		*Change
		group       string
		size, since int
	}
	var all []candidate
	for _, group := range s.Groups() {
		since := 0
		for _, c := range slices.Backward(s.groups[group]) {
			size := sizeOf(group, c)
			if c != spared {
				all = append(all, candidate{c, group, size, since})
			}
			since += size
		}
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Or(cmp.Compare(b.since, a.since), a.At.Compare(b.At)) })
	tenantOf := acls.Tenants(acl.Group, acl.Read)
	for _, c := range quota.Evict(all, s.bytes-limit/8*7, func(c candidate) (string, int) { return tenantOf(c.group), c.size }) {
		records = append(records, c.tombstones(c.group)...)
	}
	return records
}

func sizeOf(group string, c *Change) int {
	size := changeBytes
	for _, o := range c.Before {
		size += o.size(group)
	}
	return size
}

// size estimates an offset's memory. It includes the group id, which each record repeats.
func (o Offset) size(group string) int {
	return offsetBytes + len(group) + len(o.Topic) + len(o.Metadata)
}

// Expire returns the tombstones of the changes that are older than Retention.
func (s *Store) Expire(now time.Time) (records []coordinator.Record) {
	for _, group := range s.Groups() {
		for _, c := range s.groups[group] {
			if now.Sub(c.At) >= Retention {
				records = append(records, c.tombstones(group)...)
			}
		}
	}
	return records
}
