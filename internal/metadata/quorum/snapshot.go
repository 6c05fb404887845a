package quorum

import (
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

// WantsSnapshot reports whether the log has grown enough since the latest snapshot, or a member needs a newer one.
func (m *Machine) WantsSnapshot(limits SnapshotLimits) bool {
	return m.snapshotLacks || m.appliedBytes >= limits.Bytes || m.appliedEntries >= limits.Entries
}

// TakeSnapshot starts a snapshot of the current image. The caller sets its Data to meta.EncodeSnapshot of the image,
// which can be slow and may run concurrently, since images are immutable. It then calls Store.SaveSnapshot, and only
// after that Store.Compact.
func (m *Machine) TakeSnapshot() (*Snapshot, *meta.Image) {
	m.appliedBytes, m.appliedEntries = 0, 0
	m.snapshotLacks, m.snapshotConf = false, m.conf
	s := &snapshot{index: m.applied, term: m.appliedTerm, conf: m.conf}
	return s.raft(), m.image
}

// Keep returns how many entries Compact should retain: none if there are no followers.
func (m *Machine) Keep(limits SnapshotLimits) uint64 {
	if m.Alone() {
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
	return s.Storage.Snapshot()
}
