package partition

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// move is a log that is being moved to another directory.
type move struct {
	partition *Partition
	to        *directory
	future    storage.Future
	ctx       context.Context
	cancel    context.CancelFunc
	// Set.mu guards the rest.
	copy *storage.Move // nil before it has begun
}

// Move describes a log that is being moved.
type Move struct {
	Partition *Partition
	Directory string // the new one
	SizeBytes int64  // copied until now
	OffsetLag int64  // records that the copy lacks
}

// preferredMax limits the partitions that are not on this node yet and have a directory chosen
// for them.
const preferredMax = 100_000

// AlterDirectory starts to move a partition's log to another directory. It replaces an earlier
// move, and cancels it if the log is in that directory already. If the node has no such
// partition, it remembers the directory in case the partition comes, and returns ErrNoLocalReplica.
func (s *Set) AlterDirectory(name model.TopicPartition, path string) error {
	path = filepath.Clean(path)
	i := slices.IndexFunc(s.directories, func(d *directory) bool { return d.Name == path })
	if i < 0 {
		return fmt.Errorf("%s: %w", path, ErrNoSuchDirectory)
	}
	to := s.directories[i]
	if err := to.Disk.Err(); err != nil {
		return err
	}
	p, err := s.partitionToMove(name, to)
	if p == nil {
		return err
	}
	return s.beginMove(p, to)
}

// partitionToMove returns the partition if a move to the directory has to begin, and otherwise nil.
func (s *Set) partitionToMove(name model.TopicPartition, to *directory) (*Partition, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.open[name]
	switch {
	case s.offline[name] != nil:
		return nil, ErrOffline
	case p == nil:
		if len(s.preferred) < preferredMax {
			s.preferred[name] = to
		}
		return nil, ErrNoLocalReplica
	case !s.redirectLocked(p, to):
		return nil, nil //nolint:nilnil // it is there, or being moved there
	}
	return p, nil
}

// redirectLocked redirects a partition to a directory: it cancels a move to any other, and reports whether a new move has
// to begin.
func (s *Set) redirectLocked(p *Partition, to *directory) bool {
	if m := s.moves[p]; m != nil {
		if m.to == to {
			return false
		}
		s.cancelLocked(m)
	}
	if home := s.takingOver[p]; home != nil {
		return home != to
	}
	return p.dir.Load() != to
}

// cancelLocked ends a move and removes its copy.
func (s *Set) cancelLocked(m *move) {
	m.cancel()
	delete(s.moves, m.partition)
	if i := slices.Index(m.to.queue, m); i >= 0 { // it has not begun
		m.to.queue = slices.Delete(m.to.queue, i, i+1)
		m.to.partitions--
		m.future.Remove()
	}
}

// beginMove makes the directory for the copy, which a restart finds again, and queues the move.
func (s *Set) beginMove(p *Partition, to *directory) error {
	future, err := to.Disk.NewFuture(p.name, p.topic)
	if err != nil {
		return err
	}
	if p.State().Mirror != nil {
		p.markIncarnation(future.Dir())
	}
	m := &move{partition: p, to: to, future: future}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open[p.name] != p || !s.redirectLocked(p, to) { // another request was quicker
		m.cancel()
		future.Remove()
		return nil
	}
	s.moves[p] = m
	to.partitions++
	to.queue = append(to.queue, m)
	signal(to.wake)
	return nil
}

// resumeMove starts a move that a restart has interrupted, or that was requested before the partition existed on this
// node.
func (s *Set) resumeMove(p *Partition) {
	s.mu.Lock()
	to := s.preferred[p.name]
	delete(s.preferred, p.name)
	begins := to != nil && s.redirectLocked(p, to)
	s.mu.Unlock()
	if !begins {
		return
	}
	if err := s.beginMove(p, to); err != nil {
		s.logger.Error("Moving a partition to another log directory failed; it stays where it is",
			"partition", p.name, "to", to.Name, "error", err)
	}
}

// stopMove cancels a partition's move, if there is one.
func (s *Set) stopMove(p *Partition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m := s.moves[p]; m != nil {
		s.cancelLocked(m)
	}
}

// Moves returns the logs that are being moved.
func (s *Set) Moves() []Move {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var all []Move
	for p, m := range s.moves {
		found := Move{Partition: p, Directory: m.to.Name, OffsetLag: int64(p.log().EndOffset() - p.log().StartOffset())}
		if m.copy != nil {
			found.SizeBytes, found.OffsetLag = m.copy.Size(), max(0, int64(p.log().EndOffset()-m.copy.EndOffset()))
		}
		all = append(all, found)
	}
	return all
}

// moveLoop moves logs to a directory, one after the other, until ctx ends.
func (s *Set) moveLoop(ctx context.Context, to *directory) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-to.wake:
		}
		for m := s.nextMove(to); m != nil && ctx.Err() == nil; m = s.nextMove(to) {
			stop := context.AfterFunc(ctx, m.cancel)
			s.runMove(ctx, m)
			stop()
		}
	}
}

func (s *Set) nextMove(to *directory) *move {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(to.queue) == 0 {
		return nil
	}
	m := to.queue[0]
	to.queue = to.queue[1:]
	return m
}

