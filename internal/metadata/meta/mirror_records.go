package meta

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
)

// mirrors returns a modifiable copy of the set of mirrors. The mirrors in it are still shared.
func (e *editor) mirrors() *Mirrors {
	if !e.ownMirrors {
		own := &Mirrors{byName: map[string]*Mirror{}, producers: e.next.Mirrors.Producers()}
		if e.next.Mirrors != nil {
			maps.Copy(own.byName, e.next.Mirrors.byName)
		}
		e.next.Mirrors = own
		e.ownMirrors = true
	}
	return e.next.Mirrors
}

// mirror returns a modifiable copy of a mirror. Its notes are still shared.
func (e *editor) mirror(name string) (*Mirror, error) {
	was := e.next.Mirrors.ByName(name)
	if was == nil {
		return nil, fmt.Errorf("there is no mirror %q", name)
	}
	own := *was
	e.mirrors().byName[name] = &own
	return &own, nil
}

// MirrorRecord creates or updates a mirror, or deletes it if Remove is set. An update keeps the mirror's notes and
// checkpoint.
type MirrorRecord struct {
	Name     string
	Remove   bool
	Spec     model.MirrorSpec
	SourceID string
	Login    []byte
	Created  model.Timestamp
}

// Record returns the record that creates the mirror.
func (m *Mirror) Record() *MirrorRecord {
	return &MirrorRecord{Name: m.Name, Spec: m.Spec, SourceID: m.SourceID, Login: m.Login, Created: m.Created}
}

// Type implements Record.
func (*MirrorRecord) Type() RecordType { return MirrorType }

func (*MirrorRecord) since() Version { return Version4 }

func (r *MirrorRecord) encode(b []byte, _ uint64) []byte {
	spec, _ := json.Marshal(r.Spec) //nolint:errchkjson // it has only strings, numbers and bools
	b = appendText(appendBool(appendText(b, r.Name), r.Remove), string(spec))
	return binary.AppendVarint(appendText(appendText(b, r.SourceID), string(r.Login)), int64(r.Created))
}

func (r *MirrorRecord) decode(d *decoder) {
	r.Name = d.text()
	r.Remove = d.bool()
	if json.Unmarshal(d.bytes(), &r.Spec) != nil {
		d.fail()
	}
	r.SourceID = d.text()
	r.Login = d.copied()
	r.Created = model.Timestamp(d.int64())
}

func (r *MirrorRecord) apply(e *editor) error {
	all := e.mirrors().byName
	if r.Remove {
		delete(all, r.Name)
		return nil
	}
	next := &Mirror{Name: r.Name, Spec: r.Spec, SourceID: r.SourceID, Login: r.Login, Created: r.Created}
	if was := all[r.Name]; was != nil {
		next.RawNotes = was.RawNotes
		next.Checkpoint = was.Checkpoint
	}
	all[r.Name] = next
	return nil
}

// MirrorNoteRecord sets a note of a mirror. An empty Value removes it.
type MirrorNoteRecord struct{ Mirror, Key, Value string }

// Type implements Record.
func (*MirrorNoteRecord) Type() RecordType { return MirrorNoteType }

func (*MirrorNoteRecord) since() Version { return Version4 }

func (r *MirrorNoteRecord) encode(b []byte, _ uint64) []byte {
	return appendText(appendText(appendText(b, r.Mirror), r.Key), r.Value)
}

func (r *MirrorNoteRecord) decode(d *decoder) {
	r.Mirror = d.text()
	r.Key = d.text()
	r.Value = d.text()
}

func (r *MirrorNoteRecord) apply(e *editor) error {
	m, err := e.mirror(r.Mirror)
	if err != nil {
		return err
	}
	if e.ownNotes != r.Mirror || m.RawNotes == nil {
		own := make(map[string]string, len(m.RawNotes)+1)
		maps.Copy(own, m.RawNotes)
		m.RawNotes = own
		e.ownNotes = r.Mirror
	}
	if r.Value == "" {
		delete(m.RawNotes, r.Key)
	} else {
		m.RawNotes[r.Key] = r.Value
	}
	return nil
}

// MirrorCheckpointRecord replaces a mirror's checkpoint. Nil removes it.
type MirrorCheckpointRecord struct {
	Mirror     string
	Checkpoint *model.MirrorCheckpoint
}

// Type implements Record.
func (*MirrorCheckpointRecord) Type() RecordType { return MirrorCheckpointType }

