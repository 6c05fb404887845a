package storage

import (
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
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
		if a.Origin == producers.FromClient && b.BaseOffset() != 0 && len(rest) == len(batches) {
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
	if a.Origin != producers.FromClient {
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