// runMove moves a log. If the node stops meanwhile, the move begins again at the next start.
func (s *Set) runMove(ctx context.Context, m *move) {
	p, began := m.partition, time.Now()
	p.moving.Lock()
	defer p.moving.Unlock()
	from := p.dir.Load()
	var err error
	stays := from == m.to // an earlier move away from here has failed while taking over
	if !stays {
		err = s.moveLog(m)
	}
	if stays || err != nil && ctx.Err() == nil && p.dir.Load() != m.to {
		m.future.Remove()
	}
	s.mu.Lock()
	if s.moves[p] == m {
		delete(s.moves, p)
	}
	delete(s.takingOver, p)
	m.to.partitions--
	if p.dir.Load() == m.to && from != m.to {
		s.removeLocationLocked(p.name, from)
		s.addLocationLocked(p.name, m.to)
	}
	s.mu.Unlock()
	cancelled := m.ctx.Err() != nil
	m.cancel()
	switch {
	case stays:
	case err == nil:
		s.logger.Info("Moved a partition to another log directory", "partition", p.name, "from", from.Name, "to", m.to.Name,
			"bytes", p.log().Size(), "took", time.Since(began).Round(time.Millisecond))
	case cancelled, errors.Is(err, storage.ErrClosed), errors.Is(err, storage.ErrFenced), errors.Is(err, ErrClosed):
		s.logger.Info("A partition's move to another log directory has ended early", "partition", p.name, "to", m.to.Name, "reason", err)
	case isDamage(err):
		p.reportDamage(err)
	default:
		s.logger.Error("Moving a partition to another log directory failed; it stays where it is",
			"partition", p.name, "to", m.to.Name, "error", err)
	}
}

// moveBehindMax is how many bytes the copy may lag when appends are blocked to copy the rest: a few milliseconds'
// worth.
const moveBehindMax = 1 << 20

// moveLog copies the log while it is in use, and then has the copy take over.
func (s *Set) moveLog(m *move) error {
	p := m.partition
	if err := errors.Join(p.failure(), m.ctx.Err()); err != nil {
		return err
	}
	copied, err := p.log().StartMove(m.future, s.moveLimiter.Wait)
	if err != nil {
		return err
	}
	s.mu.Lock()
	m.copy = copied
	s.mu.Unlock()
	if err := s.copyLog(m, copied); err != nil {
		return err
	}
	return copied.Retire()
}

// copyLog catches the copy up, and switches the partition over to it.
func (s *Set) copyLog(m *move, copied *storage.Move) error {
	if err := catchUp(m.ctx, copied); err != nil {
		return err
	}
	defer copied.HoldCleaner()()
	// The cleaner may have taken its time and replaced many segments.
	if err := catchUp(m.ctx, copied); err != nil {
		return err
	}
	if err := copied.Checkpoint(); err != nil {
		return err
	}
	if err := s.commitMove(m); err != nil {
		return err
	}
	return m.partition.switchTo(m.to, copied)
}

// commitMove marks a move as past the point where it can be cancelled. It fails if the move was cancelled already.
func (s *Set) commitMove(m *move) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := m.ctx.Err(); err != nil {
		return err
	}
	s.takingOver[m.partition] = m.to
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
	p.receiving.Lock()
	defer p.receiving.Unlock()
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

// removeFuture removes an unfinished copy that a restart has interrupted. The move begins again once the partition is
// open.
func (s *Set) removeFuture(d *directory, dir string) error {
	name, known, ok := storage.ParseFutureDir(dir)
	if !ok {
		return nil
	}
	if err := storage.SetForRemoval(s.options.FS, d.Path, dir, name); err != nil {
		return fmt.Errorf("remove the unfinished copy %s: %w", filepath.Join(d.Path, dir), err)
	}
	if known {
		s.mu.Lock()
		s.preferred[name] = d
		s.mu.Unlock()
	}
	return nil
}

// endTakeover finishes a move that a restart has interrupted after the copy had taken over, by removing the original.
// It returns the directories that still have the partition's name.
func (s *Set) endTakeover(name model.TopicPartition, at []*directory) ([]*directory, error) {
	for _, d := range at {
		took, err := storage.TookOver(s.options.FS, d.dir(name))
		if err != nil {
			return nil, fmt.Errorf("look into %s: %w", d.dir(name), err)
		}
		if !took {
			continue
		}
		rest, err := s.removeReplaced(name, d, at)
		if err != nil {
			return nil, err
		}
		return rest, storage.EndTakeover(s.options.FS, d.dir(name))
	}
	return at, nil
}

// removeReplaced removes the original of a copy, and returns the other directories with something
// of that name.
func (s *Set) removeReplaced(name model.TopicPartition, taken *directory, at []*directory) ([]*directory, error) {
	topic, err := storage.ReadTopicID(s.options.FS, taken.dir(name))
	if err != nil {
		return nil, err
	}
	rest := []*directory{taken}
	for _, d := range at {
		if d == taken {
			continue
		}
		other, err := storage.ReadTopicID(s.options.FS, d.dir(name))
		if err != nil {
			return nil, err
		}
		if other != topic {
			rest = append(rest, d)
			continue
		}
		if err := storage.SetForRemoval(s.options.FS, d.Path, name.String(), name); err != nil {
			return nil, fmt.Errorf("remove %s, which has moved to %s: %w", d.dir(name), taken.Name, err)
		}
	}
	return rest, nil
}
