package storage

import (
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
)

// clean returns what remains of a batch: the batch itself (changed is false), a rebuilt one, or nil. For an abort
// marker, ended is its entry for the new transaction index.
func (p *cleanPass) clean(b record.Batch) (kept record.Batch, ended *segment.TxnEntry, changed bool, err error) {
	if b.Attributes().Control() {
		return p.cleanMarker(b)
	}
	aborted := p.txns.data(b)
	p.done.RecordsRead += int64(b.Count())
	if b.Count() == 0 { // an earlier pass has kept it for the producer state
		if p.lastOfProducer(b) {
			return b, nil, false, nil
		}
		return nil, nil, true, nil
	}
	f := filter{pass: p, batch: b, aborted: aborted}
	if err := f.decide(); err != nil {
		return nil, nil, false, err
	}
	p.done.RecordsKept += int64(f.keeps)
	horizon := p.horizonFor(b, f.tombstones)
	switch {
	case f.keeps == 0 && p.lastOfProducer(b):
		kept, err = b.Emptied(p.config.limits())
		return kept, nil, true, err
	case f.keeps == 0:
		return nil, nil, true, nil
	case f.keeps == int(b.Count()) && horizon == 0:
		return b, nil, false, nil
	}
	kept, err = f.rebuild(horizon)
	return kept, nil, true, err
}

// cleanMarker decides whether a marker stays: while its transaction has batches, while it is the
// last of its producer, and for delete.retention.ms after both.
func (p *cleanPass) cleanMarker(b record.Batch) (kept record.Batch, ended *segment.TxnEntry, changed bool, err error) {
	unneeded, ended := p.txns.marker(b)
	if unneeded && b.Attributes().DeleteHorizon() && b.BaseTimestamp() <= p.now {
		// A producer's last marker stays intact: its epochs fence older producers and coordinators.
		if p.keepsTombstones || p.lastOfProducer(b) {
			return b, ended, false, nil
		}
		p.removedTo = b.NextOffset()
		return nil, ended, true, nil
	}
	horizon := p.horizonFor(b, unneeded)
	if horizon == 0 {
		return b, ended, false, nil
	}
	f := filter{pass: p, batch: b, all: true}
	if err := f.decide(); err != nil {
		return nil, nil, false, err
	}
	kept, err = f.rebuild(horizon)
	return kept, ended, true, err
}

// horizonFor returns the delete horizon to put into a batch's header; 0 if none is needed, or if the header already
// has one.
func (p *cleanPass) horizonFor(b record.Batch, needed bool) model.Timestamp {
	if !needed || b.Attributes().DeleteHorizon() {
		return 0
	}
	return p.now + model.Timestamp(p.config.DeleteRetention/time.Millisecond)
}

// filter decides which records of a batch stay.
type filter struct {
	pass       *cleanPass
	batch      record.Batch
	aborted    bool // keep no record
	all        bool // keep every record
	keeps      int
	tombstones bool // some of the remaining records are tombstones
}

func (f *filter) keep(r record.Record) bool {
	m := f.pass.newest
	switch {
	case f.all:
		return true
	case f.aborted:
		return false
	case r.Offset >= m.end:
		return true // not part of this pass
	case r.Key == nil:
		return false // written before the topic was compacted
	case m.superseded(r.Key, r.Offset):
		return false
	}
	b, p := f.batch, f.pass
	if r.Value != nil || p.keepsTombstones || !b.Attributes().DeleteHorizon() || p.now < b.BaseTimestamp() {
		return true
	}
	p.removedTo = b.NextOffset()
	return false
}

// decide counts the records that stay, and notes whether tombstones are among them.
func (f *filter) decide() error {
	return f.batch.EachRecord(f.pass.config.limits(), func(r record.Record) error {
		if f.keep(r) {
			f.keeps++
			f.tombstones = f.tombstones || r.Value == nil && !f.all && r.Offset < f.pass.newest.end
		}
		return nil
	})
}

// rebuild makes a batch with the remaining records. It keeps the range of offsets, and so that of
// sequence numbers.
func (f *filter) rebuild(horizon model.Timestamp) (record.Batch, error) {
	o := record.OptionsOf(f.batch)
	if horizon > 0 {
		o.DeleteHorizon = horizon
	}
	if f.pass.builder == nil {
		f.pass.builder = record.NewBuilder(o)
	} else {
		f.pass.builder.Reset(o)
	}
	err := f.batch.EachRecord(f.pass.config.limits(), func(r record.Record) error {
		if f.keep(r) {
			f.pass.builder.Copy(r)
		}
		// The batch may compress worse than before, since the producer's codec may have had a larger window. A slice
		// that grows is in memory twice.
		if held := f.pass.config.HeldBytesMax / 2; held > 0 && int64(f.pass.builder.HeldBytes()-len(f.batch)) > held {
			return fmt.Errorf("the batch at offset %d grows by more than %d MiB when it is compressed again: %w",
				f.batch.BaseOffset(), held>>20, record.ErrTooLarge)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	f.pass.builder.SetLastOffset(f.batch.LastOffset())
	return f.pass.builder.Build(), nil
}
