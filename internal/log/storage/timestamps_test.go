package storage

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// timed returns a batch with one record for each timestamp, using at most the given number of distinct keys.
func timed(codec record.Codec, keys int, times ...model.Timestamp) []byte {
	bl := record.NewBuilder(record.BuildOptions{Codec: codec})
	for i, ts := range times {
		bl.Append(ts, fmt.Appendf(nil, "k%d", (i+int(ts&7))%keys), []byte("some value"))
	}
	return bl.Build()
}

// readable returns the offsets and timestamps of the records that a consumer gets.
func readable(b *fixture) []record.Record {
	b.t.Helper()
	var all []record.Record
	for from := b.log.StartOffset(); from < b.log.EndOffset(); {
		r, err := b.log.Read(Read{From: from, To: b.log.EndOffset(), MaxBytes: 1 << 20, MinOneBatch: true})
		b.must(err)
		if len(r.Batches) == 0 {
			break
		}
		for _, batch := range splitBatches(b.t, r.Batches) {
			b.must(batch.EachRecord(record.Limits{}, func(r record.Record) error {
				if r.Offset >= from {
					all = append(all, record.Record{Offset: r.Offset, Timestamp: r.Timestamp})
				}
				return nil
			}))
		}
		from = r.NextOffset
	}
	return all
}

// Goal: records are found by time, and the newest is, whatever was deleted around them, and
// also where some are dated before 1970 or not at all.
// Method: compare with a look at every record, after random appends, deletions, retention,
// compaction and restarts.
func TestRecordsAreFoundByTimeAmongThoseThatAreLeft(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := compacted()
		c.Delete = true
		b := newFixture(t, vfs.NewMem(), c)
		// Narrow ranges, so that times are the same now and then.
		spans := [][2]int64{{-3, 3}, {-100, -2}, {0, 20}, {int64(testNow), int64(testNow) + 20}}
		span := rapid.SampledFrom(spans).Draw(t, "times")
		when := rapid.Custom(func(t *rapid.T) model.Timestamp {
			return model.Timestamp(rapid.Int64Range(span[0], span[1]).Draw(t, "time"))
		})
		t.Repeat(map[string]func(*rapid.T){
			"append": func(t *rapid.T) {
				for range rapid.IntRange(1, 8).Draw(t, "batches") {
					times := rapid.SliceOfN(when, 1, 4).Draw(t, "times")
					codec := rapid.SampledFrom([]record.Codec{record.CodecNone, record.CodecGzip}).Draw(t, "codec")
					b.mustAppend(timed(codec, 3, times...), Append{Now: testNow})
				}
				b.sync()
			},
			"delete": func(t *rapid.T) {
				b.must(b.log.AdvanceStart(model.Offset(rapid.Int64Range(int64(b.log.StartOffset()),
					int64(b.log.EndOffset())).Draw(t, "start"))))
			},
			"retain":  func(*rapid.T) { _, err := b.log.Retain(testNow, b.log.EndOffset()); b.must(err) },
			"compact": func(*rapid.T) { b.clean(testNow.Time(), 0) },
			"restart": func(t *rapid.T) { b = b.reopen(rapid.Bool().Draw(t, "clean")) },
			"": func(t *rapid.T) {
				b.t = t
				start, end := b.log.StartOffset(), b.log.EndOffset()
				to := model.Offset(rapid.Int64Range(int64(start), int64(end)).Draw(t, "to"))
				b.compareTimes(readable(b), when.Draw(t, "asked"), to)
			},
		})
	})
}

func (b *fixture) compareTimes(all []record.Record, asked model.Timestamp, to model.Offset) {
	b.t.Helper()
	newest, first := record.Record{Offset: -1, Timestamp: -2}, model.NoOffset
	for _, r := range all {
		if r.Offset < to && r.Timestamp > newest.Timestamp {
			newest = r
		}
		if first == model.NoOffset && r.Timestamp >= max(asked, 0) {
			first = r.Offset
		}
	}
	found, ok, err := b.log.MaxTimestamp(to)
	b.must(err)
	if want := newest.Offset >= 0; ok != want {
		b.t.Fatalf("there is a newest record below %d of %v: %t, want %t", to, all, ok, want)
	}
	if ok && found.Timestamp != newest.Timestamp {
		b.t.Fatalf("the newest below %d of %v has the time %d, want %d", to, all, found.Timestamp, newest.Timestamp)
	}
	if ok && newest.Timestamp >= 0 && found.Offset != newest.Offset {
		b.t.Fatalf("the newest below %d of %v is at %d, want %d", to, all, found.Offset, newest.Offset)
	}
	found, ok, err = b.log.OffsetForTimestamp(max(asked, 0), to)
	b.must(err)
	if want := first != model.NoOffset && first < to; ok != want || ok && found.Offset != first {
		b.t.Fatalf("the first below %d at %d of %v is %+v (%t), want %d", to, max(asked, 0), all, found, ok, first)
	}
}

// Timestamps are accepted and refused as in Kafka 4.4.
func TestTimestampsOfClients(t *testing.T) {
	const none, hour = model.NoTimestamp, model.Timestamp(3_600_000)
	copied := func(own, claimed model.Timestamp) []byte {
		b := record.Batch(timed(record.CodecGzip, 1, own, own-1))
		b.SetLogAppendTime(claimed)
		return b
	}
	f := func(name string, batch []byte, want map[bool]bool) {
		t.Helper()
		for appendTime, taken := range want {
			c := smallSegments()
			c.LogAppendTime, c.TimestampBeforeMax, c.TimestampAfterMax = appendTime, never, time.Hour
			b := newFixture(t, vfs.NewMem(), c)
			newest := record.Batch(batch).BaseTimestamp()
			_, err := b.log.Append(append([]byte(nil), batch...), Append{Now: testNow})
			if taken != (err == nil) {
				t.Errorf("%s, LogAppendTime %t: %v", name, appendTime, err)
			}
			if err != nil {
				continue
			}
			if appendTime {
				newest = testNow
			}
			if got := readable(b)[0].Timestamp; got != newest {
				t.Errorf("%s, LogAppendTime %t: has time %d, want %d", name, appendTime, got, newest)
			}
		}
	}
	both := map[bool]bool{false: true, true: true}
	f("before 1970", timed(0, 1, -5, -7), both)
	f("long before", timed(0, 1, -1<<62), both)
	f("without a time", timed(0, 1, none), both)
	f("two hours ahead", timed(0, 1, testNow+2*hour), map[bool]bool{false: false, true: true})
	onlyCreated := map[bool]bool{false: true, true: false}
	f("copied from a log of append times", copied(testNow-2*hour, testNow-hour), onlyCreated)
	f("copied, made without a time", copied(none, testNow-hour), onlyCreated)
	f("copied, made ahead", copied(testNow+2*hour, testNow), onlyCreated)
	f("copied, appended ahead", copied(testNow, testNow+2*hour), map[bool]bool{false: false, true: false})
	f("copied, appended at no time", copied(testNow, none), map[bool]bool{false: false, true: false})
}
