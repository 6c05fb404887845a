package group

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator/codec"
)

func (c *consumers) replay(kind int16, key *codec.Reader, value []byte) error {
	var name string // of a member, or a pattern
	if kind != c.keys().group && kind != c.keys().assignment {
		if name = key.KeyText(); key.Err() != nil {
			return key.Err()
		}
	}
	if value == nil {
		c.replayTombstone(kind, name)
		return nil
	}
	r := codec.ReadValue(value)
	apply := c.read(kind, name, r)
	if r.Err() == nil {
		apply()
	}
	return r.Err()
}

// replayTombstone has a member go with its profile, which is deleted in one batch with its other
// parts.
func (c *consumers) replayTombstone(kind int16, name string) {
	switch m := c.members[name]; {
	case kind == patternKey:
		delete(c.patterns, name)
	case kind == c.keys().assignment, m == nil:
	case kind == c.keys().member:
		c.forget(m)
	case kind == c.keys().target:
		m.target = nil
	default:
		c.setProgress(m, progress{})
	}
}

// read reads a value, and returns what applies it. A value that is damaged changes nothing.
func (c *consumers) read(kind int16, name string, r *codec.Reader) (apply func()) {
	switch k := c.keys(); kind {
	case k.group:
		return c.readGroup(r)
	case k.assignment:
		epoch, at := r.Int32(), int64(0)
		r.End(func(tag uint32, field *codec.Reader) {
			if tag == 0 {
				at = field.Int64()
			}
		})
		return func() { c.assignmentEpoch, c.assignedAt = epoch, time.UnixMilli(at) }
	case k.member:
		p := c.readProfile(r)
		return func() { c.setProfile(c.replayed(name), p) }
	case k.target:
		target := readHeld(r, 0).partitions()
		return func() { c.replayed(name).target = target }
	case k.current:
		p := progress{epoch: r.Int32(), previous: r.Int32(), state: memberState(r.Int8())}
		if p.assigned = readHeld(r, p.epoch); c.kind == Consumer {
			p.revoking = readHeld(r, p.epoch)
		}
		return func() { c.setProgress(c.replayed(name), p) }
	}
	m := &Match{Pattern: name, Topics: codec.ReadArray(r, (*codec.Reader).Text), Index: uint64(r.Int64())}
	slices.Sort(m.Topics)
	return func() { c.patterns[name] = m }
}

// replayed is the member that a record is about. Any of its records may be the first.
func (c *consumers) replayed(id string) *consumer {
	if c.members[id] == nil {
		c.members[id] = &consumer{id: id}
	}
	return c.members[id]
}

func (c *consumers) readGroup(r *codec.Reader) (apply func()) {
	epoch, hash, emptySince := r.Int32(), int64(0), time.Time{}
	if c.kind == Share {
		hash = r.Int64()
	}
	r.End(func(tag uint32, field *codec.Reader) {
		switch tag {
		case 0:
			hash = field.Int64()
		case emptySinceTag:
			emptySince = time.UnixMilli(field.Int64())
		}
	})
	return func() { c.recorded, c.epoch, c.hash, c.emptySince = true, epoch, hash, emptySince }
}

func (c *consumers) readProfile(r *codec.Reader) (p profile) {
	if c.kind == Consumer {
		p.instance = r.Text()
	}
	p.rack, p.client = r.Text(), Client{ID: r.Text(), Host: r.Text()}
	p.subscription = newSubscription(codec.ReadArray(r, (*codec.Reader).Text), "")
	if c.kind == Share {
		return p
	}
	p.subscription.pattern, p.rebalanceTimeout, p.assignor = r.Text(), millis(r.Int32()), r.Text()
	r.End(func(tag uint32, field *codec.Reader) {
		if tag != 0 || field.Int8() <= 0 {
			return
		}
		p.sessionTimeout = millis(field.Int32())
		p.protocols = codec.ReadArray(field, func(r *codec.Reader) protocol {
			defer r.End(nil)
			return protocol{name: r.Text(), metadata: r.Bytes()}
		})
	})
	return p
}

// readHeld takes since for partitions whose record has no epochs.
func readHeld(r *codec.Reader, since int32) (list holdings) {
	for n := r.Count(); n > 0 && r.Err() == nil; n-- {
		first, topic := len(list), r.UUID()
		list = list.with(topic, codec.ReadArray(r, (*codec.Reader).Int32), since)
		r.End(func(tag uint32, field *codec.Reader) {
			if tag == 0 && field.Count() == len(list)-first {
				for i := first; i < len(list); i++ {
					list[i].since = field.Int32()
				}
			}
		})
	}
	return list.sorted()
}
