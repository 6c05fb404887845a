package verify

import (
	"errors"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
)

// batch covers the offsets from o.BaseOffset on, one for each letter. The letter is the value; a space is no record.
func batch(o record.BuildOptions, values string) record.Batch {
	b := record.NewBuilder(o)
	for i := range len(values) {
		if values[i] != ' ' {
			b.AppendAt(o.BaseOffset+model.Offset(i), 1, []byte("k"), []byte(values[i:i+1]))
		}
	}
	b.SetLastOffset(o.BaseOffset + model.Offset(len(values)-1))
	return b.Build()
}

func at(base model.Offset, values string) record.Batch {
	return batch(record.BuildOptions{BaseOffset: base}, values)
}

type log []record.Batch

// read returns two batches at a time, and all transactions that an abort marker ends at or after the offset.
func (l log) read(from model.Offset, committed bool) (f rules.Fetched, _ error) {
	rest := slices.DeleteFunc(slices.Clone(l), func(b record.Batch) bool { return b.NextOffset() <= from })
	f.Batches = slices.Concat(rest[:min(len(rest), 2)]...)
	open := make(map[model.ProducerID]model.Offset)
	for _, b := range l {
		first, isOpen := open[b.ProducerID()]
		switch {
		case b.Attributes().Control():
			if committed && isOpen && b.Aborts() && b.BaseOffset() >= from {
				f.Aborted = append(f.Aborted, record.Aborted{ProducerID: b.ProducerID(), FirstOffset: first})
			}
			delete(open, b.ProducerID())
		case b.Attributes().Transactional() && !isOpen:
			open[b.ProducerID()] = b.BaseOffset()
		}
	}
	return f, nil
}

// compare compares the offsets from 1 to 8, in rounds of one step.
func compare(ours, theirs log, compacted bool) (mirrorjob.VerifiedPartition, error) {
	all := bounds{Stable: 8, End: 8}
	t := task{To: 1, End: 8, Logs: [2]bounds{all, all}, Compacted: compacted}
	for t.To < 8 && t.Equal() {
		c := comparison{task: &t, logs: [2]rules.Reader{{Read: ours.read}, {Read: theirs.read}}}
		if err := c.runWithin(all, 0, func() bool { return true }); err != nil {
			return t.VerifiedPartition, err
		}
	}
	return t.VerifiedPartition, nil
}

func TestTheFirstDifferenceIsNamed(t *testing.T) {
	source := log{at(0, "abc"), at(3, "def"), at(6, "ghi")}
	f := func(ours log, compacted bool, want mirrorjob.VerifiedPartition) {
		t.Helper()
		if got, err := compare(ours, source, compacted); err != nil || got != want {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
	type result = mirrorjob.VerifiedPartition
	stamped := batch(record.BuildOptions{BaseOffset: 3, LeaderEpoch: 1000}, "def")
	f(log{source[0], stamped, source[2]}, false, result{To: 8})
	f(log{at(0, "Xb"), batch(record.BuildOptions{BaseOffset: 2, Codec: record.CodecGzip}, "cdefghX")}, false, result{To: 8})
	f(log{source[0], at(3, "dXX"), source[2]}, false, result{To: 4, Difference: "the values differ"})
	f(log{source[0], at(4, "def")}, true, result{To: 4, OnlyAtSource: 1, Difference: "the values differ"})
	f(log{source[0], source[2]}, false, result{To: 3, Difference: "the source's record is missing here"})
	f(log{source[0], source[1]}, false, result{To: 6, Difference: "the source's record is missing here"})
	f(log{at(0, "  c"), at(3, "   "), source[2]}, true, result{To: 8, OnlyAtSource: 4})
	f(log{source[0], batch(record.BuildOptions{BaseOffset: 3, Producer: &record.Producer{ID: 1}}, "def")}, false,
		result{To: 3, Difference: "the producers differ"})
	marker := func(kind record.ControlType) record.Batch {
		return record.ControlBatch(record.Marker{Type: kind, BaseOffset: 3})
	}
	f(log{source[0], marker(record.ControlAbort)}, true, result{To: 3, Difference: "only one side has a transaction marker there"})

	source = log{at(0, "a c"), marker(record.ControlCommit)}
	f(log{at(0, "abc"), source[1]}, false, result{To: 1, Difference: "the source has no record there"})
	f(log{at(0, "abc"), source[1]}, true, result{To: 8, OnlyHere: 1})
	f(log{source[0], marker(record.ControlAbort)}, false, result{To: 3, Difference: "the transaction markers differ"})
}

func TestBatchesThatAreDamagedAlikeAreNotEqual(t *testing.T) {
	damaged := at(3, "def")
	damaged[len(damaged)-2]++
	both := log{at(0, "abc"), damaged}
	if got, err := compare(both, both, false); !errors.Is(err, record.ErrCorrupt) || got.To != 3 {
		t.Errorf("got %+v, %v", got, err)
	}
}
