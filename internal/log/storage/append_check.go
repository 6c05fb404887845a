package storage

import (
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
)

// validate validates batches before any lock is taken, since it may have to decompress them. It returns the bytes to
// append: the given ones, unless compression.type requires recompressing them.
func (l *Log) validate(batches []byte, c *Config, a Append) ([]byte, error) {
	if len(batches) == 0 {
		return nil, fmt.Errorf("no batch: %w", ErrInvalidBatch)
	}
	rules := rulesFor(c, a)
	recompressed := false
	var out []byte
	for rest := batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err != nil {
			return nil, err
		}
		if len(b) > c.MaxMessageBytes {
			return nil, fmt.Errorf("batch of %d bytes, max.message.bytes is %d: %w", len(b), c.MaxMessageBytes, ErrMessageTooLarge)
		}
		if a.Origin == FromClient && b.BaseOffset() != 0 && len(rest) == len(batches) {
			return nil, fmt.Errorf("first batch says base offset %d, not 0: %w", b.BaseOffset(), ErrInvalidBatch)
		}
		summary, err := b.Inspect(rules)
		if err != nil {
			return nil, err
		}
		if _, _, err := b.Marker(); err != nil { // so that replay cannot fail
			return nil, err
		}
		attributes := b.Attributes()
		if !c.LogAppendTime && (summary.MaxTimestamp != b.MaxTimestamp() || attributes.LogAppendTime()) && !attributes.Control() {
			b.SetCreateTime(summary.MaxTimestamp)
		}
		stored, err := compress(b, c)
		if err != nil {
			return nil, err
		}
		if !recompressed && &stored[0] != &b[0] {
			recompressed = true
			out = append(out, batches[:len(batches)-len(rest)]...)
		}
		if recompressed {
			out = append(out, stored...)
		}
		rest = after
	}
	if !recompressed {
		out = batches
	}
	if int64(len(out)) > c.SegmentBytes {
		return nil, fmt.Errorf("%d bytes, segment.bytes is %d: %w", len(out), c.SegmentBytes, ErrRecordListTooLarge)
	}
	return out, nil
}

// logIfTooLarge logs, once a minute for all logs of the disk, that a batch is too large to decompress. Most clients drop the
// response's text, and blame max.message.bytes.
func (l *Log) logIfTooLarge(err error, now model.Timestamp) {
	if !errors.Is(err, record.ErrTooLarge) {
		return
	}
	minute := now.Time().Unix() / 60
	if before := l.disk.tooLargeLogged.Swap(minute); before != minute {
		l.logger.Warn("Refused a compressed batch", "tp", l.tp.String(), "error", err)
	}
}

// compress converts a batch to the topic's codec, if it has one. Control batches stay as they
// are.
func compress(b record.Batch, c *Config) (record.Batch, error) {
	if !c.Compression.Recompress || b.Attributes().Control() {
		return b, nil
	}
	out, err := record.Recompress(b, c.Compression.Codec, c.Compression.Level, c.limits())
	if err != nil {
		return nil, err
	}
	if len(out) > c.MaxMessageBytes {
		return nil, fmt.Errorf("batch of %d bytes after compression, max.message.bytes is %d: %w",
			len(out), c.MaxMessageBytes, ErrMessageTooLarge)
	}
	return out, nil
}

// rulesFor returns the validation rules for an append.
func rulesFor(c *Config, a Append) record.Rules {
	r := record.Rules{Limits: c.limits(), RequireHeld: c.Compact} // compaction holds each record
	if a.Origin != FromClient {
		r.ByCoordinator = true
		return r
	}
	r.RequireKeys = c.Compact
	r.AllowLogAppendTime = !c.LogAppendTime
	if c.LogAppendTime || c.TimestampBeforeMax <= 0 && c.TimestampAfterMax <= 0 {
		return r
	}
	r.CheckTimestamps = true
	r.EarliestTimestamp = addLimit(a.Now, -c.TimestampBeforeMax, a.Now-maxTimestamp) // before 1970 too
	r.LatestTimestamp = addLimit(a.Now, c.TimestampAfterMax, maxTimestamp)
	return r
}

const maxTimestamp = model.Timestamp(1<<63 - 1)

