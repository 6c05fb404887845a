package inspect

import (
	"fmt"
	"math"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// findingsMax is the number of findings after which the rest of a segment is skipped.
const findingsMax = 20

// sequence checks that the pieces of a log are consecutive. It is a value, so a copy made before a segment can recheck it.
type sequence struct {
	// synced is the recovery point: a crash cannot tear a batch below it.
	synced model.Offset
	remedy string

	next  model.Offset
	epoch model.LeaderEpoch
	// lost is set after corruption, when next is only a guess.
	lost bool
	// gap is the first range of offsets that no batch covers.
	gap *Finding

	findings         []Finding // of the current segment
	batches, records int64
}

func (q *sequence) damage(s Segment, position int64, format string, args ...any) {
	q.findings = append(q.findings, Finding{Damage, s.Path, position, fmt.Sprintf(format, args...), q.remedy})
}

// corrupt reports a run of bytes that is not a valid batch: as a torn write at the unsynced end of the log, or else as damage.
func (q *sequence) corrupt(s Segment, p Piece) {
	q.next, q.lost = max(q.next, s.Base), true
	if p.last && s.Limit == NoLimit && q.next >= q.synced {
		q.findings = append(q.findings, Finding{
			Warning, s.Path, p.Position, fmt.Sprintf("the log has a torn end at offset %d: %s", q.next, p.Problem()), remedyTorn,
		})
		return
	}
	q.damage(s, p.Position, "records at offset %d cannot be read: %s", q.next, p.Problem())
}

// batch checks what a batch's checksum does not guarantee, and reports whether it is an abort marker.
func (q *sequence) batch(s Segment, p Piece) (aborts bool) {
	b := p.Batch
	q.order(s, p)
	q.batches++
	err := Records(b, func(r record.Record) error {
		q.records++
		if !b.Attributes().Control() {
			return nil
		}
		kind, _, err := record.ParseControl(r)
		aborts = kind == record.ControlAbort
		return err
	})
	if err != nil {
		q.damage(s, p.Position, "the batch at offset %d has a good checksum, but its records cannot be read: %v", b.BaseOffset(), err)
	}
	return aborts
}

// order checks a batch's base offset and leader epoch. It does not blame the next batch for an error in this one.
func (q *sequence) order(s Segment, p Piece) {
	b := p.Batch
	switch {
	case b.BaseOffset() < s.Base || s.beyond(b.LastOffset()) || s.named && b.LastOffset()-s.Base > math.MaxInt32:
		q.damage(s, p.Position, "the batch has offsets %d to %d, which do not belong in this segment", b.BaseOffset(), b.LastOffset())
		q.lost = true
		return
	case b.BaseOffset() < q.next && p.Position > 0:
		q.damage(s, p.Position, "the batch begins at offset %d, though the one before ends at %d", b.BaseOffset(), q.next-1)
	case b.LeaderEpoch() < q.epoch && p.Position > 0 && b.LeaderEpoch() != model.NoLeaderEpoch:
		q.damage(s, p.Position, "the batch at offset %d has leader epoch %d, after one of epoch %d",
			b.BaseOffset(), b.LeaderEpoch(), q.epoch)
	default:
		q.reach(s, p.Position, b.BaseOffset())
	}
	q.next, q.epoch, q.lost = b.NextOffset(), b.LeaderEpoch(), false
}

// reach advances next to offset, and remembers the first gap.
func (q *sequence) reach(s Segment, position int64, offset model.Offset) {
	if offset > q.next && !q.lost && q.gap == nil {
		q.gap = &Finding{Note, s.Path, position, fmt.Sprintf("offsets %d to %d are missing before this place", q.next, offset-1), remedyGap}
	}
	q.next = max(q.next, offset)
}
