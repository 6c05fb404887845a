package storage

import (
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// compactionMark says how far passes of the cleaner may have come. Unlike cleanedTo it is durable before a pass replaces a segment, so
// it covers passes that were interrupted, or that a crash has kept from being recorded.
type compactionMark struct {
	end   model.Offset // changed under Log.maintenance and Log.mu
	saved model.Offset // what compactionMarkFile has, or NoOffset; Log.maintenance guards it
}

const compactionMarkMagic = "CCMK\x00\x00\x00\x01"

// ChangedTo returns an upper bound of the records that the cleaner has changed on this replica, or that have replaced others.
func (cp *Compactor) ChangedTo() model.Offset {
	cp.log.mu.RLock()
	defer cp.log.mu.RUnlock()
	return max(cp.cleanedTo, cp.changed.end)
}

// raiseMark durably raises the mark. The caller holds maintenance.
func (cp *Compactor) raiseMark(to model.Offset) error {
	cp.log.mu.Lock()
	cp.changed.end = max(cp.changed.end, to)
	cp.log.mu.Unlock()
	return cp.saveMark()
}

// saveMark writes the file if it is out of date. A log gets one once the cleaner could work on it. The caller holds maintenance.
func (cp *Compactor) saveMark() error {
	l, m := cp.log, &cp.changed
	if m.end == m.saved || m.saved == model.NoOffset && m.end == 0 && cp.CompactedTo() == 0 {
		return nil
	}
	data := appendChecksum(appendFixed([]byte(compactionMarkMagic), m.end))
	if err := vfs.WriteFileAtomically(l.fs, l.path(compactionMarkFile), data); err != nil {
		return l.disk.fail("write "+compactionMarkFile, err)
	}
	m.saved = m.end
	return nil
}

// loadMark reads the mark of a log that is being opened. If there is none after a crash, an earlier release may have been at work on
// any sealed segment.
func (cp *Compactor) loadMark(found *dirListing, cleanShutdown bool) error {
	l, m := cp.log, &cp.changed
	if _, exists := found.sizes[compactionMarkFile]; !exists {
		if !cleanShutdown {
			m.end = cp.CompactedTo()
		}
		return nil
	}
	b, err := readChecked(l.fs, l.path(compactionMarkFile), compactionMarkMagic)
	switch {
	case err == nil && cutFixed(&b, &m.saved):
		m.end = m.saved
	case err == nil || isCorrupt(err):
		m.end = l.active().base
	default:
		return err
	}
	return nil
}
