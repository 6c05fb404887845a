package repair

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
)

// has returns an answer with one record at an offset. With 10 it is whole, and with more it has a gap.
func has(offset model.Offset, transactional bool, c storage.Compaction) answer {
	b := record.NewBuilder(record.BuildOptions{BaseOffset: offset, Transactional: transactional, Producer: &record.Producer{ID: 1}})
	b.Append(0, nil, []byte("v"))
	return answer{piece: &storage.Piece{Batches: b.Build(), Next: offset + 1, Compaction: c}}
}

func upTo(cleaned, removed model.Offset) storage.Compaction {
	return storage.Compaction{Cleaned: cleaned, Removed: removed, Changed: max(cleaned, removed)}
}

// The damaged file lacks the offsets [10, 20).
func TestDecide(t *testing.T) {
	f := func(name string, n need, want action, answers ...answer) {
		t.Helper()
		n.Range = storage.Range{From: 10, To: 20}
		if d := decide(&n, answers); d.action != want {
			t.Errorf("%s: got action %d, want %d", name, d.action, want)
		}
	}
	whole, gap := has(10, false, upTo(0, 0)), has(15, false, upTo(0, 0))
	lacks, failed := answer{piece: &storage.Piece{Lacks: true, Next: 20}}, answer{piece: &storage.Piece{Lacks: true, ReadFailed: true, Next: 20}}
	silent, plain := answer{}, need{committed: 100}
	f("one replica is enough", plain, take, silent, lacks, whole)
	f("all lack it", plain, giveUp, lacks, lacks)
	f("one may have it", plain, wait, lacks, silent)
	f("one may have what another has given up", plain, wait, gap, silent)
	f("an operator has given it up", plain, take, gap, lacks)
	f("a read error may pass", plain, keep, lacks, failed)
	f("so may its own", need{committed: 100, readFailed: true}, keep, lacks)
	f("the only replica", need{committed: 100, alone: true}, keep)
	f("a follower's records may be truncated", need{committed: 15}, wait, lacks)
	f("a leader must not commit what nobody has", need{committed: 15, blocksCommits: true}, replace, lacks)

	own := func(cleaned, removed model.Offset) need {
		return need{committed: 100, compacted: true, compaction: upTo(cleaned, removed)}
	}
	f("a lost tombstone", own(0, 0), keep, lacks)
	f("equally compacted", own(50, 40), take, has(15, true, upTo(50, 40)))
	f("less compacted, and the tombstones are here", own(50, 5), take, whole)
	f("less compacted, and a tombstone is gone here", own(50, 40), takeIfSame, whole)
	f("less compacted, and an abort may be forgotten here", own(50, 5), takeIfSame, has(10, true, upTo(0, 0)))
	f("a later answer is better", own(50, 40), take, whole, has(15, false, upTo(40, 0)))
	f("more compacted, with all tombstones", own(0, 0), take, has(15, false, upTo(50, 10)))
	f("more compacted, without a tombstone that is needed here", own(5, 0), takeIfSame, has(15, false, upTo(50, 40)))
	f("more compacted, without a tombstone that has done its work here", own(20, 0), take, has(15, false, upTo(50, 40)))
	open := own(20, 0)
	open.transactionOpen = true
	f("more compacted, without a marker that is needed here", open, takeIfSame, has(15, false, upTo(50, 40)))
}

func TestOnlyWhatAllLackIsGivenUp(t *testing.T) {
	n := need{From: 10, To: 20, committed: 12}
	if d := decide(&n, []answer{{piece: &storage.Piece{Lacks: true, Next: 12}}}); d.action != giveUp || d.lacked.To != 12 {
		t.Errorf("got %+v", d)
	}
}
