package validate

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/serde"
)

// logEvery is the least time between two log lines about one topic.
const logEvery = 10 * time.Second

// Validator checks batches. It may be used concurrently.
type Validator struct {
	registry rest.Transport
	logger   *slog.Logger
	known    serde.Cache[lookup, finding]
	logged   serde.Cache[string, time.Time] // by topic
	// reportedUnchecked has the schemas whose unchecked constraints have been logged.
	reportedUnchecked serde.Cache[lookup, struct{}]
	// turns bounds the memory for large JSON payloads, however many connections send them. More than one for each
	// processor would not be faster.
	turns chan struct{}
}

// New returns a validator that asks a registry with all rights.
func New(registry rest.Transport, logger *slog.Logger) *Validator {
	return &Validator{registry: registry, logger: logger, turns: make(chan struct{}, runtime.GOMAXPROCS(0))}
}

// KeepingSchemas bounds the text that the validator's parsed schemas stand for, before its first use. It returns the validator.
func (v *Validator) KeepingSchemas(textBytes int) *Validator {
	v.known.WeightMax = textBytes
	return v
}

// Batch is a batch that a producer has sent.
type Batch struct {
	record.Batch
	Topic  string
	Values *settings.TopicValues
	// Client is the producer, for the log.
	Client slog.LogValuer
}

// Counts are the records of a batch that did not pass.
type Counts struct {
	// Invalid records were refused with their batch, or accepted if the topic only logs.
	Invalid int
	// Unchecked records were accepted by a topic that only logs, because the registry gave no answer in time.
	Unchecked int
}

// Check checks a batch by its topic's settings. It returns a *record.InvalidRecordError if the batch must be refused,
// and a retriable error if the registry gives no answer.
func (v *Validator) Check(ctx context.Context, b Batch) (Counts, error) {
	c := check{Validator: v, batch: b}
	err := c.run(ctx)
	logOnly := b.Values.Validation.LogOnly
	counts := Counts{Invalid: c.invalid}
	switch {
	case errors.Is(err, record.ErrCorrupt), errors.Is(err, record.ErrTooLarge), errors.Is(err, record.ErrUnsupportedCodec):
		// The log says what is wrong with such a batch. Should it find nothing, the batch is refused all the same.
		if _, inspected := b.Inspect(record.Rules{Limits: LimitsOf(b.Values)}); inspected != nil {
			err = inspected
		}
		return Counts{}, err
	case (err != nil || c.invalid > 0) && b.CheckCRC() != nil: // damaged on its way: the producer sends it again
		return Counts{}, b.CheckCRC()
	case err != nil && logOnly:
		counts.Unchecked = int(b.Count()) - c.next
		logger := v.loggerFor(b)
		logger.Warn("Records were accepted without a check of their schemas", "records", counts.Unchecked, "error", err)
		return counts, nil
	case errors.Is(err, errTooSlow):
		return counts, &record.InvalidRecordError{Index: -1, Msg: err.Error()}
	case err != nil:
		// Every client retries after this code, and knows that nothing was appended.
		return counts, wire.Errorf(kerr.NotEnoughReplicas, "the topic checks schemas, and the schema registry does not answer: %s", err)
	case c.invalid == 0:
		return counts, nil
	}
	first, logger := c.reported[0], v.loggerFor(b)
	if logOnly {
		logger.Warn("Records that fail their schema check were accepted", "records", c.invalid, "first", first.Msg)
		return counts, nil
	}
	logger.Warn("A batch was refused for records that fail their schema check", "records", c.invalid, "first", first.Msg)
	return counts, &record.InvalidRecordError{Index: first.Index, Msg: first.Msg, Records: c.reported}
}

// LimitsOf returns the limits for reading a batch of a topic.
func LimitsOf(values *settings.TopicValues) record.Limits {
	return record.Limits{DecompressedBytesMax: values.MaxDecompressedBytes, HeldBytesMax: values.HeldBytesMax}
}

// loggerFor returns the logger for a line about a batch. It discards the line if the topic has had one within logEvery.
func (v *Validator) loggerFor(b Batch) *slog.Logger {
	now := time.Now()
	if last, _ := v.logged.Get(b.Topic); now.Sub(last) < logEvery {
		return slog.New(slog.DiscardHandler)
	}
	v.logged.Put(b.Topic, now, 0)
	return v.logger.With("topic", b.Topic, "client", b.Client)
}
