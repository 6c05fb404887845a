package quorum

import (
	"errors"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/chronik/chronik/internal/metadata/meta"
)

// SnapshotLimits says how much log triggers a snapshot, and so how much a restart replays at most. The limits depend
// only on the log, so equal logs have snapshots at the same indexes.
type SnapshotLimits struct {
	Bytes, Entries int
	// Keep is how many entries below a snapshot are retained for followers.
	Keep uint64
}

// DefaultSnapshotLimits returns the limits that a broker uses.
func DefaultSnapshotLimits() SnapshotLimits {
	return SnapshotLimits{Bytes: 4 << 20, Entries: 10_000, Keep: 1000}
}

// WantsSnapshot reports whether the log has grown enough since the latest snapshot, a member needs a newer one, or
// one has to replace unreadable files.
func (m *Machine) WantsSnapshot(limits SnapshotLimits) bool {
	return m.snapshotLacks || m.unreadable || m.appliedBytes >= limits.Bytes || m.appliedEntries >= limits.Entries
}

// TakeSnapshot starts a snapshot of the current image. The caller sets its Data to meta.EncodeSnapshot of the image,
// which can be slow and may run concurrently, since images are immutable. It then calls Store.SaveSnapshot, and only
// after that Store.Compact.
func (m *Machine) TakeSnapshot() (*Snapshot, *meta.Image) {
	m.appliedBytes, m.appliedEntries = 0, 0
	m.snapshotLacks, m.snapshotConf = false, m.conf
	m.mending, m.unreadable = m.unreadable, false
	s := &snapshot{index: m.applied, term: m.appliedTerm, conf: m.conf}
	return s.raft(), m.image
}

// Keep returns how many entries Compact should retain: none if there are no followers, or if some are unreadable.
func (m *Machine) Keep(limits SnapshotLimits) uint64 {
	if m.Alone() || m.mending {
		return 0
	}
	return limits.Keep
}

// Snapshot implements raft.Storage. A recently added node would reject a snapshot in which it is not a member, so raft
// has to wait for a newer one.
func (s raftStorage) Snapshot() (*raftpb.Snapshot, error) {
	_, conf, err := s.Storage.InitialState()
	if err != nil {
		return nil, err
	}
	if !includesAll(conf, s.m.conf) {
		s.m.snapshotLacks = !includesAll(s.m.snapshotConf, s.m.conf)
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	snap, err := s.Storage.Snapshot()
	if err != nil {
		s.m.noteUnreadable(err)
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return snap, nil
}

// Entries implements raft.Storage. Applied entries are read only for followers. If they are unreadable, the follower
// gets a snapshot instead.
func (s raftStorage) Entries(lo, hi, bytesMax uint64) ([]*raftpb.Entry, error) {
	entries, err := s.Storage.Entries(lo, hi, bytesMax)
	if err == nil || lo > s.m.applied || errors.Is(err, ErrCompacted) || errors.Is(err, ErrUnavailable) {
		return entries, err
	}
	s.m.noteUnreadable(err)
	return nil, ErrCompacted
}

// noteUnreadable asks for a snapshot in place of unreadable files. The image has all that they had.
func (m *Machine) noteUnreadable(err error) {
	if !m.unreadable {
		m.logger.Error("Metadata on disk is unreadable, and is written again from memory. Check the disk", "error", err)
	}
	m.unreadable = true
}
