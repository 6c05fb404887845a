package storage

import "github.com/chronik/chronik/internal/kafka/model"

// SealDamage is for a log that stays in service although a read has found damage at an offset. Recovery cuts off a log at the first bad
// batch that it reads, or refuses it, and would take the records that are acknowledged from now on with it. So the damaged segment is
// sealed and put below the recovery point, where recovery reads nothing. It costs nothing if that is so already.
func (l *Log) SealDamage(at model.Offset) error {
	if done, err := l.sealSegmentOf(at); done || err != nil {
		return err
	}
	if err := l.saved.advanceRecoveryPoint(); err != nil {
		return err
	}
	return l.disk.writeAll()
}

// sealSegmentOf rolls if the offset is in the active segment. It reports whether no new recovery point has to follow.
func (l *Log) sealSegmentOf(at model.Offset) (done bool, err error) {
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.checkUsable(); err != nil {
		return true, err
	}
	s := l.segments[segmentFor(l.segments, at)]
	if l.saved.manifest.hasSealed(s.base) || l.activeEnd.checkPlace() != nil {
		return true, nil
	}
	l.saved.incomplete = true
	if found, err := readBatchID(l.fs, s, s.last.Position); err == nil && found != s.last {
		s.last = batchID{} // it is the damaged one, and the next start would take the file for an old copy
	}
	if s != l.active() {
		return false, nil
	}
	return false, l.activeEnd.roll(l.end)
}

// hasSealed reports whether a recovery point has recorded a segment in its final state. m may be nil.
func (m *manifest) hasSealed(base model.Offset) bool {
	if m == nil {
		return false
	}
	record := m.find(base)
	return record != nil && record.State == segmentSealed
}
