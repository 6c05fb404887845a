package repair

import (
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// need describes an offset that a repair cannot read from the damaged file.
type need struct {
	// Range begins at that offset, and ends where the file can be read again.
	storage.Range
	readFailed bool // the disk has refused to read, so the records may still be there

	compacted       bool
	compaction      storage.Compaction
	transactionOpen bool // at From

	committed model.Offset // as far as this replica knows
	alone     bool         // the partition has no other replica
	// blocksCommits is set if this replica leads, and has had time to learn what is committed.
	blocksCommits bool
}

// answer is what another replica, or the object store, says about the offset.
type answer struct {
	source source
	piece  *storage.Piece // nil if there is no answer, or one that has failed its checks
}

// action is what a repair does at an offset.
type action uint8

const (
	// take adds a piece.
	take action = iota + 1
	// takeIfSame adds a piece that is valid only if the whole replacement turns out as large as the damaged segment was. Of two
	// compactions of the same records one has a subset of the other, so they are then equal.
	takeIfSame
	// wait tries again later, since somebody may still have the records, or they may not be committed.
	wait
	// replace has the replica marked lost, so that it copies the log from the damaged segment on as any follower does.
	replace
	// giveUp records that the offsets are lost.
	giveUp
	// keep leaves the files as they are, and the decision about the lost offsets to the operator.
	keep
)

// decision is the result of decide.
type decision struct {
	action action
	piece  *storage.Piece // to take
	lacked storage.Range  // otherwise: what no source has offered
	silent []source       // those that have not answered
}

// decide says what to do at an offset, given the answers of all sources, or of those up to one that suffices.
//
// Invariant: offsets are given up only if they are committed, and every source has answered that they are definitely gone.
func decide(n *need, answers []answer) decision {
	d := decision{lacked: n.Range}
	var doubtful, gap *storage.Piece
	readFailed := n.readFailed
	for _, a := range answers {
		switch p := a.piece; {
		case n.suffices(p):
			return decision{action: take, piece: p}
		case p == nil:
			d.silent = append(d.silent, a.source)
		case p.Lacks:
			d.lacked.To, readFailed = min(d.lacked.To, p.Next), readFailed || p.ReadFailed
		case n.compacted:
			doubtful = p
		default:
			gap = p
		}
	}
	uncommitted := d.lacked.To > n.committed
	switch {
	case doubtful != nil:
		return decision{action: takeIfSame, piece: doubtful}
	case gap != nil && len(d.silent) == 0: // a mirror's source was compacted, or an operator has given the offsets up there
		return decision{action: take, piece: gap}
	case uncommitted && n.blocksCommits && !n.alone:
		d.action = replace
	case len(d.silent) > 0, uncommitted && !n.alone:
		d.action = wait
	case n.alone, readFailed, n.compacted: // without a lost record or tombstone, a key would have an older value again
		d.action = keep
	default:
		d.action = giveUp
	}
	return d
}

// suffices reports whether a piece, which may be nil, can be taken without asking further.
func (n *need) suffices(p *storage.Piece) bool {
	switch {
	case p == nil || p.Lacks:
		return false
	case n.compacted:
		return !n.revives(p) && !n.lacksRemovals(p)
	}
	return p.Whole(n.From)
}

// revives reports whether a piece of a compacted log may have records that this log has removed, together with what hid them: a later
// tombstone, or the entry of an aborted transaction. Other superseded records are harmless, since the cleaner removes them again.
func (n *need) revives(p *storage.Piece) bool {
	own, hiddenBelow := n.compaction, n.compaction.Removed
	if p.Transactional() {
		hiddenBelow = own.Changed
	}
	return len(p.Batches) > 0 && hiddenBelow > n.From && p.Compaction.Cleaned < hiddenBelow
}

// lacksRemovals reports whether a piece of a compacted log may lack a tombstone or marker that earlier records of this log still
// need (ADR 32).
func (n *need) lacksRemovals(p *storage.Piece) bool {
	own, theirs := n.compaction, p.Compaction
	if theirs.Removed <= n.From || p.Whole(n.From) || own.Cleaned >= theirs.Changed {
		return false
	}
	return n.transactionOpen || own.Cleaned < min(p.Next, theirs.Removed)
}
