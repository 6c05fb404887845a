package coordinator

import (
	"context"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// loadReportInterval is how often a slow load logs its progress.
const loadReportInterval = 2 * time.Second

// loadBytes is how much of the log a load reads at a time: enough for sequential disk speed, and little memory for
// fifty shards that load at once.
const loadBytes = 256 << 10

// load reads the whole log into a new machine, and makes the shard active.
func (s *shard[M]) load() (err error) {
	began := time.Now()
	log, err := s.open()
	if err != nil {
		return fmt.Errorf("open partition %d: %w", s.partition, err)
	}
	l := loader[M]{shard: s, machine: s.newMachine(), ledger: s.newLedger()}
	if m, ok := any(l.machine).(Reserving); ok {
		m.UseLedger(l.ledger)
	}
	defer func() {
		if err != nil {
			l.ledger.release()
		}
	}()
	start, end := log.Bounds()
	reported, buffer := began, make([]byte, loadBytes) // the buffer is not the log's, which lives as long as the leadership
	for at := start; at < end; {
		if s.resigned() {
			return ErrNotLeader
		}
		batches, err := log.Read(at, buffer)
		if err != nil {
			return fmt.Errorf("read partition %d at %d: %w", s.partition, at, err)
		}
		next, err := l.replay(batches)
		if err != nil {
			return fmt.Errorf("load partition %d at %d: %w", s.partition, at, err)
		}
		if next <= at {
			return fmt.Errorf("load partition %d at %d: the log ends before %d", s.partition, at, end)
		}
		at = next
		if time.Since(reported) >= loadReportInterval {
			reported = time.Now()
			s.logger.Info("coordinator loading", "partition", s.partition, "offset", at, "end", end)
		}
	}
	s.logger.Debug("coordinator loaded", "partition", s.partition, "epoch", s.epoch, "records", l.records, "took", time.Since(began))

	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.machine, s.mu.ledger, s.mu.log, s.mu.written = l.machine, l.ledger, log, end
	s.mu.armed = time.Time{}
	s.mu.life, s.mu.endLife = context.WithCancel(s.elected)
	s.mu.effects = &effectQueue{life: s.mu.life, log: log, perform: s.perform, logger: s.logger.With("partition", s.partition)}
	s.becomeLocked(Active)
	now := time.Now()
	s.applyLocked(l.machine.Loaded(now), Always, now)
	return nil
}

// loader replays batches into a machine that nobody else sees yet.
type loader[M Machine] struct {
	shard   *shard[M]
	machine M
	ledger  *Ledger
	records int
}

func (l *loader[M]) replay(batches []byte) (next model.Offset, err error) {
	for rest := batches; len(rest) > 0; {
		var b record.Batch
		if b, rest, err = record.Split(rest); err != nil {
			return next, err
		}
		if err := l.replayBatch(b); err != nil {
			return next, err
		}
		next = b.NextOffset()
	}
	return next, nil
}

func (l *loader[M]) replayBatch(b record.Batch) error {
	reader, err := b.Records(l.shard.limits)
	if err != nil {
		return err
	}
	defer reader.Close()
	for {
		r, ok, err := reader.Next()
		if err != nil || !ok {
			return err
		}
		l.records++
		if err := l.apply(b, r); err != nil {
			// One bad record must not make the hundreds of other keys in its partition unavailable.
			l.shard.logger.Error("coordinator skipped a record that it cannot read",
				"partition", l.shard.partition, "offset", r.Offset, "error", err)
		}
	}
}

// apply replays one record of a batch.
func (l *loader[M]) apply(b record.Batch, r record.Record) error {
	own := Record{Key: r.Key, Value: r.Value, Offset: r.Offset}
	if !b.Attributes().Control() {
		l.ledger.loaded(b, r)
	}
	if !b.Attributes().Transactional() {
		return l.machine.Replay(own)
	}
	machine, err := asTransactional(l.machine)
	if err != nil {
		return err
	}
	if !b.Attributes().Control() {
		return machine.Hold(b.ProducerID(), own)
	}
	kind, _, err := record.ParseControl(r)
	if err == nil && kind.EndsTransaction() {
		commit := kind == record.ControlCommit
		machine.End(b.ProducerID(), commit)
		l.ledger.end(b.ProducerID(), commit)
	}
	return err
}
