package partition

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// byDirectory groups the subjects that have not failed by the log directory that in returns. It leaves out those for which that is nil.
func byDirectory(all []*subject, in func(*subject) *directory) map[*directory][]*subject {
	var groups map[*directory][]*subject
	for _, s := range all {
		if d := in(s); d != nil && s.err == nil {
			if groups == nil {
				groups = make(map[*directory][]*subject)
			}
			groups[d] = append(groups[d], s)
		}
	}
	return groups
}

// changeLogs carries out Plan.ForgetEpoch and Plan.Log.
func (r *reconciler) changeLogs(all []*subject) {
	for _, s := range all {
		if p := s.partition; p != nil && s.plan.Log != lifecycle.LeaveLog {
			r.detach(p)
			p.moving.Lock()
			defer p.moving.Unlock()
			s.at = p.dir.Load()
		}
		if s.plan.ForgetEpoch {
			s.err = r.normalEpochs.forget(s.id)
		}
		if s.err == nil {
			s.err = r.changeLog(s)
		}
	}
	withStep := func(step lifecycle.LogStep) map[*directory][]*subject {
		return byDirectory(all, func(s *subject) *directory {
			if s.plan.Log != step {
				return nil
			}
			return s.at
		})
	}
	for d, some := range withStep(lifecycle.SoftDelete) {
		r.leftName(d, some, r.softDelete(d, some))
	}
	for d, some := range withStep(lifecycle.Delete) {
		r.leftName(d, some, deleteLogs(d, some))
	}
}

// changeLog carries out the values of Plan.Log that are not done for many logs at once.
func (r *reconciler) changeLog(s *subject) error {
	switch s.plan.Log {
	case lifecycle.LeaveLog, lifecycle.Delete, lifecycle.SoftDelete:
	case lifecycle.Close:
		r.closeLog(s)
	case lifecycle.Relabel:
		r.logger.Warn("A partition's partition.metadata is missing or damaged, and is written again", "partition", s.name)
		return storage.WriteTopicID(r.options.FS, s.at.dir(s.name), s.id.topic)
	case lifecycle.SetAsideStray:
		return r.setAside(s, storage.AsideStray, "the metadata no longer has this copy of the partition")
	case lifecycle.SetAsideForeign:
		return r.setAside(s, storage.AsideForeign, "it belongs to another topic of that name")
	case lifecycle.SetAsideDamaged:
		return r.setDamageAside(s)
	}
	return nil
}

// setDamageAside sets a damaged log aside. The segments before the damage stay if that is possible, and then need no new directory.
func (r *reconciler) setDamageAside(s *subject) error {
	r.closeLog(s)
	dir, shortened, err := s.at.Disk.SetDamagedEndAside(s.name, s.loss.cause)
	if err == nil && !shortened {
		return r.setAside(s, storage.AsideDamaged, fmt.Sprintf("it is damaged, and is copied again from node %d: %v", s.to.next.Leader, s.loss.cause))
	}
	if shortened {
		s.plan.Outcome = lifecycle.Serve
		r.logger.Warn("Set the damaged end of a replica aside; it is copied again from its leader",
			"partition", s.name, "leader", s.to.next.Leader, "dir", dir, "damage", s.loss.cause)
	}
	return err
}

// detach takes a partition out of service for good. Its log stays open.
func (r *reconciler) detach(p *Partition) {
	r.table.update(p.name, func(e *entry) { e.partition = nil })
	p.detached.Store(true)
	p.fail(ErrClosed)
	r.options.Peers.Forget(p)
	if state := p.State(); state.Leading {
		r.notifyRoleChange(RoleChange{Name: p.name, Epoch: state.LeaderEpoch})
	}
	r.Moves.stop(p)
}

// closeLog closes the log of a detached partition, if there is one. A log that has failed may not close properly.
func (r *reconciler) closeLog(s *subject) {
	if s.partition == nil {
		return
	}
	if err := s.partition.log().Close(); err != nil {
		r.logger.Warn("A log was not closed properly", "partition", s.name, "error", err)
	}
	s.partition = nil
}

func (r *reconciler) setAside(s *subject, kind storage.AsideKind, why string) error {
	r.closeLog(s)
	at := s.at
	s.at = nil
	return r.Dirs.setAside(at, s.name, kind, why)
}

// leftName records the result of a step that renames the directories of some subjects.
func (r *reconciler) leftName(d *directory, some []*subject, err error) {
	for _, s := range some {
		s.err = err
		if err == nil {
			r.table.removeLocation(s.name, d)
		}
	}
}

func (r *reconciler) softDelete(d *directory, some []*subject) error {
	topics := make(map[model.TopicPartition]model.TopicID, len(some))
	for _, s := range some {
		topics[s.name] = s.id.topic
	}
	deleted, err := d.Disk.SoftDelete(topics)
	for _, k := range deleted {
		r.Dirs.softDeleted.add(softDeletedLog{k, d})
	}
	return err
}

func deleteLogs(d *directory, some []*subject) (err error) {
	var open []*storage.Log
	for _, s := range some {
		if s.partition != nil {
			open = append(open, s.partition.log())
		} else {
			err = errors.Join(err, d.Disk.DeleteClosed(s.name))
		}
	}
	return errors.Join(err, d.Disk.Delete(open...))
}

// withKeptStep groups the subjects by the log directory of their soft-deleted logs.
func withKeptStep(all []*subject, step lifecycle.KeptStep) map[*directory][]*subject {
	return byDirectory(all, func(s *subject) *directory {
		if s.plan.Kept != step {
			return nil
		}
		return s.kept.at
	})
}

// purge removes the soft-deleted logs that are planned to go.
func (r *reconciler) purge(all []*subject) {
	for d, some := range withKeptStep(all, lifecycle.Purge) {
		logs := make([]storage.SoftDeletedLog, len(some))
		for i, s := range some {
			logs[i] = s.kept.SoftDeletedLog
		}
		err := d.Disk.Purge(logs)
		for _, s := range some {
			s.err = err
			if err == nil {
				r.Dirs.softDeleted.remove(s.kept)
			}
		}
	}
}

// undelete gives soft-deleted logs their names back.
func (r *reconciler) undelete(all []*subject) {
	for d, some := range withKeptStep(all, lifecycle.Undelete) {
		logs := make(map[model.TopicPartition]storage.SoftDeletedLog)
		taken := make(map[string]bool) // in lower case
		for _, s := range some {
			name := strings.ToLower(s.name.String())
			s.err = d.Disk.CheckNameFree(s.name)
			if s.err == nil && taken[name] && r.Dirs.IgnoresCase() {
				s.err = fmt.Errorf("%w by a topic whose name differs only in case; delete one of the two", storage.ErrNameTaken)
			}
			if s.err == nil {
				s.err = r.Dirs.forgetElsewhere(s.name)
			}
			if s.err == nil {
				taken[name], logs[s.name] = true, s.kept.SoftDeletedLog
			}
		}
		if len(logs) == 0 {
			continue
		}
		err := d.Disk.Undelete(logs)
		for _, s := range some {
			s.err = cmp.Or(s.err, err)
			if s.err == nil {
				s.at = d
				r.Dirs.softDeleted.remove(s.kept)
				r.table.addLocation(s.name, d)
			}
		}
	}
}

// create makes the directories that are planned.
func (r *reconciler) create(all []*subject) {
	r.Dirs.create(slices.DeleteFunc(slices.Clone(all), func(s *subject) bool { return s.plan.Outcome != lifecycle.Create }))
}
