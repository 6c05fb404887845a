package partition

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// Mover moves logs between a node's log directories while they are in use.
type Mover struct {
	*host
	dirs    *LogDirs
	limiter *RateLimiter

	mu    sync.Mutex // after Partition.moving; before the locks of the table, of LogDirs and of storage
	moves map[*Partition]*move
	// takingOver has the partitions whose copy is about to take over, with its directory. That cannot
	// be cancelled any more, whatever moves says by then.
	takingOver map[*Partition]*directory
}

func newMover(dirs *LogDirs) *Mover {
	return &Mover{
		host: dirs.host, dirs: dirs, limiter: NewRateLimiter(), moves: make(map[*Partition]*move), takingOver: make(map[*Partition]*directory),
	}
}

// move is a log that is being moved to another directory.
type move struct {
	partition *Partition
	to        *directory
	future    storage.Future
	ctx       context.Context
	cancel    context.CancelFunc
	// Mover.mu guards the rest.
	copy *storage.Move // nil before it has begun
}

// Move describes a log that is being moved.
type Move struct {
	Partition *Partition
	Directory string // the new one
	SizeBytes int64  // copied until now
	OffsetLag int64  // records that the copy lacks
}

// AlterDirectory starts to move a partition's log to another directory. It replaces an earlier
// move, and cancels it if the log is in that directory already. If the node has no such
// partition, it remembers the directory in case the partition comes, and returns ErrNoLocalReplica.
func (v *Mover) AlterDirectory(name model.TopicPartition, path string) error {
	path = filepath.Clean(path)
	to := v.dirs.named(path)
	if to == nil {
		return fmt.Errorf("%s: %w", path, ErrNoSuchDirectory)
	}
	if err := to.Disk.Err(); err != nil {
		return err
	}
	p, err := v.partitionToMove(name, to)
	if p == nil {
		return err
	}
	return v.beginMove(p, to)
}

// partitionToMove returns the partition if a move to the directory has to begin, and otherwise nil.
func (v *Mover) partitionToMove(name model.TopicPartition, to *directory) (*Partition, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	e := v.table.entry(name)
	p := e.partition
	switch {
	case e.offline != nil:
		return nil, ErrOffline
	case p == nil:
		v.dirs.prefer(name, to)
		return nil, ErrNoLocalReplica
	case !v.redirectLocked(p, to):
		return nil, nil //nolint:nilnil // it is there, or being moved there
	}
	return p, nil
}

// redirectLocked redirects a partition to a directory: it cancels a move to any other, and reports whether a new move has
// to begin.
func (v *Mover) redirectLocked(p *Partition, to *directory) bool {
	if m := v.moves[p]; m != nil {
		if m.to == to {
			return false
		}
		v.cancelLocked(m)
	}
	if home := v.takingOver[p]; home != nil {
		return home != to
	}
	return p.dir.Load() != to
}

// cancelLocked ends a move and removes its copy.
func (v *Mover) cancelLocked(m *move) {
	m.cancel()
	delete(v.moves, m.partition)
	if i := slices.Index(m.to.queue, m); i >= 0 { // it has not begun
		m.to.queue = slices.Delete(m.to.queue, i, i+1)
		m.to.partitions.Add(-1)
		m.future.Remove()
	}
}

// beginMove makes the directory for the copy, which a restart finds again, and queues the move.
func (v *Mover) beginMove(p *Partition, to *directory) error {
	future, err := to.Disk.NewFuture(p.name, p.topic)
	if err != nil {
		return err
	}
	p.State().rules.label(&v.options, future.Dir())
	m := &move{partition: p, to: to, future: future}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.table.get(p.name) != p || !v.redirectLocked(p, to) { // another request was quicker
		m.cancel()
		future.Remove()
		return nil
	}
	v.moves[p] = m
	to.partitions.Add(1)
	to.queue = append(to.queue, m)
	signal(to.wake)
	return nil
}

// resume starts a move that a restart has interrupted, or that was requested before the partition existed on this
// node.
func (v *Mover) resume(p *Partition) {
	v.mu.Lock()
	to := v.dirs.takePreferred(p.name)
	begins := to != nil && v.redirectLocked(p, to)
	v.mu.Unlock()
	if !begins {
		return
	}
	if err := v.beginMove(p, to); err != nil {
		v.logger.Error("Moving a partition to another log directory failed; it stays where it is",
			"partition", p.name, "to", to.Name, "error", err)
	}
}

// stop cancels a partition's move, if there is one.
func (v *Mover) stop(p *Partition) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if m := v.moves[p]; m != nil {
		v.cancelLocked(m)
	}
}

// All returns the logs that are being moved.
func (v *Mover) All() []Move {
	v.mu.Lock()
	defer v.mu.Unlock()
	var all []Move
	for p, m := range v.moves {
		found := Move{Partition: p, Directory: m.to.Name, OffsetLag: int64(p.log().EndOffset() - p.log().StartOffset())}
		if m.copy != nil {
			found.SizeBytes, found.OffsetLag = m.copy.Size(), max(0, int64(p.log().EndOffset()-m.copy.EndOffset()))
		}
		all = append(all, found)
	}
	return all
}

