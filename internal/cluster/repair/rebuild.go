package repair

import (
	"context"
	"errors"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// commitWait is how long a leader waits for damaged records to be committed before it has itself replaced. A new leader needs a moment
// to learn what is committed.
const commitWait = 5 * time.Second

// attempt is one try to carry out a job.
type attempt struct {
	*job
	sources sources
}

// repairDamage tries to end the damage of a segment. A decision with an action says why that is not possible now.
func (a *attempt) repairDamage(ctx context.Context) (decision, error) {
	if d, same := a.stillBlocked(ctx); same {
		return d, nil
	}
	if err := a.log.SealDamage(a.offsets.From); err != nil {
		return decision{}, err
	}
	err := a.recheck(ctx)
	if _, damaged := errors.AsType[*storage.CorruptError](err); !damaged {
		return decision{}, err
	}
	if a.failsAgain {
		return decision{}, errFailsAgain
	}
	return a.rebuild(ctx)
}

var errFailsAgain = errors.New("the disk cannot read the repaired file either")

func (a *attempt) recheck(ctx context.Context) error {
	return new(storage.Scrubber).Recheck(a.log, a.offsets.From, func(storage.ScrubStep) error { return ctx.Err() })
}

// stillBlocked reports whether the offset at which the last attempt has stopped would stop this one too. That spares reading and writing
// the segment up to there.
func (a *attempt) stillBlocked(ctx context.Context) (decision, bool) {
	last := a.blocked
	if last.action == 0 || last.lacked.From >= last.lacked.To || last.lacked.To <= a.log.StartOffset() {
		return decision{}, false
	}
	want := storage.Range{From: max(last.lacked.From, a.log.StartOffset()), To: a.offsets.To}
	own, err := a.log.ReadPiece(want, 0)
	if err != nil || !own.Lacks {
		return decision{}, false
	}
	n := a.needAt(want, &own)
	d := decide(n, a.sources.ask(ctx, n, want, 0))
	return d, d.action == wait || d.action == keep || d.action == replace
}

// restoreLost rebuilds a segment if a source has any of the offsets that were given up, as after an operator has put a file back.
func (a *attempt) restoreLost(ctx context.Context) error {
	for want := a.offsets; want.From < want.To; {
		n := a.needAt(want, &storage.Piece{Next: want.To})
		d := decide(n, a.sources.ask(ctx, n, want, 0))
		if d.action == take {
			_, err := a.rebuild(ctx)
			return err
		}
		want.From = max(d.lacked.To, want.From+1)
		if d.action == takeIfSame {
			break
		}
	}
	return nil
}

// needAt describes the first offset of a range, which this replica lacks.
func (a *attempt) needAt(want storage.Range, own *storage.Piece) *need {
	state := a.replica.State()
	return &need{
		From: want.From, To: own.Next, readFailed: own.ReadFailed, compacted: a.log.Compactor().Compacted(),
		committed: a.replica.Committed(), alone: len(state.Replicas) == 1, blocksCommits: state.Leading && time.Since(a.found) >= commitWait,
	}
}

// rebuild writes a replacement for the segment, and swaps it in.
func (a *attempt) rebuild(ctx context.Context) (decision, error) {
	r, err := a.log.BeginRepair(a.offsets.From)
	if errors.Is(err, storage.ErrNotSealable) && len(a.replica.State().Replicas) > 1 {
		return decision{action: replace}, nil
	}
	if err != nil {
		return decision{}, err
	}
	a.sources.check = r.Check
	b := rebuilding{attempt: a, repair: r}
	d, err := b.fill(ctx)
	if err != nil || d.action != 0 {
		return d, errors.Join(err, r.Discard())
	}
	aside, err := r.Commit()
	if err != nil {
		return decision{}, errors.Join(err, r.Discard())
	}
	a.logger.Warn("Repaired a damaged segment", "partition", a.replica.Name(), "offsets", describe(a.offsets),
		"bytes_fetched", b.fetched, "damaged_file_in", aside)
	_, a.failsAgain = a.log.NoteDamage(a.recheck(ctx))
	if a.failsAgain {
		return decision{}, errFailsAgain
	}
	return decision{}, nil
}

// rebuilding fills one replacement.
type rebuilding struct {
	*attempt
	repair *storage.Repair
	// askBytes is the size of the next request. It begins with one batch, and grows while the damaged file has nothing.
	askBytes   int
	fetched    int
	mustBeSame bool // see takeIfSame
}

// fill adds pieces until the replacement is complete, or a decision stops it.
func (b *rebuilding) fill(ctx context.Context) (decision, error) {
	r := b.repair
	for want := r.Remaining(); want.From < want.To; want = r.Remaining() {
		if err := ctx.Err(); err != nil {
			return decision{}, err
		}
		own, err := b.log.ReadPiece(want, pieceBytesMax)
		switch {
		case err != nil:
		case own.Lacks:
			var d decision
			if d, err = b.fetch(ctx, want, &own); d.action != 0 {
				return d, err
			}
		case r.Check(&own) != nil:
			err = storage.ErrRepairStopped // it has passed the same checks, against the log as it is now
		default:
			b.askBytes, err = 0, r.Add(&own)
		}
		if err != nil {
			return decision{}, err
		}
	}
	if b.mustBeSame && !r.SameSize() {
		return decision{action: replace}, nil
	}
	return decision{}, nil
}

// fetch adds what the sources have for an offset that the damaged file lacks. It returns a decision that stops the repair, if any.
func (b *rebuilding) fetch(ctx context.Context, want storage.Range, own *storage.Piece) (decision, error) {
	r, n := b.repair, b.needAt(want, own)
	n.compaction, n.transactionOpen = r.Compaction(), r.TransactionOpen()
	d := decide(n, b.sources.ask(ctx, n, want, b.askBytes))
	switch {
	case d.action == take, d.action == takeIfSame:
		b.mustBeSame = b.mustBeSame || d.action == takeIfSame
		b.askBytes, b.fetched = min(2*(b.askBytes+len(d.piece.Batches)), pieceBytesMax), b.fetched+len(d.piece.Batches)
		return decision{}, r.Add(d.piece)
	case r.SkipDeleted():
		return decision{}, nil
	case d.action != giveUp:
		return d, nil
	}
	err := r.GiveUp(b.endOfLoss(ctx, storage.Range{From: d.lacked.To, To: want.To}))
	if errors.Is(err, storage.ErrNoFillers) {
		d.action = keep
		return d, nil
	}
	return decision{}, err
}

// endOfLoss returns the first offset of a range that cannot be given up. A loss may span several segments of the other replicas, and its
// fillers need all of it, to have room for markers.
func (b *rebuilding) endOfLoss(ctx context.Context, rest storage.Range) model.Offset {
	unchecked := sources{service: b.sources.service, replica: b.replica}
	for rest.From < rest.To {
		own, err := b.log.ReadPiece(rest, 0)
		if err != nil || !own.Lacks {
			break
		}
		n := b.needAt(rest, &own)
		d := decide(n, unchecked.ask(ctx, n, rest, 0))
		if d.action != giveUp {
			break
		}
		rest.From = d.lacked.To
	}
	return rest.From
}
