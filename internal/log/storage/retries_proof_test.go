package storage

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// attempt is a batch of two records with the sequence numbers 0 and 1. Its fields say how it differs from the original.
type attempt struct{ times, values, headers, keys, tombstone bool }

func (a attempt) build(transactional bool) []byte {
	o := record.BuildOptions{Producer: &record.Producer{ID: 1}, Transactional: transactional}
	if a.values {
		o.Codec = record.CodecGzip
	}
	b := record.NewBuilder(o)
	for i, key := range []string{"a", "b"} {
		time, value, header := testNow-100+model.Timestamp(i), []byte("value"), record.Header{Key: "nonce", Value: []byte("1")}
		if a.times {
			time += model.Timestamp(10 * (i + 1))
		}
		if a.values {
			value = []byte("another value")
		}
		if a.headers {
			header.Value = []byte("2")
		}
		if a.keys {
			key += "2"
		}
		if a.tombstone {
			value = nil
		}
		b.Append(time, []byte(key), value, header)
	}
	return b.Build()
}

// verdict is what a log does with a batch whose sequence numbers are used.
type verdict string

const (
	acknowledged verdict = "acknowledged"
	storedAnew   verdict = "stored"
	outOfOrder   verdict = "refused"
)

func (b *fixture) expectVerdict(a attempt, transactional bool, how Append, want verdict) {
	b.t.Helper()
	how.Now, how.SkipVerification = testNow, true
	end := b.log.EndOffset()
	appended, err := b.log.Append(a.build(transactional), how)
	var got verdict
	switch grown := b.log.EndOffset() - end; {
	case errors.Is(err, producers.ErrOutOfOrderSequence) && grown == 0:
		got = outOfOrder
	case err == nil && appended.BaseOffset == 0 && grown == 0:
		got = acknowledged
	case err == nil && appended.BaseOffset == end && grown == 2:
		got = storedAnew
	}
	if got != want {
		b.t.Fatalf("%+v with numbering %d is %s (%+v, %v), want %s", a, how.Numbering, got, appended, err, want)
	}
}

// overwrite writes keys again, and compacts the log.
func (b *fixture) overwrite(keys ...string) {
	for _, key := range keys {
		b.mustAppend(keyed(nil, false, key, "newer"), Append{Now: testNow})
	}
	for range 20 { // the active segment is not compacted
		b.mustAppend(keyed(nil, false, "filler", "newer"), Append{Now: testNow})
	}
	b.clean(testNow.Time(), 1<<20)
}

func TestWhatProvesARecentRetry(t *testing.T) {
	for name, fate := range map[string]struct {
		overwritten []string // each in a pass of its own, by comma
		left        int32
	}{
		"whole":               {nil, 2},
		"partly compacted":    {[]string{"a"}, 1},
		"compacted":           {[]string{"a,b"}, 0},
		"compacted in stages": {[]string{"b", "a"}, 0},
	} {
		for _, appendTime := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", LogAppendTime ", appendTime), func(t *testing.T) {
				c := compacted()
				c.LogAppendTime = appendTime
				b := newFixture(t, vfs.NewMem(), c)
				b.mustAppend(attempt{}.build(false), Append{Now: testNow})
				for _, keys := range fate.overwritten {
					b.overwrite(strings.Split(keys, ",")...)
				}
				b.sync()
				b = b.reopen(false)
				read, err := b.log.Read(Read{To: 2, MaxBytes: 1, MinOneBatch: true})
				b.must(err)
				if first := record.Batch(read.Batches); first.Count() != fate.left || first.MaxTimestamp() > testNow ||
					appendTime && first.MaxTimestamp() != testNow {
					t.Fatalf("%d records are left, with the time %d", first.Count(), first.MaxTimestamp())
				}
				b.expectRecentVerdicts(false, storedAnew)
			})
		}
	}
	t.Run("in a transaction", func(t *testing.T) {
		b := newFixture(t, vfs.NewMem(), txnConfig())
		b.mustAppend(attempt{}.build(true), Append{Now: testNow, SkipVerification: true})
		b.expectRecentVerdicts(true, outOfOrder)
	})
}

func (b *fixture) expectRecentVerdicts(transactional bool, otherwise verdict) {
	b.t.Helper()
	f := func(a attempt, rarely, often verdict) {
		b.t.Helper()
		b.expectVerdict(a, transactional, Append{}, rarely)
		b.expectVerdict(a, transactional, Append{Numbering: producers.NumbersOftenReused}, often)
		b.expectVerdict(a, transactional, Append{Numbering: producers.NumbersNeverReused}, acknowledged)
	}
	f(attempt{}, acknowledged, acknowledged)
	f(attempt{times: true}, acknowledged, acknowledged)
	f(attempt{values: true}, acknowledged, otherwise)
	f(attempt{values: true, headers: true}, acknowledged, otherwise)
	f(attempt{values: true, times: true}, otherwise, otherwise)
	f(attempt{headers: true, times: true}, otherwise, otherwise)
	f(attempt{keys: true}, otherwise, otherwise)
	f(attempt{tombstone: true}, otherwise, otherwise)
}

// Kafka refuses the first, and may acknowledge the second for another client's batch. So new records must never pass for either.
func TestWhatProvesAnOldRetryOrOneOfAnAmbiguousProducer(t *testing.T) {
	for name, how := range map[string]Append{"old": {}, "ambiguous": {AmbiguousBelow: 2}} {
		t.Run(name, func(t *testing.T) {
			b := newFixture(t, vfs.NewMem(), compacted())
			b.mustAppend(attempt{}.build(false), Append{Now: testNow})
			if how.AmbiguousBelow == 0 {
				for i := range model.Sequence(windowBatches) {
					b.mustAppend(sentAt(2+i, testNow, "later"), Append{Now: testNow})
				}
			}
			b.expectVerdict(attempt{}, false, how, acknowledged)
			b.expectVerdict(attempt{times: true}, false, how, outOfOrder)
			b.expectVerdict(attempt{values: true}, false, how, outOfOrder)
			how.Numbering = producers.NumbersNeverReused
			b.expectVerdict(attempt{values: true}, false, how, acknowledged)
			b.expectVerdict(attempt{values: true, times: true}, false, how, outOfOrder)
			b.expectVerdict(attempt{keys: true}, false, how, outOfOrder)
		})
	}
}

// Kafka and earlier releases empty a batch without a digest. Retention leaves as little.
func TestARetryWithNothingLeftToCompareIsAcknowledged(t *testing.T) {
	c := compacted()
	b := newFixture(t, vfs.NewMem(), c)
	b.mirror(0, ofSource(0, record.Batch(attempt{}.build(false)).WithoutRecords()))
	b.expectVerdict(attempt{values: true}, false, Append{}, acknowledged)
	b.expectVerdict(attempt{times: true}, false, Append{}, storedAnew)
	b.expectVerdict(attempt{values: true}, false, Append{Numbering: producers.NumbersOftenReused}, storedAnew)
}