// addLimit returns t plus d, or unlimited if d means "no limit".
func addLimit(t model.Timestamp, d time.Duration, unlimited model.Timestamp) model.Timestamp {
	if d == 0 || d == never || d == -never {
		return unlimited
	}
	return t + model.Timestamp(d/time.Millisecond)
}

// originalBatch is where the original of a duplicate batch or marker is in the log.
type originalBatch struct {
	base      model.Offset // NoOffset: somewhere below end
	end       model.Offset // exclusive
	timestamp model.Timestamp
}

// checkProducers checks the batches against their producers' state. If they are a duplicate, it returns where the
// original is.
func (l *Log) checkProducers(batches []byte, a *Append) (*originalBatch, error) {
	table := l.write.producers
	b, rest, err := record.Split(batches)
	if err != nil {
		return nil, err
	}
	if a.Shared.End > 0 {
		table.forgetShared(b, a.Shared)
	}
	if len(rest) == 0 { // nearly always
		if b.ProducerID() == model.NoProducerID {
			return nil, nil
		}
		p, _ := table.get(b.ProducerID())
		return table.check(p, b, a, l.end)
	}
	// Several batches are appended all or none. So a batch's effect on the next is tried on
	// copies of the producers' state.
	trial := newProducerTable()
	for more := batches; len(more) > 0; more = rest {
		if b, rest, err = record.Split(more); err != nil {
			return nil, err
		}
		if b.ProducerID() == model.NoProducerID || b.Attributes().Control() {
			continue
		}
		p, tried := trial.get(b.ProducerID())
		if known, ok := table.get(b.ProducerID()); !tried && ok {
			clone := *known
			p = &clone
			trial.put(p)
		}
		if dup, err := table.check(p, b, a, l.end); dup != nil || err != nil {
			return dup, err
		}
		trial.addData(b, a.Now)
	}
	return nil, nil
}

// check checks a batch against its producer's state, which is nil if it is unknown.
func (t *producerTable) check(p *producer, b record.Batch, a *Append, end model.Offset) (*originalBatch, error) {
	if p != nil {
		if before, err := t.checkKnown(p, b, a, end); before != nil || err != nil {
			return before, err
		}
	} else if err := t.reserve(a.User, b.ProducerID(), a.Now); err != nil {
		return nil, err
	} else if err := t.checkUnknownProducer(b, a); err != nil {
		return nil, err
	}
	return nil, t.checkBegin(p, b, a, end)
}

// checkKnown is check for a producer whose state the log has: duplicates, sequence numbers, epoch and open
// transaction.
func (t *producerTable) checkKnown(p *producer, b record.Batch, a *Append, end model.Offset) (*originalBatch, error) {
	if b.Attributes().Control() {
		return t.checkMarker(p, b, a.Marker, end)
	}
	if a.Origin == FromClient {
		p.seen = a.Now // a producer that retries is not idle
		if p.reusesSequence(b) {
			return nil, fmt.Errorf("producer %d sent sequence %d, which it used in an earlier transaction: %w",
				p.id, b.BaseSequence(), ErrOutOfOrderSequence)
		}
		if dup, ok := p.duplicate(b); ok {
			return &originalBatch{dup.baseOffset(), dup.lastOffset + 1, dup.timestamp}, nil
		}
		if p.repeated(b) {
			return &originalBatch{model.NoOffset, p.window[0].baseOffset(), model.NoTimestamp}, nil
		}
		if err := p.check(b); err != nil {
			return nil, err
		}
	} else if err := p.checkEpoch(b); err != nil {
		return nil, err
	}
	if p.txnFirst != model.NoOffset && !b.Attributes().Transactional() {
		return nil, fmt.Errorf("producer %d: %w", p.id, ErrInvalidTransactionState)
	}
	return nil, nil
}

// replay applies a batch in the log to the producers' state, after an append and again in recovery. It returns the
// transaction that the batch has aborted, if any. now is the broker's clock.
func replay(t *producerTable, b record.Batch, now model.Timestamp) (aborted segment.TxnEntry, ok bool) {
	switch {
	case b.ProducerID() == model.NoProducerID:
		return segment.TxnEntry{}, false
	case !b.Attributes().Control():
		t.addData(b, now)
		return segment.TxnEntry{}, false
	}
	m, isMarker, err := b.Marker()
	if err != nil || !isMarker { // the append has ruled out errors; older files may hold other control records
		return segment.TxnEntry{}, false
	}
	return t.addMarker(b, m, now)
}
