package records_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/console/records"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestPagesAreInOrderWhileProducersGoOn(t *testing.T) {
	s := newFixture(t, 4)
	all := s.write(s.writer, 400, func(i int) (int, int) { return i % max(1, 4-i/80), 1000 + i })
	s.equal(s.pages("from=oldest", ""), all)
	s.equal(s.pages("from=time&at=1123", ""), all[123:])
	s.equal(s.pages("from=time&at=9999", ""), nil)
	s.equal(s.pages("from=offset&at=18&partition=3", ""), []string{"3/18", "3/19"})
	first := s.page("")
	s.write(s.writer, 40, func(i int) (int, int) { return i % 4, 2000 + i })
	s.equal(append(positionsOf(first.Records), s.pages("", *first.Next)...), reversed(all))
}

func TestTimestampsOutOfOrderLoseNothing(t *testing.T) {
	s := newFixture(t, 5)
	var early []string
	ms := func(i int) int { return 1 + i*7919%31 }
	all := s.write(s.writer, 333, func(i int) (int, int) { return i % 5, ms(i) })
	for i, place := range all {
		if 5 <= ms(i) && ms(i) < 25 {
			early = append(early, place)
		}
	}
	s.equal(sorted(s.pages("", "")), sorted(all))
	s.equal(sorted(s.pages("from=oldest", "")), sorted(all))
	for _, stops := range []bool{false, true} {
		s.equal(sorted(s.search("key=k&since=5&until=25", stops)), sorted(early))
	}
	s.equal(s.search("value=v33.", false), nil)
	s.equal(sorted(s.search("value=V33.&regexp=1&ignore_case=1", false)), all[330:])
	s.equal(s.search("key=6b&key_match=hex&partition=2&q=v332", false), all[332:])
}

func TestManyPartitions(t *testing.T) {
	const partitions = records.StagePartitions + 12
	s := newFixture(t, partitions)
	all := s.write(s.writer, partitions, func(i int) (int, int) { return i, 1000 + i })
	if n, err := records.PartitionsRead(s.ctx, s.call("")); err != nil || n != 50 {
		t.Errorf("a page has read %d partitions: %v", n, err)
	}
	s.equal(s.pages("", ""), reversed(all))
	s.equal(sorted(s.search("key=k", false)), sorted(all))
	anywhere := s.search("q=k", false)
	s.equal(anywhere[:3], s.search("key=k", false)[:3]) // the key's partitions come first
	s.equal(sorted(anywhere), sorted(all))
}

func TestAbortedAndDeletedRecordsAreSkipped(t *testing.T) {
	s := newFixture(t, 1, "transaction.state.log.num.partitions=1")
	place := func(i int) (int, int) { return 0, 1000 + i }
	kept, writer := s.write(s.writer, 170, place), s.producer(kgo.TransactionalID("a"))
	require.NoError(s, writer.BeginTransaction())
	s.write(writer, 3000, place)
	if p := s.page(""); p.Gaps.Withheld != 3000 || p.Records[0].Offset != 169 {
		t.Errorf("%+v, from %d", p.Gaps, p.Records[0].Offset)
	}
	require.NoError(s, writer.EndTransaction(s.ctx, kgo.TryAbort))
	require.Until(s, "the abort marker", func() bool { return s.page("").Gaps.Withheld == 0 })
	s.equal(s.pages("", ""), reversed(kept))
	kept = append(kept, s.write(s.writer, 170, place)...)
	s.equal(s.pages("from=oldest", ""), kept)
	_, err := s.cluster.DeleteRecords(s.ctx, kadm.OffsetsList{{Topic: "t", At: 7}}.Offsets())
	require.NoError(s, err)
	s.equal(s.pages("from=offset&at=2", ""), kept[7:])
	s.equal([]string{s.lookUp(6).Missing, s.lookUp(7).Missing, s.lookUp(3170).Missing}, []string{"deleted", "", "marker"})
}

func TestCompactedRecordsAreSkipped(t *testing.T) {
	s := newFixture(t, 1, "log.cleanup.policy=compact", "log.cleaner.backoff.ms=10", "log.roll.ms=1000",
		"log.cleaner.min.cleanable.ratio=0")
	s.writer.Send(&kgo.Record{Key: []byte("first"), Timestamp: time.UnixMilli(1000)})
	s.write(s.writer, 900, func(int) (int, int) { return 0, 1000 })
	s.writer.Send(&kgo.Record{Key: []byte("last")})
	require.Until(s, "compaction", func() bool { return s.lookUp(899).Missing == "compacted" })
	s.equal(s.pages("", ""), []string{"0/901", "0/900", "0/0"})
	if got := s.produceError(`{"topic": "t"}`); !strings.Contains(got, "without a key") {
		t.Error(got)
	}
}

