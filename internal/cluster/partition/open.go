package partition

import (
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// serve opens a replica's log if necessary, and gives it its role.
func (r *reconciler) serve(s *subject) {
	if s.err != nil || s.plan.Outcome == lifecycle.Offline {
		return
	}
	p, to := s.partition, s.to
	if p == nil {
		p, s.err = r.open(s)
		if s.err != nil {
			return
		}
	}
	before := p.State()
	s.err = p.applyRole(to)
	if s.err != nil {
		p.fail(ErrOffline)
		r.detach(p)
		p.moving.Lock()
		defer p.moving.Unlock()
		s.partition = p
		r.closeLog(s)
		return
	}
	if s.partition == nil {
		r.table.update(to.name, func(e *entry) { e.partition, e.offline = p, nil })
		r.options.Peers.Opened(p)
		r.Moves.resume(p)
	}
	after := p.State()
	if before.Leading != after.Leading || after.Leading && before.LeaderEpoch != after.LeaderEpoch {
		r.notifyRoleChange(RoleChange{Name: to.name, Leading: after.Leading, Epoch: after.LeaderEpoch})
	}
}

// notifyRoleChange logs a role change and calls Options.RoleChanged.
func (r *reconciler) notifyRoleChange(change RoleChange) {
	r.logger.Debug("partition role changed", "partition", change.Name, "leading", change.Leading, "epoch", change.Epoch)
	if r.options.RoleChanged != nil {
		r.options.RoleChanged(change)
	}
}

// open opens a replica's log.
func (r *reconciler) open(s *subject) (*Partition, error) {
	at, to := s.at, s.to
	p := newPartition(r.Set, to.name, to.topic)
	if err := p.loadFeatures(at.dir(to.name), to); err != nil {
		return nil, err
	}
	undeleted := s.facts.Unused // a soft-deleted log was closed without a new recovery point
	log, recovered, err := storage.Open(storage.Options{
		FS: r.options.FS, Disk: at.Disk, Dir: at.dir(to.name), TopicPartition: to.name,
		Config: logConfig(*to.values), Logger: r.logger, CleanShutdown: at.CleanShutdown && !undeleted,
		Durable: p.durableTo, Reported: p.pushAck, KeepDamaged: true,
	})
	if err != nil {
		return nil, err
	}
	known := r.normalEpochs.knownBefore(s.id)
	if err = r.checkEnd(to, at, log.EndOffset(), known.committed); err == nil {
		err = r.checkEpochs(to, log, known)
	}
	if err != nil {
		return nil, errors.Join(err, log.Close())
	}
	if recovered.BytesCut > 0 || recovered.SegmentsCut > 0 {
		r.logger.Warn("Recovered a log and truncated its torn end", "partition", to.name,
			"bytes_cut", recovered.BytesCut, "segments_cut", recovered.SegmentsCut, "end", log.EndOffset())
	}
	if !recovered.Clean && !undeleted {
		s.recovered = &recovered
	}
	p.dir.Store(at)
	p.current.Store(log)
	p.mu.Lock() // a sync may be reported already
	defer p.mu.Unlock()
	p.mu.replica = replica.New(replica.Options{
		Node: r.node, BrokerEpoch: to.brokerEpoch, Log: replicaLog{p}, DurableEnd: log.DurableEnd(),
		NormalEpoch: known.normal, Committed: known.committed, LagMax: r.options.LagMax,
		Crashed: !at.CleanShutdown && !r.started,
	})
	return p, nil
}

// errEndsEarly reports a log that lacks records which this node knew to be committed.
var errEndsEarly = errors.New("the log ends too early")

// checkEnd returns errEndsEarly if an election would rely on a log that lacks committed records. A mirror's cut may have removed them.
// An only replica goes on, with a possible loss.
func (r *reconciler) checkEnd(to *placement, at *directory, end, committed model.Offset) error {
	cut := to.view.Cut.Epoch > max(r.normalEpochs.of(to.id()), 0)
	if end >= committed || cut || !to.next.Trusts(r.node) {
		return nil
	}
	if to.next.ReplicaCount() == 1 {
		return noteShortOnlyReplica(r.options.PossibleLosses, to, at.CleanShutdown)
	}
	return fmt.Errorf("%w: at offset %d, and it had committed records up to %d", errEndsEarly, end, committed)
}

// lossFromOpening returns how the subject's log lacks records, if that is why it could not be opened.
func (s *subject) lossFromOpening() lifecycle.Loss {
	switch {
	case s.at == nil, s.facts.Log == lifecycle.Open:
	case errors.Is(s.err, errEndsEarly):
		return lifecycle.Incomplete
	case isDamage(s.err):
		return lifecycle.Unusable
	}
	return lifecycle.NoLoss
}

// takeLossFromOpening reports whether the subject has failed because its log lacks records. It then has the facts for a new plan.
func (s *subject) takeLossFromOpening() bool {
	kind := s.lossFromOpening()
	if kind == lifecycle.NoLoss {
		return false
	}
	s.loss = loss{kind: kind, cause: s.err, epoch: model.NoLeaderEpoch}
	f := &s.facts
	f.Log, f.Kept, f.Earlier, f.Loss, f.LossEpochOver = lifecycle.Closed, lifecycle.NotKept, false, kind, true
	s.inTheWay, s.err = nil, nil
	return true
}

// logRecovery logs how much a start after a crash had to check.
func (r *reconciler) logRecovery(all []*subject, took time.Duration) {
	var logs int
	var checked, cut int64
	for _, s := range all {
		if s.recovered != nil {
			logs, checked, cut = logs+1, checked+s.recovered.BytesChecked, cut+s.recovered.BytesCut
		}
	}
	if logs > 0 {
		r.logger.Info("Recovered after an unclean shutdown", "partitions", logs,
			"bytes_checked", checked, "bytes_cut", cut, "took", took.Round(time.Millisecond))
	}
}
