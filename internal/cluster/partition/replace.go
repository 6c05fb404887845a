package partition

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/retry"
)

// A replica that lacks records is replaced while the node goes on (ADR 39):
//
//  1. The loss is noted here. A replica that cannot be opened, or lacks its newest records, stays closed, and so out of elections.
//  2. The controller marks it lost, in a new leader epoch. That voids all that it has acknowledged.
//  3. Apply finds it lost. An unreadable log is set aside, but only once another replica leads.
//  4. It copies the leader's log, and the leader readmits it.
//
// No file changes before step 3, so after a crash the loss is found again, or the metadata has it already.

// lossKind says how a replica lacks records.
type lossKind uint8

const (
	// incomplete is a log that is missing or ends too early. It can go on from where it is.
	incomplete lossKind = iota + 1
	// partlyUnreadable is an open log with damage. It serves its other records until it can be replaced.
	partlyUnreadable
	// unusable is a log that cannot be opened, or cannot go on.
	unusable
	// ofLeader is no loss of this replica: its leader lacks committed records.
	ofLeader
)

// loss is a replica that lacks records.
type loss struct {
	kind  lossKind
	topic model.TopicID
	cause error
	// epoch is the last leader epoch in which the log took part; for ofLeader, the one that it refuses.
	epoch model.LeaderEpoch
	// due is set while the controller has to be told.
	due bool
}

// losses has the losses that are not dealt with yet.
type losses struct {
	wake chan struct{} // capacity 1

	mu  sync.Mutex // a leaf
	all map[model.TopicPartition]loss
}

// note records a loss, and reports whether it is news.
func (l *losses) note(name model.TopicPartition, found loss) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if known, ok := l.all[name]; ok && known.topic == found.topic && known.kind != ofLeader &&
		(known.kind >= found.kind || found.kind == ofLeader) {
		return false
	}
	found.due = true
	l.all[name] = found
	signal(l.wake)
	return true
}

func (l *losses) of(name model.TopicPartition) (loss, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	found, ok := l.all[name]
	return found, ok
}

func (l *losses) snapshot() map[model.TopicPartition]loss {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.all)
}

// update changes a loss, if it is still there.
func (l *losses) update(name model.TopicPartition, change func(*loss)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if found, ok := l.all[name]; ok {
		change(&found)
		l.all[name] = found
	}
}

// reportAgain has the controller told of a loss again.
func (l *losses) reportAgain(name model.TopicPartition) {
	l.update(name, func(found *loss) { found.due = true })
	signal(l.wake)
}

func (l *losses) end(name model.TopicPartition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.all, name)
}

// forgetLosses drops the losses of partitions that this node no longer has.
func (s *Set) forgetLosses(image *meta.Image) {
	for name, l := range s.losses.snapshot() {
		if t := image.Topics.ByID(l.topic); t == nil || !slices.Contains(t.Partitions[name.Partition].Replicas, s.node) {
			s.losses.end(name)
		}
	}
}

// handleLosses takes step 3 for those placements that have a loss, and leaves out those whose logs stay closed.
func (s *Set) handleLosses(placements []placement) []placement {
	kept := placements[:0]
	for i := range placements {
		to := &placements[i]
		if s.Get(to.name) == nil {
			s.checkPresent(to)
		}
		if l, ok := s.losses.of(to.name); !ok || s.handleLoss(to, l) {
			kept = append(kept, *to)
		}
	}
	return kept
}

// handleLoss reports whether the placement is to be applied.
func (s *Set) handleLoss(to *placement, l loss) bool {
	p, trusted, led := s.Get(to.name), to.next.Trusts(s.node), to.next.Leader != model.NoNode
	if p != nil && l.kind != ofLeader {
		l.epoch = p.State().LeaderEpoch
		s.losses.update(to.name, func(known *loss) { known.epoch = l.epoch })
	}
	switch {
	case l.kind == ofLeader && to.next.LeaderEpoch == l.epoch && trusted:
		return true
	case l.kind == ofLeader, l.kind == incomplete && !trusted:
		s.losses.end(to.name)
		return true
	case !trusted && led && to.next.LeaderEpoch > l.epoch:
		return s.replace(to, l)
	case trusted || led:
		s.losses.reportAgain(to.name)
	}
	if l.kind == partlyUnreadable {
		return true
	}
	s.closeDamaged(to.name)
	s.keepOffline(to.name, l.cause)
	return false
}

// noteUnusable handles a log that cannot be opened, and reports whether it has been set aside already.
func (s *Set) noteUnusable(to *placement, cause error) bool {
	l := loss{kind: unusable, topic: to.topic, cause: cause, epoch: model.NoLeaderEpoch}
	if !to.next.Trusts(s.node) && to.next.Leader != model.NoNode {
		to.made = nil
		return s.replace(to, l)
	}
	s.noteLoss(to.name, l)
	return false
}