func (*MirrorCheckpointRecord) since() Version { return Version4 }

func (r *MirrorCheckpointRecord) encode(b []byte, _ uint64) []byte {
	c := r.Checkpoint
	b = appendBool(appendText(b, r.Mirror), c != nil)
	if c == nil {
		return b
	}
	b = appendText(binary.AppendVarint(b, int64(c.Time)), string(c.Detail))
	b = binary.AppendUvarint(b, uint64(len(c.Topics)))
	for _, id := range c.Topics.IDs() {
		t := c.Topics[id]
		b = binary.AppendUvarint(append(b, id[:]...), uint64(len(t.Ends)))
		for p, end := range t.Ends {
			b = appendVarints(b, int64(t.Starts[p]), int64(end))
		}
	}
	return b
}

func (r *MirrorCheckpointRecord) decode(d *decoder) {
	r.Mirror = d.text()
	if !d.bool() {
		return
	}
	c := &model.MirrorCheckpoint{
		Time: model.Timestamp(d.int64()), Detail: d.copied(), Topics: map[model.TopicID]model.MirrorCheckpointTopic{},
	}
	for range d.count(len(model.TopicID{}) + 1) {
		id := d.uuid()
		t := model.MirrorCheckpointTopic{}
		for range d.count(2) {
			t.Starts = append(t.Starts, model.Offset(d.int64()))
			t.Ends = append(t.Ends, model.Offset(d.int64()))
		}
		c.Topics[id] = t
	}
	r.Checkpoint = c
}

func (r *MirrorCheckpointRecord) apply(e *editor) error {
	m, err := e.mirror(r.Mirror)
	if err == nil {
		m.Checkpoint = r.Checkpoint
	}
	return err
}

// ProducerRangeRecord sets the range of the cluster's own producer ids.
type ProducerRangeRecord struct{ ProducerRange }

// Type implements Record.
func (*ProducerRangeRecord) Type() RecordType { return ProducerRangeType }

func (*ProducerRangeRecord) since() Version { return Version4 }

func (r *ProducerRangeRecord) encode(b []byte, _ uint64) []byte {
	return appendVarints(b, int64(r.First), int64(r.Earlier))
}

func (r *ProducerRangeRecord) decode(d *decoder) {
	r.First = model.ProducerID(d.int64())
	r.Earlier = model.ProducerID(d.int64())
}

func (r *ProducerRangeRecord) apply(e *editor) error {
	e.mirrors().producers = r.ProducerRange
	return nil
}

// TopicMirrorRecord sets a topic's mirror and phase. It does not change the model.MirroredLog of any partition.
type TopicMirrorRecord struct {
	Topic    model.TopicID
	Mirror   string
	Phase    model.MirrorPhase
	SourceID model.TopicID
	Since    model.Timestamp
}

// Record returns the record that gives a topic this state.
func (m *TopicMirror) Record(topic model.TopicID) *TopicMirrorRecord {
	return &TopicMirrorRecord{Topic: topic, Mirror: m.Name, Phase: m.Phase, SourceID: m.SourceID, Since: m.Since}
}

// Type implements Record.
func (*TopicMirrorRecord) Type() RecordType { return TopicMirrorType }

func (*TopicMirrorRecord) since() Version { return Version4 }

func (r *TopicMirrorRecord) encode(b []byte, _ uint64) []byte {
	b = append(append(b, r.Topic[:]...), r.SourceID[:]...)
	return binary.AppendVarint(append(appendText(b, r.Mirror), byte(r.Phase)), int64(r.Since))
}

func (r *TopicMirrorRecord) decode(d *decoder) {
	r.Topic = d.uuid()
	r.SourceID = d.uuid()
	r.Mirror = d.text()
	r.Phase = model.MirrorPhase(d.byte())
	r.Since = model.Timestamp(d.int64())
}

func (r *TopicMirrorRecord) apply(e *editor) error {
	t, err := e.topic(r.Topic)
	if err != nil {
		return err
	}
	if r.Phase < model.MirrorFollowing || r.Phase > model.MirrorClosed {
		return fmt.Errorf("topic %q: there is no phase %d", t.Name, r.Phase)
	}
	if t.Mirror == nil {
		t.Mirror = new(TopicMirror)
	}
	t.Mirror.Name = r.Mirror
	t.Mirror.Phase = r.Phase
	t.Mirror.SourceID = r.SourceID
	t.Mirror.Since = r.Since
	return nil
}

