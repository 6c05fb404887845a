package meta

import (
	"encoding/binary"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
)

// StartOf returns the log start offset that DeleteRecords and retention have decided on for a partition: no
// replica serves a record below it. It never decreases, and is 0 before Version4.
func (t *Topic) StartOf(p model.Partition) model.Offset {
	if int(p) >= len(t.Starts) {
		return 0
	}
	return t.Starts[p]
}

// LogStartRecord raises a partition's log start offset. The partition epoch stays, so that a proposed
// change of the ISR stays valid.
type LogStartRecord struct {
	Topic model.TopicID
	Index model.Partition
	Start model.Offset
}

// Type implements Record.
func (*LogStartRecord) Type() RecordType { return LogStartType }

func (*LogStartRecord) since() Version { return Version4 }

func (r *LogStartRecord) encode(b []byte, _ uint64) []byte {
	b = append(b, r.Topic[:]...)
	b = binary.AppendVarint(b, int64(r.Index))
	return binary.AppendVarint(b, int64(r.Start))
}

func (r *LogStartRecord) decode(d *decoder) {
	r.Topic, r.Index, r.Start = d.uuid(), model.Partition(d.int32()), model.Offset(d.int64())
}

func (r *LogStartRecord) apply(e *editor) error {
	t, err := e.topicWith(r.Topic, r.Index)
	if err != nil {
		return err
	}
	if start := t.StartOf(r.Index); r.Start <= start {
		return fmt.Errorf("partition %d of topic %q starts at %d, which %d is not above", r.Index, t.Name, start, r.Start)
	}
	if missing := int(r.Index) + 1 - len(t.Starts); missing > 0 {
		t.Starts = append(t.Starts, make([]model.Offset, missing)...)
	}
	t.Starts[r.Index] = r.Start
	return nil
}