// replace sets a damaged log aside, so that the replica begins anew. It reports whether that has succeeded.
func (s *Set) replace(to *placement, l loss) bool {
	s.closeDamaged(to.name)
	for _, d := range s.locationsOf(to.name) {
		aside, err := d.Disk.SetDamagedAside(to.name)
		if err != nil {
			s.keepOffline(to.name, err)
			return false
		}
		s.removeLocation(to.name, d)
		s.asides.add(aside)
		s.logger.Warn("Set a damaged replica aside; it is copied again from its leader",
			"partition", to.name, "leader", to.next.Leader, "dir", aside.Path, "damage", l.cause)
	}
	s.losses.end(to.name)
	return true
}

// closeDamaged takes a partition out of service and closes its log, if it is open.
func (s *Set) closeDamaged(name model.TopicPartition) {
	if s.Get(name) == nil {
		return
	}
	p := s.detach(name)
	p.moving.Lock()
	defer p.moving.Unlock()
	if err := p.log().Close(); err != nil {
		s.logger.Warn("A damaged log was not closed properly", "partition", name, "error", err)
	}
}

// keepOffline is setOffline for a cause that has been logged.
func (s *Set) keepOffline(name model.TopicPartition, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.offline[name] = why
}

// reportRetry is the pause before a report is repeated that the controller has not answered.
const reportRetry = 500 * time.Millisecond

// reportLoop takes step 2, until ctx ends.
func (s *Set) reportLoop(ctx context.Context) {
	var retry <-chan time.Time
	for {
		select {
		case <-s.losses.wake:
		case <-retry:
		case <-ctx.Done():
			return
		}
		retry = nil
		if !s.reportDue(ctx) {
			retry = time.After(reportRetry)
		}
	}
}

// reportDue submits the losses that are due, and reports whether the controller has answered.
func (s *Set) reportDue(ctx context.Context) bool {
	due := s.losses.snapshot()
	maps.DeleteFunc(due, func(_ model.TopicPartition, l loss) bool { return !l.due })
	if len(due) == 0 || s.options.Metadata == nil {
		return true
	}
	answered := true
	for names := range slices.Chunk(slices.Collect(maps.Keys(due)), startsAtOnce) {
		var command controller.MarkReplicasLost
		for _, name := range names {
			l := due[name]
			s.losses.update(name, func(known *loss) { known.due = false })
			command.Replicas = append(command.Replicas, controller.LostReplica{
				Topic: l.topic, Partition: name.Partition, IfReplaceable: l.kind == partlyUnreadable,
				OfLeader: l.kind == ofLeader, LeaderEpoch: l.epoch,
			})
		}
		err := s.markLost(ctx, command)
		for _, name := range names {
			switch {
			case errors.Is(err, ErrControllerTooOld):
				s.reportToNode(name, due[name])
			case err != nil:
				answered = false
				s.losses.update(name, func(known *loss) { known.due = true })
			}
		}
	}
	return answered
}

// reportToNode passes a loss to Options.Damaged, if the controller of this release would have marked the replica.
func (s *Set) reportToNode(name model.TopicPartition, l loss) {
	image := s.image.Load()
	t := image.Topics.ByID(l.topic)
	if t == nil || l.kind == ofLeader || s.options.Damaged == nil {
		return
	}
	if p := &t.Partitions[name.Partition]; controller.Replaceable(image, p, s.node) {
		s.options.Damaged(name, l.cause)
	}
}

// ErrControllerTooOld reports that the active controller runs a release that cannot mark single replicas as lost.
var ErrControllerTooOld = errors.New("the active controller runs an earlier release")

// MarkAllLost has the controller mark every replica of this node as lost that has others to catch up with. It is called after the
// first Apply, and before the node is unfenced. It returns when that is committed, or ctx has ended.
func (s *Set) MarkAllLost(ctx context.Context) error {
	for {
		err := s.markLost(ctx, controller.MarkReplicasLost{All: true, Replicas: s.missingSoftDeleted()})
		if err == nil || errors.Is(err, ErrControllerTooOld) {
			return err
		}
		if retry.Sleep(ctx, reportRetry) != nil {
			return fmt.Errorf("have this node's replicas marked as lost: %w", err)
		}
	}
}

func (s *Set) markLost(ctx context.Context, command controller.MarkReplicasLost) error {
	self := s.image.Load().Brokers.ByID(s.node)
	if self == nil {
		return errors.New("this node is not registered")
	}
	command.Node, command.BrokerEpoch = s.node, self.Epoch
	ctx, cancel := context.WithTimeout(ctx, confirmWait)
	defer cancel()
	_, err := s.options.Metadata.Submit(ctx, command)
	if refused, ok := errors.AsType[*wire.Error](err); ok && refused.Code == wire.CodeOf(kerr.UnsupportedVersion) {
		return ErrControllerTooOld
	}
	return err
}
