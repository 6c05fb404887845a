package scan

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// batch covers the offsets from base to last, and has records at some.
func batch(o record.BuildOptions, base, last model.Offset, offsets ...model.Offset) []byte {
	o.BaseOffset = base
	b := record.NewBuilder(o)
	for _, at := range offsets {
		b.AppendAt(at, 1, nil, nil)
	}
	b.SetLastOffset(last)
	return b.Build()
}

func TestDecodingPassesOffsetsWithoutRecords(t *testing.T) {
	plain := record.BuildOptions{Codec: record.CodecSnappy}
	open := record.BuildOptions{Transactional: true, Producer: &record.Producer{ID: 7}}
	marker := open
	marker.Control = true
	whole := slices.Concat(
		batch(open, 0, 0, 0), batch(plain, 1, 4, 1, 2), batch(marker, 5, 5, 5), // aborted
		batch(open, 6, 6, 6), batch(marker, 7, 7, 7), // committed
		batch(open, 8, 8, 8), batch(marker, 9, 9, 9), // aborted
		batch(plain, 15, 19),
	)
	f := func(data []byte, r Range, next int64, failure error, want ...int64) {
		t.Helper()
		var got []int64
		err := r.decode(&kmsg.FetchResponseTopicPartition{
			RecordBatches:       data,
			AbortedTransactions: []kmsg.FetchResponseTopicPartitionAbortedTransaction{{ProducerID: 7, FirstOffset: 8}, {ProducerID: 7}},
		}, limits{bytesMax: decompressedBytesMax}, Visitor{
			Record: func(_ *kgo.FetchPartition, r *kgo.Record) error { got = append(got, r.Offset); return nil },
		})
		if !errors.Is(err, failure) || r.From != next || !slices.Equal(got, want) {
			t.Errorf("records %v, next %d, %v", got, r.From, err)
		}
	}
	f(whole, Range{To: 20}, 20, nil, 1, 2, 6)
	f(whole, Range{From: 2, To: 12}, 12, nil, 2, 6)
	f(whole, Range{To: 2}, 2, nil, 1)
	f(whole[:len(whole)-1], Range{To: 20}, 10, nil, 1, 2, 6)
	whole[len(whole)-1]++
	f(whole, Range{To: 20}, 10, record.ErrCorrupt, 1, 2, 6)
}

// The same answer without records comes again and again.
func TestOnlyEmptyFetchesBelowTheWatermarkEndARange(t *testing.T) {
	type answer = kmsg.FetchResponseTopicPartition
	f := func(outcome fetch, a answer, want string) {
		t.Helper()
		outcome.cursors, outcome.answers = []*cursor{{To: 9}}, map[address]*answer{{}: &a}
		var got string
		for range emptyFetchesMax {
			s := readState{Reader: &Reader{RetryTimeout: time.Hour}, queues: map[int32][]*cursor{}}
			switch err := s.handle(t.Context(), &outcome); {
			case err != nil:
				got = "failed"
			case len(s.unplaced) > 0:
				got = "unplaced"
			case len(s.queues) > 0:
				got = "queued"
			default:
				got = "ended"
			}
		}
		if got != want {
			t.Errorf("%s; want %s", got, want)
		}
	}
	f(fetch{}, answer{LastStableOffset: 9}, "ended")
	f(fetch{throttled: true}, answer{LastStableOffset: 9}, "queued")
	f(fetch{bytes: 1}, answer{LastStableOffset: 9}, "queued")
	f(fetch{}, answer{LastStableOffset: 8, HighWatermark: 9}, "unplaced")
	f(fetch{}, answer{ErrorCode: kerr.NotLeaderForPartition.Code}, "unplaced")
	f(fetch{}, answer{ErrorCode: kerr.TopicAuthorizationFailed.Code}, "failed")
}

func TestPace(t *testing.T) {
	p, now := pace{free: 500}, time.Now()
	for _, step := range []struct {
		name  string
		after time.Duration
		bytes int
		wait  time.Duration
		next  int32
	}{
		{"free bytes", 0, 400, 0, fetchBytesMax},
		{"partly free", 0, 200, time.Second - burst, fetchBytesMax / 4},
		{"a pause is no credit", time.Hour, 300, 3*time.Second - burst, fetchBytesMax / 4},
		{"slower than the rate", time.Hour, 1, 0, fetchBytesMax},
	} {
		now = now.Add(step.after)
		if wait := p.spend(now, step.bytes, 100); wait != step.wait || p.fetchBytes() != step.next {
			t.Errorf("%s: waits %v and asks for %d, want %v and %d", step.name, wait, p.fetchBytes(), step.wait, step.next)
		}
	}
}

// Three readers have each worked through the same second.
func TestBudgetSharesOneCPU(t *testing.T) {
	var b Budget
	now := time.Unix(9, 0)
	got := []time.Duration{b.spend(now, 1, time.Second), b.spend(now, 1, time.Second), b.spend(now, 1, time.Second)}
	if !slices.Equal(got, []time.Duration{0, time.Second, 2 * time.Second}) {
		t.Errorf("debts %v", got)
	}
}
