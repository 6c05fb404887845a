package deadletter

import (
	"cmp"
	"errors"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
	"github.com/chronik/chronik/internal/settings"
)

// batchBytesMax bounds a batch of several letters, however large ones the topic takes.
const batchBytesMax = 1 << 20

// destination is a topic that takes letters.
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

// pack sends all letters that the topic takes. ErrRefused says that it has left some out.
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

// recordFor leaves a copy out that the topic would not take. The headers still lead to the record.
func (p *packer) recordFor(l *Letter, offset model.Offset) (r record.Record, err error) {
	if p.originals != nil {
		if r, err = p.originals.find(l.Source, offset); err != nil {
			return r, err
		}
	}
	if r.Headers = l.headers(offset, r.Headers); record.HeaderSize+sizeOf(r) > p.bytesMax() {
		r = record.Record{Headers: l.headers(offset, nil)}
	}
	if r.Key == nil && p.values.Compact {
		return r, refusef("topic %s is compacted, and a letter has no key: set its cleanup.policy=delete", p.topic.Name)
	}
	return r, nil
}

func (p *packer) flush() error {
	if p.batch == nil {
		return nil
	}
	batch := p.batch.Build()
	p.batch = nil
	return p.send(p.to, batch)
}