func TestProducedRecordsShareOneProducer(t *testing.T) {
	s, produce := newFixture(t, 1), route("records/produce")
	for range 3 {
		require.NoError(s, produce.Serve(s.ctx, s.call(""), []byte(`{"topic": "t"}`), func(any) error { return nil }))
	}
	s.equal(s.pages("", ""), []string{"0/2", "0/1", "0/0"})
	described, err := s.cluster.DescribeProducers(s.ctx, map[string]map[int32]struct{}{"t": {0: {}}})
	require.NoError(s, err)
	if n := len(described.SortedProducers()); n != 1 {
		t.Errorf("the partition remembers %d producers", n)
	}
}

func TestLargeRecordsAreTruncatedOrSkipped(t *testing.T) {
	s := newFixture(t, 1)
	writer := s.producer(kgo.ProducerBatchMaxBytes(2*records.BatchBytesMax), kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	for _, size := range []int{records.PartBytesMax + 1, records.BatchBytesMax + 1} {
		writer.Send(&kgo.Record{Value: make([]byte, size)})
	}
	if p := s.page(""); p.Gaps.Oversized != 1 || len(p.Records) != 1 || len(p.Records[0].Value) != records.RowValueBytes {
		t.Errorf("%+v, %d records", p.Gaps, len(p.Records))
	}
	s.equal(s.search("regexp=1&value=^.{9}", false), []string{"0/0"})
	s.equal(s.search("regexp=1&value=^.{99}", false), nil) // too many steps
	if shown, missing := len(s.lookUp(0).Record.Value), s.lookUp(1).Missing; shown != records.PartBytesMax || missing != "oversized" {
		t.Errorf("%d bytes, and %q", shown, missing)
	}
}

func TestTailAccountsForAFlood(t *testing.T) {
	s := newFixture(t, 2)
	var all []string
	flooded := s.tail("", func() { all = s.write(s.writer, 1000, func(i int) (int, int) { return min(i, 1), 1000 + i }) })
	behind, err := records.RoundBehind(s.ctx, s.call(""))
	require.NoError(s, err)
	for _, line := range []records.TailUpdate{flooded, behind} {
		s.equal(positionsOf(line.Records), append(reversed(all[901:]), all[0])) // the quiet partition keeps its record
		if line.Skipped != 900 {
			t.Errorf("%d skipped", line.Skipped)
		}
	}
}

func TestFilteredTailKeepsTheNewestOfAllPartitions(t *testing.T) {
	s := newFixture(t, 2)
	var all []string
	line := s.tail("key=k", func() { all = s.write(s.writer, 300, func(i int) (int, int) { return i % 2, 1000 + i }) })
	s.equal(positionsOf(line.Records), reversed(all[200:]))
	if line.Dropped != 200 {
		t.Errorf("%d dropped", line.Dropped)
	}
}

func TestARoundOfATailFetchesTwoMiB(t *testing.T) {
	s := newFixture(t, 1)
	writer := s.producer(kgo.ProducerBatchCompression(kgo.NoCompression()))
	line := s.tail("", func() {
		for range 5 {
			writer.Send(&kgo.Record{Value: make([]byte, 800<<10)})
		}
	})
	s.equal(positionsOf(line.Records), []string{"0/2", "0/1", "0/0"})
}

func TestStopEndsASearchWithinItsAnswer(t *testing.T) {
	s := newFixture(t, 2)
	s.write(s.writer, 2000, func(i int) (int, int) { return i % 2, 1 })
	ctx, stop := context.WithCancel(s.ctx)
	defer stop()
	var last records.Progress
	err := s.serve(ctx, "records/search", "value=^v[01]$&regexp=1", func(line any) error {
		if last = line.(records.Progress); len(last.Records) > 0 {
			stop()
		}
		return nil
	})
	if !errors.Is(err, context.Canceled) || last.Searched > 1001 {
		t.Errorf("%d records were searched: %v", last.Searched, err)
	}
}

func TestMistakesAreExplained(t *testing.T) {
	s := newFixture(t, 1)
	if got := s.produceError(`{"topic": "other"}`); !strings.Contains(got, "no topic") {
		t.Error(got)
	}
	for query, want := range map[string]string{
		"topic=other": "no topic", "topic=": "Name a topic", "partition=1": "It has 0 to 0", "partition=-1": "whole number",
		"cursor=gA": "damaged", "cursor=AgI": "created again", "q=(&regexp=1": "missing closing )", "q=.{999}&regexp=1": "too large",
		"key=f&key_match=hex": "not hex", "since=2&until=2": "earlier", "q=" + strings.Repeat("x", 501): "longer",
		"since=soon": "whole number",
	} {
		if got := endpoint.Explain(s.serve(s.ctx, "records/search", query, func(any) error { return nil })); !strings.Contains(got, want) {
			t.Errorf("%s: %q; want %q", query, got, want)
		}
	}
}

func TestAnyTimeCanBeSearchedFor(t *testing.T) {
	s := newFixture(t, 1)
	for _, query := range []string{"since=1797584400", "until=1797584400000000", "from=time&at=9797584400000"} {
		if err := s.serve(s.ctx, "records/search", query, func(any) error { return nil }); err != nil {
			t.Errorf("%s: %v", query, err)
		}
	}
}

func TestASearchFromTheNewestRecordIsInOrderAndResumes(t *testing.T) {
	s := newFixture(t, 3)
	written := s.write(s.writer, 3000, func(i int) (int, int) { return i / 700 % 2 * (1 + i%2), 1000 + i })
	matching := func(from, to int, hit func(int) bool) (want []string) {
		for i := to - 1; i >= from; i-- {
			if hit(i) {
				want = append(want, written[i])
			}
		}
		return want
	}
	for _, stops := range []bool{false, true} {
		s.equal(s.search("order=newest&regexp=1&q=77$", stops), matching(0, 3000, func(i int) bool { return i%100 == 77 }))
		s.equal(s.search("order=newest&key=k&since=1650&until=1800", stops), matching(650, 800, func(int) bool { return true }))
	}
}

func TestAnExportHasWholeRecords(t *testing.T) {
	s := newFixture(t, 2, "message.max.bytes=30000000")
	s.write(s.writer, 300, func(int) (int, int) { return 0, 1 })
	large := &kgo.Record{Partition: 1, Value: make([]byte, records.BatchBytesMax+1), Headers: []kgo.RecordHeader{{Key: "h"}}}
	large.Value[len(large.Value)-1] = 0xff
	s.producer(kgo.ProducerBatchMaxBytes(30_000_000)).Send(large)
	got, at := map[string][]byte{}, ""
	require.NoError(s, s.serve(s.ctx, "records/export", "places=0-299,1-0,0-3,0-5,0-300,7-0", func(line any) error {
		p := line.(records.Piece)
		if p.Head != nil {
			at = fmt.Sprint(p.Head.Partition, "/", p.Head.Offset, p.Head.Sizes)
		}
		got[at] = append(got[at], p.Data...)
		return nil
	}))
	if !maps.EqualFunc(got, map[string][]byte{
		"0/3 [1 2]": []byte("kv3"), "0/5 [1 2]": []byte("kv5"), "0/299 [1 4]": []byte("kv299"),
		"1/0 [-1 16777217 1 -1]": append(large.Value, 'h'),
	}, bytes.Equal) {
		t.Errorf("exported %v", slices.Collect(maps.Keys(got)))
	}
}

func TestAnExportRefusesEndlessHeaders(t *testing.T) {
	s := newFixture(t, 1)
	s.producer().Send(&kgo.Record{Headers: make([]kgo.RecordHeader, 10_001)})
	err := s.serve(s.ctx, "records/export", "places=0-0", func(any) error { return nil })
	if endpoint.Status(err) != http.StatusBadRequest || !strings.Contains(err.Error(), "0-0 has more than 10000 headers") {
		t.Error(err)
	}
}

func TestOneUserHasOnlySomeOfTheTails(t *testing.T) {
	s, tail := newFixture(t, 1), route("records/tail")
	var tails sync.WaitGroup
	defer tails.Wait()
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	start := func(ctx context.Context, user string) error {
		c, begun := s.call(""), make(chan error, 2)
		c.Principal, c.Options.SASL = user, plain.Auth{}.AsMechanism()
		tails.Go(func() {
			begun <- tail.Serve(ctx, c, nil, func(any) error { begun <- nil; <-ctx.Done(); return ctx.Err() })
		})
		return <-begun
	}
	for range 3 {
		require.NoError(s, start(ctx, "ann"))
	}
	impatient, leave := context.WithCancel(ctx)
	leave()
	if err := start(impatient, "ann"); endpoint.Status(err) != http.StatusTooManyRequests {
		t.Errorf("a fourth tail: %v", err)
	}
	require.NoError(s, start(ctx, "bob"))
}