// run moves logs to a directory, one after the other, until ctx ends.
func (v *Mover) run(ctx context.Context, to *directory) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-to.wake:
		}
		for m := v.nextMove(to); m != nil && ctx.Err() == nil; m = v.nextMove(to) {
			stop := context.AfterFunc(ctx, m.cancel)
			v.runMove(ctx, m)
			stop()
		}
	}
}

func (v *Mover) nextMove(to *directory) *move {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(to.queue) == 0 {
		return nil
	}
	m := to.queue[0]
	to.queue = to.queue[1:]
	return m
}

// runMove moves a log. If the node stops meanwhile, the move begins again at the next start.
func (v *Mover) runMove(ctx context.Context, m *move) {
	p, began := m.partition, time.Now()
	p.moving.Lock()
	defer p.moving.Unlock()
	from := p.dir.Load()
	var err error
	stays := from == m.to // an earlier move away from here has failed while taking over
	if !stays {
		err = v.moveLog(m)
	}
	if stays || err != nil && ctx.Err() == nil && p.dir.Load() != m.to {
		m.future.Remove()
	}
	v.mu.Lock()
	if v.moves[p] == m {
		delete(v.moves, p)
	}
	delete(v.takingOver, p)
	m.to.partitions.Add(-1)
	if p.dir.Load() == m.to && from != m.to {
		v.table.addLocation(p.name, m.to)
		v.table.removeLocation(p.name, from)
	}
	v.mu.Unlock()
	cancelled := m.ctx.Err() != nil
	m.cancel()
	switch {
	case stays:
	case err == nil:
		v.logger.Info("Moved a partition to another log directory", "partition", p.name, "from", from.Name, "to", m.to.Name,
			"bytes", p.log().Size(), "took", time.Since(began).Round(time.Millisecond))
	case cancelled, errors.Is(err, storage.ErrClosed), errors.Is(err, storage.ErrFenced), errors.Is(err, ErrClosed):
		v.logger.Info("A partition's move to another log directory has ended early", "partition", p.name, "to", m.to.Name, "reason", err)
	case isDamage(err):
		p.reportDamage(err)
	default:
		v.logger.Error("Moving a partition to another log directory failed; it stays where it is",
			"partition", p.name, "to", m.to.Name, "error", err)
	}
}

// moveBehindMax is how many bytes the copy may lag when appends are blocked to copy the rest: a few milliseconds'
// worth.
const moveBehindMax = 1 << 20

// moveLog copies the log while it is in use, and then has the copy take over.
func (v *Mover) moveLog(m *move) error {
	p := m.partition
	if err := errors.Join(p.failure(), m.ctx.Err()); err != nil {
		return err
	}
	copied, err := p.log().StartMove(m.future, v.limiter.Wait)
	if err != nil {
		return err
	}
	v.mu.Lock()
	m.copy = copied
	v.mu.Unlock()
	if err := v.copyLog(m, copied); err != nil {
		return err
	}
	return copied.Retire()
}

// copyLog catches the copy up, and switches the partition over to it.
func (v *Mover) copyLog(m *move, copied *storage.Move) error {
	if err := catchUp(m.ctx, copied); err != nil {
		return err
	}
	defer copied.HoldCleaner()()
	// The cleaner may have taken its time and replaced many segments.
	if err := catchUp(m.ctx, copied); err != nil {
		return err
	}
	if err := copied.AdvanceRecoveryPoint(); err != nil {
		return err
	}
	if err := v.commitMove(m); err != nil {
		return err
	}
	return m.partition.switchTo(m.to, copied)
}

// commitMove marks a move as past the point where it can be cancelled. It fails if the move was cancelled already.
func (v *Mover) commitMove(m *move) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := m.ctx.Err(); err != nil {
		return err
	}
	v.takingOver[m.partition] = m.to
	return nil
}

func catchUp(ctx context.Context, copied *storage.Move) error {
	for {
		if behind, err := copied.Copy(ctx); err != nil || behind <= moveBehindMax {
			return err
		}
	}
}

// switchTo has a copy of the log take over. Meanwhile nobody appends and the role does not
// change. Readers finish in the old log and go on in the new one.
func (p *Partition) switchTo(to *directory, copied *storage.Move) error {
	p.Streams.receiving.Lock()
	defer p.Streams.receiving.Unlock()
	p.role.Lock()
	defer p.role.Unlock()
	if err := p.failure(); err != nil {
		return err
	}
	err := copied.Finish(p.durableTo, func(log *storage.Log) {
		p.current.Store(log)
		p.dir.Store(to)
	})
	if err == nil {
		p.durableTo(0) // everything is durable, and the old log reports nothing any more
		p.pushAck()
	}
	return err
}
