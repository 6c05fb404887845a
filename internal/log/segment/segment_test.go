package segment

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

const testBase = model.Offset(1000)

// testSegment is a sealed segment in memory, with what a test needs to check answers by brute force.
type testSegment struct {
	log, offsets, times []byte
	batches             []record.Batch
	positions           []int64
	records             []TimestampOffset
	end                 model.Offset
}

// newTestSegment has 60 batches of three records, with offset gaps, timestamps out of order, and sizes on both sides of
// headerWindowBytes. Every fourth batch is indexed.
func newTestSegment() *testSegment {
	s := &testSegment{end: testBase}
	newest, indexed := NoTimeEntry(testBase), model.NoTimestamp
	for i := range 60 {
		base, epoch := s.end+model.Offset(i%3/2*5), model.LeaderEpoch(i/20)
		builder := record.NewBuilder(record.BuildOptions{BaseOffset: base, LeaderEpoch: epoch})
		for n := range 3 {
			ts := model.Timestamp(10*i + (i+n)*37%50)
			builder.Append(ts, nil, make([]byte, i%7*300))
			s.records = append(s.records, TimestampOffset{ts, base + model.Offset(n), epoch})
		}
		b := builder.Build()
		if b.MaxTimestamp() > newest.Timestamp {
			newest = TimeEntry{b.MaxTimestamp(), b.LastOffset()}
		}
		if i%4 == 3 {
			offsetEntry, timeEntry := OffsetEntry{b.LastOffset(), int64(len(s.log))}.Encode(testBase), newest.Encode(testBase)
			s.offsets = append(s.offsets, offsetEntry[:]...)
			if newest.Timestamp > indexed {
				s.times, indexed = append(s.times, timeEntry[:]...), newest.Timestamp
			}
		}
		s.batches, s.positions = append(s.batches, b), append(s.positions, int64(len(s.log)))
		s.log, s.end = append(s.log, b...), b.NextOffset()
	}
	return s
}

// reader has the last unwritten entries of each index in Index.Unwritten.
func (s *testSegment) reader(unwritten int) *Reader {
	index := func(data []byte, size int) Index {
		n := max(0, len(data)/size-unwritten)
		return Index{Name: "index", Base: testBase, File: bytes.NewReader(data[:n*size]), Entries: n, Unwritten: data[n*size:]}
	}
	return &Reader{
		Log:     Log{Name: "log", File: bytes.NewReader(s.log), Size: int64(len(s.log))},
		Offsets: OffsetIndex(index(s.offsets, OffsetEntrySize)), Times: TimeIndex(index(s.times, TimeEntrySize)),
	}
}

func (s *testSegment) fetch(maxBytes int) Fetch {
	return Fetch{NextOffset: testBase, To: s.end, SegmentEnd: s.end, MaxBytes: maxBytes}
}

