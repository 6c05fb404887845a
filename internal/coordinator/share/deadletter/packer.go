package deadletter

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// batchBytesMax bounds a batch of several dead letters, even if the topic allows larger ones.
const batchBytesMax = 1 << 20

// destination is a dead-letter topic with its settings.
type destination struct {
	topic  *meta.Topic
	values settings.TopicValues
}

// packer puts letters into batches, in their order.
type packer struct {
	destination
	originals *originals // nil: records are not copied
	now       model.Timestamp
	send      func(model.Partition, record.Batch) error

	batch *record.Builder // nil: empty
	to    model.Partition // of batch
}

// pack sends all dead letters that the topic takes. It returns ErrRefused if it has left some out.
func (p *packer) pack(letters []Letter) (refusal error) {
	for _, l := range letters {
		for offset := l.First; offset <= l.Last; offset++ {
			if err := p.add(&l, offset); errors.Is(err, ErrRefused) {
				refusal = err
			} else if err != nil {
				return err
			}
		}
	}
	return cmp.Or(p.flush(), refusal)
}

func (p *packer) add(l *Letter, offset model.Offset) error {
	r, err := p.recordFor(l, offset)
	if err != nil {
		return err
	}
	to := l.Source.Partition % model.Partition(len(p.topic.Partitions))
	if p.batch != nil && (to != p.to || p.batch.Size()+sizeOf(r) > min(p.bytesMax(), batchBytesMax)) {
		err = p.flush()
	}
	if p.batch == nil {
		p.batch, p.to = record.NewBuilder(record.BuildOptions{}), to
	}
	p.batch.Append(p.now, r.Key, r.Value, r.Headers...)
	return err
}

func (p *packer) bytesMax() int {
	return int(min(int64(p.values.MaxMessageBytes), p.values.SegmentBytes))
}

// recordFor builds the dead letter for one offset. It leaves out a copy of the original that would be too large for
// the topic; the headers still lead to the original.
func (p *packer) recordFor(l *Letter, offset model.Offset) (r record.Record, err error) {
	if p.originals != nil {
		if r, err = p.originals.find(l.Source, offset); err != nil {
			return r, err
		}
	}
	r.Headers = l.headers(offset, r.Headers)
	if r = p.survivingCompaction(r, l, offset); record.HeaderSize+sizeOf(r) > p.bytesMax() {
		r = p.survivingCompaction(record.Record{Headers: l.headers(offset, nil)}, l, offset)
	}
	return r, nil
}

// survivingCompaction gives a dead letter without a key one of its own, if the topic is compacted. It also gets a value,
// since it would otherwise be a tombstone.
func (p *packer) survivingCompaction(r record.Record, l *Letter, offset model.Offset) record.Record {
	if p.values.Compact && r.Key == nil {
		r.Key = fmt.Appendf(nil, "%s@%d", l.Source, offset)
		if r.Value == nil {
			r.Value = []byte{}
		}
	}
	return r
}

func (p *packer) flush() error {
	if p.batch == nil {
		return nil
	}
	batch := p.batch.Build()
	p.batch = nil
	return p.send(p.to, batch)
}