// MirroredLogRecord replaces a partition's model.MirroredLog. It also raises the partition's leader epoch to at least
// Log.Floor and Log.Cut.Epoch, without changing the leader.
type MirroredLogRecord struct {
	Topic model.TopicID
	Index model.Partition
	Log   model.MirroredLog
}

// Type implements Record.
func (*MirroredLogRecord) Type() RecordType { return MirroredLogType }

func (*MirroredLogRecord) since() Version { return Version4 }

func (r *MirroredLogRecord) encode(b []byte, _ uint64) []byte {
	l := &r.Log
	b = appendVarints(append(b, r.Topic[:]...), int64(r.Index), int64(l.Floor), int64(l.Cut.Offset), int64(l.Cut.Epoch),
		int64(l.End))
	b = appendText(appendBool(appendText(b, l.Halt), l.SkipGap), l.Notice+erasedSuffix(l.Erased))
	b = binary.AppendUvarint(b, uint64(len(l.Epochs)))
	for _, e := range l.Epochs {
		b = appendVarints(b, int64(e.Epoch), int64(e.Start))
	}
	return b
}

func (r *MirroredLogRecord) decode(d *decoder) {
	l := &r.Log
	r.Topic = d.uuid()
	r.Index = model.Partition(d.int32())
	l.Floor = model.LeaderEpoch(d.int32())
	l.Cut = model.LogCut{Offset: model.Offset(d.int64()), Epoch: model.LeaderEpoch(d.int32())}
	l.End = model.Offset(d.int64())
	l.Halt = d.text()
	l.SkipGap = d.bool()
	l.Notice, l.Erased = cutErased(d.text())
	for range d.count(2) {
		l.Epochs = append(l.Epochs, model.EpochStart{Epoch: model.LeaderEpoch(d.int32()), Start: model.Offset(d.int64())})
	}
}

func (r *MirroredLogRecord) apply(e *editor) error {
	t, err := e.topicWith(r.Topic, r.Index)
	if err != nil {
		return err
	}
	if t.Mirror == nil {
		return fmt.Errorf("topic %q is not mirrored", t.Name)
	}
	m := t.Mirror
	log := r.Log
	if missing := int(r.Index) + 1 - len(m.logs); missing > 0 {
		m.logs = append(m.logs, make([]*model.MirroredLog, missing)...)
	}
	m.logs[r.Index] = &log
	epoch := max(log.Floor, log.Cut.Epoch)
	if t.Partitions[r.Index].LeaderEpoch >= epoch {
		return nil
	}
	return e.changePartition(r.Topic, r.Index, func(p *Partition) { p.LeaderEpoch = epoch })
}

// erasedFormat ends the stored notice of a log with model.MirroredLog.Erased. So releases without the field keep it, and show it.
const erasedFormat = "[DeleteRecords has erased the offsets below %d]"

func erasedSuffix(erased model.Offset) string {
	if erased == 0 {
		return ""
	}
	return fmt.Sprintf(erasedFormat, erased)
}

// cutErased takes the result of erasedSuffix off a stored notice.
func cutErased(stored string) (notice string, erased model.Offset) {
	_, _ = fmt.Sscanf(stored[max(strings.LastIndexByte(stored, '['), 0):], erasedFormat, &erased) // it stays 0 for any other text
	if notice, ok := strings.CutSuffix(stored, erasedSuffix(erased)); ok {
		return notice, erased
	}
	return stored, 0
}

// CopyIndexRecord sets the copy index of a mirrored topic. Unlike a note, it outlasts the mirror.
type CopyIndexRecord struct {
	Topic     model.TopicID
	CopyIndex uint64
}

// Type implements Record.
func (*CopyIndexRecord) Type() RecordType { return CopyIndexType }

func (*CopyIndexRecord) since() Version { return Version5 }

func (r *CopyIndexRecord) encode(b []byte, _ uint64) []byte {
	return binary.AppendUvarint(append(b, r.Topic[:]...), r.CopyIndex)
}

func (r *CopyIndexRecord) decode(d *decoder) { r.Topic, r.CopyIndex = d.uuid(), d.uvarint() }

func (r *CopyIndexRecord) apply(e *editor) error {
	t, err := e.topic(r.Topic)
	if err != nil {
		return err
	}
	if t.Mirror == nil {
		return fmt.Errorf("topic %q is not mirrored", t.Name)
	}
	t.Mirror.copyIndex = r.CopyIndex
	return nil
}