func TestEntriesHaveKafkasBytes(t *testing.T) {
	offset, time := OffsetEntry{testBase + 2, 0x0304}.Encode(testBase), TimeEntry{0x0506, testBase + 7}.Encode(testBase)
	got := slices.Concat(offset[:], time[:], TxnEntry{Producer: 1, First: 2, Last: 3, LastStable: 4}.Encode())
	want := []byte{0, 0, 0, 2, 0, 0, 3, 4, 0, 0, 0, 0, 0, 0, 5, 6, 0, 0, 0, 7, 0, 0}
	for n := range uint64(4) {
		want = binary.BigEndian.AppendUint64(want, n+1)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSearchesAgreeWithBruteForce(t *testing.T) {
	s := newTestSegment()
	for _, r := range []*Reader{s.reader(0), s.reader(4), s.reader(100), {Log: s.reader(0).Log}} {
		for offset := testBase; offset <= s.end; offset++ {
			want := r.Log.Size
			if i := slices.IndexFunc(s.batches, func(b record.Batch) bool { return b.LastOffset() >= offset }); i >= 0 {
				want = s.positions[i]
			}
			if got, err := r.FindOffset(offset); got != want || err != nil {
				t.Fatalf("offset %d is at byte %d, want %d: %v", offset, got, want, err)
			}
			start, end, ts := offset, offset+1+offset%40, model.Timestamp(offset*7%700)
			var first, greatest *TimestampOffset
			for _, x := range s.records {
				if first == nil && x.Offset >= start && x.Timestamp >= ts {
					first = &x
				}
				if x.Offset >= start && x.Offset < end && (greatest == nil || x.Timestamp > greatest.Timestamp) {
					greatest = &x
				}
			}
			for want, search := range map[**TimestampOffset]func() (*TimestampOffset, error){
				&first:    func() (*TimestampOffset, error) { return r.FindTimestamp(ts, start) },
				&greatest: func() (*TimestampOffset, error) { return r.MaxTimestamp(start, end) },
			} {
				if got, err := search(); err != nil || (got == nil) != (*want == nil) || got != nil && *got != **want {
					t.Fatalf("[%d, %d), timestamp %d: found %v, want %v: %v", start, end, ts, got, *want, err)
				}
			}
		}
	}
}

func TestFetchReturnsWholeBatchesWithinItsLimits(t *testing.T) {
	s := newTestSegment()
	f := func(name string, fetch Fetch, batches int) {
		t.Helper()
		end, err := fetch.Read(s.reader(0).Log, 0)
		if err != nil || end != s.positions[batches] || !bytes.Equal(fetch.Batches, s.log[:end]) {
			t.Errorf("%s: read %d bytes up to %d, want %d: %v", name, len(fetch.Batches), end, s.positions[batches], err)
		}
		if batches > 0 && fetch.NextOffset != s.batches[batches-1].NextOffset() {
			t.Errorf("%s: continues at %d", name, fetch.NextOffset)
		}
	}
	f("exactly five", s.fetch(int(s.positions[5])), 5)
	f("a byte less", s.fetch(int(s.positions[5])-1), 4)
	small := s.fetch(1)
	f("too small", small, 0)
	small.MinOneBatch = true
	f("at least one", small, 1)
	bounded := s.fetch(len(s.log))
	bounded.To = s.batches[7].LastOffset()
	f("To within a batch", bounded, 7)
}

func TestFetchContinuesInTheNextSegment(t *testing.T) {
	s := newTestSegment()
	fetch := s.fetch(len(s.log))
	for _, part := range [][]byte{s.log[:s.positions[9]], s.log[s.positions[9]:]} {
		if end, err := fetch.Read(Log{File: bytes.NewReader(part), Size: int64(len(part))}, 0); end != int64(len(part)) || err != nil {
			t.Fatalf("read %d of %d bytes: %v", end, len(part), err)
		}
	}
	if !bytes.Equal(fetch.Batches, s.log) || fetch.NextOffset != s.end {
		t.Errorf("got %d of %d bytes, up to offset %d", len(fetch.Batches), len(s.log), fetch.NextOffset)
	}
}

// readAll reads a segment to its end in each way that the package offers.
func readAll(s *testSegment, l Log) map[string]error {
	fetch := s.fetch(len(s.log))
	errs := map[string]error{"headers": l.Headers(0, func(record.Batch, Span) bool { return true })}
	_, errs["fetch"] = fetch.Read(l, 0)
	for at := int64(0); at < l.Size && errs["verified"] == nil; {
		var batches []byte
		batches, errs["verified"] = l.ReadVerified(make([]byte, 2000), at) // less than some batches
		at += int64(len(batches))
	}
	scan := Scanner{File: l.File, Size: l.Size, Buffer: make([]byte, ScanBufferBytes), CheckCRC: true, Gaps: GapRules{
		Check: true, End: s.end, AllowAtEnd: true, Synced: s.end,
	}}
	for more := true; more; {
		b, err := scan.Next()
		if errors.Is(err, ErrInvalid) {
			err = &CorruptError{Position: scan.Position}
		}
		errs["scan"], more = err, b != nil
	}
	return errs
}

func TestDamageIsReportedAtItsBatch(t *testing.T) {
	f := func(name string, at int64, flip byte, noticedBy ...string) {
		t.Helper()
		s := newTestSegment()
		s.log[s.positions[30]+at] ^= flip
		for way, err := range readAll(s, s.reader(0).Log) {
			corrupt, ok := errors.AsType[*CorruptError](err)
			if slices.Contains(noticedBy, way) != ok || ok && corrupt.Position != s.positions[30] || !ok && err != nil {
				t.Errorf("%s, %s: %v", name, way, err)
			}
		}
	}
	f("undamaged", 0, 0)
	f("negative length", 8, 0x80, "headers", "fetch", "verified", "scan")
	f("length beyond the file", 8, 0x40, "headers", "verified", "scan") // a fetch stops before the batch
	f("magic", 16, 1, "fetch", "verified", "scan")
	f("base offset", 3, 1, "fetch", "scan")
	f("record", record.HeaderSize+9, 1, "verified", "scan")
}

// A file or object that is shorter than it was said to be is a failure to read, which may pass, and not corruption.
func TestShortReadsAreNotCorruption(t *testing.T) {
	s := newTestSegment()
	r := s.reader(0)
	r.Log.File = bytes.NewReader(s.log[:s.positions[30]])
	r.Offsets.File, r.Times.File = bytes.NewReader(nil), bytes.NewReader(nil)
	errs := readAll(s, r.Log)
	_, errs["offset"] = r.FindOffset(testBase + 1)
	_, errs["timestamp"] = r.FindTimestamp(1, testBase)
	_, errs["last"] = r.Times.Last()
	_, _, errs["aborted"] = TxnIndex{File: bytes.NewReader(nil), Entries: 1}.Find(0, 1, nil)
	for way, err := range errs {
		if !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, io.EOF) {
			t.Errorf("%s: %v", way, err)
		}
	}
}

func TestAnyDamagedIndexByteIsSurvived(t *testing.T) {
	s := newTestSegment()
	for _, index := range [][]byte{s.offsets, s.times} {
		for i := range index {
			index[i] ^= 0x81
			r := s.reader(0)
			if position, err := r.FindOffset(testBase + 150); err == nil && (position < 0 || position > r.Log.Size) {
				t.Errorf("byte %d: position %d is outside the file", i, position)
			}
			if found, err := r.FindTimestamp(300, testBase); err == nil && found != nil && found.Timestamp < 300 {
				t.Errorf("byte %d: found %v", i, found)
			}
			index[i] ^= 0x81
		}
	}
}

func TestAbortedTransactionsOfARange(t *testing.T) {
	data := make([]byte, TxnEntrySize) // as a power loss leaves it
	const entries = 3 * txnChunkEntries
	for i := range model.Offset(entries) { // each overlaps the next
		data = append(data, TxnEntry{Producer: model.ProducerID(i), First: 10 * i, Last: 10*i + 15, LastStable: 10*i + 10}.Encode()...)
	}
	x := TxnIndex{File: bytes.NewReader(data), Entries: 1 + entries}
	f := func(from, to model.Offset, first, count int, wantDone bool) {
		t.Helper()
		var want []Aborted
		for i := first; i < first+count; i++ {
			want = append(want, Aborted{ProducerID: model.ProducerID(i), FirstOffset: model.Offset(10 * i)})
		}
		if got, done, err := x.Find(from, to, nil); !slices.Equal(got, want) || done != wantDone || err != nil {
			t.Errorf("[%d, %d): %v, done %t, %v; want %v", from, to, got, done, err, want)
		}
	}
	f(0, 1, 0, 1, true)
	f(25, 41, 1, 4, true)
	f(26, 40, 2, 2, true)
	f(0, 1<<20, 0, entries, false)
	f(1<<19, 1<<20, 0, 0, false)

	data[200*TxnEntrySize] = 1 // an unknown version
	_, _, err := x.Find(0, 1<<20, nil)
	if corrupt, ok := errors.AsType[*CorruptError](err); !ok || corrupt.Position != 200*TxnEntrySize {
		t.Errorf("a damaged entry: %v", err)
	}
}
