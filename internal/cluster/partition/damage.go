package partition

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
)

// reportDamage reports a corrupt log to the node (Options.Damaged) if the partition has other replicas, and returns
// whether it did. The node then drops this replica instead of truncating it: a single replica cannot know that the
// records it has lost were uncommitted.
func (s *Set) reportDamage(name model.TopicPartition, replicas int, err error) bool {
	if !isDamage(err) || replicas < 2 || s.options.Damaged == nil {
		return false
	}
	s.options.Damaged(name, err)
	return true
}

// isDamage reports whether an error means that data on disk is corrupt.
func isDamage(err error) bool {
	_, corrupt := errors.AsType[*storage.CorruptError](err)
	return corrupt || errors.Is(err, record.ErrCorrupt)
}

// goOfflineLocked takes the partition offline on this node after its log has failed. It does nothing if the partition
// was closed meanwhile, as by a cancelled reassignment, because that explains the failure.
func (p *Partition) goOfflineLocked(err error) {
	if p.mu.failed != nil {
		return
	}
	p.failLocked(ErrOffline)
	if !p.set.reportDamage(p.name, p.state.Load().ReplicaCount(), err) {
		go p.set.takeOffline(p, err) // it takes the set's lock, which must not be taken under mu
	}
}

// takeOffline is setOffline for a partition that was open. Another one may have its name by now.
func (s *Set) takeOffline(p *Partition, why error) {
	s.mu.Lock()
	open := s.open[p.name] == p
	if open {
		s.removeOpenLocked(p.name)
		s.offline[p.name] = why
	}
	s.mu.Unlock()
	if open {
		s.logger.Error("Partition is offline", "partition", p.name, "error", why)
	}
}

// verifyRead verifies the CRCs of batches before a consumer gets them, if the partition has other replicas that can
// serve the consumer once this one is dropped. The batches end before bound. damage is the corruption that the read
// has already found, or nil.
func (p *Partition) verifyRead(batches []byte, bound model.Offset, damage error) error {
	replicas := p.state.Load().ReplicaCount()
	if replicas < 2 {
		return damage
	}
	found := damage
	if found == nil {
		found = checkBatches(batches, bound)
	}
	if found == nil || !p.set.reportDamage(p.name, replicas, found) {
		return damage // no better replica exists; the consumer checks the CRCs itself
	}
	p.fail(ErrOffline)
	return ErrOffline
}

// checkBatches verifies the checksums of batches from the disk, which end before bound, and that
// they follow each other. Checksums do not cover the base offset and the leader epoch.
func checkBatches(batches []byte, bound model.Offset) error {
	next, epoch := model.Offset(0), model.LeaderEpoch(0)
	for rest := batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err == nil {
			err = b.CheckCRC()
		}
		switch {
		case err != nil:
		case b.BaseOffset() < next, b.NextOffset() > bound:
			err = fmt.Errorf("offsets %d to %d after %d and below %d: %w", b.BaseOffset(), b.LastOffset(), next, bound, record.ErrCorrupt)
		case b.LeaderEpoch() < epoch:
			err = fmt.Errorf("leader epoch %d after %d: %w", b.LeaderEpoch(), epoch, record.ErrCorrupt)
		default:
			next, epoch = b.NextOffset(), b.LeaderEpoch()
		}
		if err != nil {
			return fmt.Errorf("batch at byte %d of %d: %w", len(batches)-len(rest), len(batches), err)
		}
		rest = after
	}
	return nil
}
