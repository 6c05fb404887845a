package meta

import (
	"encoding/binary"
	"fmt"
	"reflect"

	"github.com/chronik/chronik/internal/kafka/model"
)

// noRemoteLog is the remote log of a partition that was never copied. It is shared, so that RemoteOf allocates nothing.
var noRemoteLog = &model.RemoteLog{}

// RemoteOf returns a partition's remote log. It is never nil, and must not be changed.
func (t *Topic) RemoteOf(p model.Partition) *model.RemoteLog {
	if int(p) >= len(t.Remotes) || t.Remotes[p] == nil {
		return noRemoteLog
	}
	return t.Remotes[p]
}

// HasRemoteOnly reports whether a partition has records below its local start, which may exist only in the object store.
func (t *Topic) HasRemoteOnly(p model.Partition) bool { return t.RemoteOf(p).LocalStart > t.StartOf(p) }

func sameRemoteLog(a, b *model.RemoteLog) bool { return a == b || reflect.DeepEqual(a, b) }

// RemoteLogRecord replaces a partition's remote log. It does not change the partition epoch.
type RemoteLogRecord struct {
	Topic model.TopicID
	Index model.Partition
	Log   model.RemoteLog
}

// Type implements Record.
func (*RemoteLogRecord) Type() RecordType { return RemoteLogType }

func (*RemoteLogRecord) since() Version { return Version4 }

func (r *RemoteLogRecord) encode(b []byte, _ uint64) []byte {
	l := &r.Log
	b = append(b, r.Topic[:]...)
	b = appendVarints(b, int64(r.Index), l.Generation)
	b = appendText(b, l.Manifest)
	b = appendVarints(b, int64(l.Start), int64(l.End), int64(l.LocalStart), l.Bytes, l.Objects, int64(l.MaxTimestamp),
		int64(l.Oldest.End), l.Oldest.Bytes, int64(l.Oldest.MaxTimestamp), int64(l.Written))
	b = appendBool(b, l.Compacted)
	b = binary.AppendUvarint(b, uint64(len(l.Epochs)))
	for _, e := range l.Epochs {
		b = appendVarints(b, int64(e.Epoch), int64(e.Start))
	}
	return b
}

func (r *RemoteLogRecord) decode(d *decoder) {
	l := &r.Log
	r.Topic = d.uuid()
	r.Index = model.Partition(d.int32())
	l.Generation = d.int64()
	l.Manifest = d.text()
	l.Start = model.Offset(d.int64())
	l.End = model.Offset(d.int64())
	l.LocalStart = model.Offset(d.int64())
	l.Bytes = d.int64()
	l.Objects = d.int64()
	l.MaxTimestamp = model.Timestamp(d.int64())
	l.Oldest = model.RemoteObject{End: model.Offset(d.int64()), Bytes: d.int64(), MaxTimestamp: model.Timestamp(d.int64())}
	l.Written = model.Timestamp(d.int64())
	l.Compacted = d.bool()
	for range d.count(2) {
		l.Epochs = append(l.Epochs, model.EpochStart{Epoch: model.LeaderEpoch(d.int32()), Start: model.Offset(d.int64())})
	}
}

func (r *RemoteLogRecord) apply(e *editor) error {
	t, err := e.topicWith(r.Topic, r.Index)
	if err != nil {
		return err
	}
	if generation := t.RemoteOf(r.Index).Generation; r.Log.Generation <= generation {
		return fmt.Errorf("partition %d of topic %q has remote log generation %d, and the new generation %d is not higher",
			r.Index, t.Name, generation, r.Log.Generation)
	}
	return t.setRemote(r.Index, r.Log)
}

// LocalStartRecord raises the local start of a partition's remote log. It does not change the generation, so that a
// copy in progress can still be committed.
type LocalStartRecord struct {
	Topic      model.TopicID
	Index      model.Partition
	LocalStart model.Offset
}

// Type implements Record.
func (*LocalStartRecord) Type() RecordType { return LocalStartType }

func (*LocalStartRecord) since() Version { return Version4 }

func (r *LocalStartRecord) encode(b []byte, _ uint64) []byte {
	return appendVarints(append(b, r.Topic[:]...), int64(r.Index), int64(r.LocalStart))
}

func (r *LocalStartRecord) decode(d *decoder) {
	r.Topic = d.uuid()
	r.Index = model.Partition(d.int32())
	r.LocalStart = model.Offset(d.int64())
}

func (r *LocalStartRecord) apply(e *editor) error {
	t, err := e.topicWith(r.Topic, r.Index)
	if err != nil {
		return err
	}
	next := *t.RemoteOf(r.Index)
	if r.LocalStart <= next.LocalStart {
		return fmt.Errorf("partition %d of topic %q has the local start %d, and the new local start %d is not higher",
			r.Index, t.Name, next.LocalStart, r.LocalStart)
	}
	next.LocalStart = r.LocalStart
	return t.setRemote(r.Index, next)
}

// setRemote replaces a partition's remote log, unless a record would then be neither in the store nor on disk.
func (t *Topic) setRemote(p model.Partition, next model.RemoteLog) error {
	if !RemoteLogFits(&next, t.StartOf(p)) {
		return fmt.Errorf("partition %d of topic %q starts at %d: its remote log cannot have [%d, %d) with the local start %d",
			p, t.Name, t.StartOf(p), next.Start, next.End, next.LocalStart)
	}
	if missing := int(p) + 1 - len(t.Remotes); missing > 0 {
		t.Remotes = append(t.Remotes, make([]*model.RemoteLog, missing)...)
	}
	t.Remotes[p] = &next
	return nil
}

// RemoteLogFits reports whether a remote log covers all offsets from the log start offset up to its local start. For
// example, [100, 500) fits the log start 120 with the local start 300, but neither the log start 90 nor the local start
// 600.
func RemoteLogFits(r *model.RemoteLog, start model.Offset) bool {
	if !r.Exists() {
		return r.LocalStart == 0 && r.End == 0
	}
	return 0 <= r.Start && r.Start <= min(start, r.End) && 0 <= r.LocalStart && r.LocalStart <= r.End
}

func (t *Topic) yieldRemotes(yield func(Record) bool) bool {
	for n, remote := range t.Remotes {
		if remote != nil && !yield(&RemoteLogRecord{Topic: t.ID, Index: model.Partition(n), Log: *remote}) {
			return false
		}
	}
	return true
}
