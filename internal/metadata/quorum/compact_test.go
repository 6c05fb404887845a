package quorum

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestTheLogIsCutAlsoIfTheNodeRestartsBetweenSnapshots(t *testing.T) {
	const entries, keep = 10, 25
	d := NewTestDisk(t, 0)
	for range 5 {
		s, err := d.open(1, 2)
		require.NoError(t, err)
		for range entries {
			e := &raftpb.Entry{Term: new(uint64(bootstrapTerm)), Index: new(s.lastIndex() + 1), Type: raftpb.EntryNormal.Enum()}
			require.NoError(t, s.Append(t.Context(), []*raftpb.Entry{e}))
		}
		data := meta.EncodeSnapshot(&meta.Image{Index: s.lastIndex()})
		snap := (&snapshot{index: s.lastIndex(), term: bootstrapTerm, conf: s.newest.conf, data: data}).raft()
		require.NoError(t, s.SaveSnapshot(snap))
		require.NoError(t, s.Compact(snap, keep))
		if held := s.log.end() - s.log.start(); held > keep {
			t.Fatalf("the log holds %d entries, want at most %d", held, keep)
		}
		d.end()
	}
}
