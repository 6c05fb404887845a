package quorum

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// startRepairing starts a member that can get a copy from the others, and returns whether it has distrusted its disk.
func (v *voters) startRepairing(id model.NodeID) *atomic.Bool {
	v.t.Helper()
	distrusted := new(atomic.Bool)
	repair := &Repair{Member: true, Fetch: v.fetchCopy, Distrust: func(bool) error { distrusted.Store(true); return nil }}
	v.w.set(id, mustStart(v.t, nodeOptions{id: id, fs: v.fs[id], transport: port{v.w, id}, limits: &v.limits, repair: repair}))
	return distrusted
}

func (v *voters) fetchCopy(ctx context.Context) ([]byte, error) {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		for _, n := range v.running() {
			asking, cancel := context.WithTimeout(ctx, time.Second)
			file, err := n.Copy(asking)
			cancel()
			if err == nil {
				return file, nil
			}
		}
	}
	return nil, ctx.Err()
}

// stoppedFollower returns three voters of which one follower is stopped, and an earlier copy of its disk.
func stoppedFollower(t *testing.T) (v *voters, id model.NodeID, older *vfs.Mem) {
	t.Helper()
	v = startVoters(t)
	v.leader().register()
	v.awaitSameImage()
	id = (v.leader().o.Node + 1) % 3
	older = v.fs[id].Crash()
	v.mustCreate(0, 12)
	v.awaitSameImage()
	v.stop(id, false)
	return v, id, older
}

func TestVoterWithDamagedMetadataGetsACopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, id, older := stoppedFollower(t)
		whole := v.fs[id]
		for name, damage := range damagesOf(t, whole, older) {
			t.Log(name)
			v.fs[id] = whole.Clone()
			require.NoError(t, damage(v.fs[id]))
			v.startRepairing(id)
			if image := v.awaitSameImage(); image.Topics.Len() != 12 || v.node(id).Withdrawn() != nil {
				t.Fatalf("%s: %d topics, withdrawn: %v", name, image.Topics.Len(), v.node(id).Withdrawn())
			}
			v.stop(id, false)
		}
	})
}

// The files of an old copy fit each other. Only the leader's heartbeat shows that the node has had more.
func TestVoterOnAnOldCopyWithdraws(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, id, older := stoppedFollower(t)
		v.fs[id] = older
		distrusted := v.startRepairing(id)
		v.awaitSameImage()
		if !distrusted.Load() {
			t.Error("the other files of the old copy are still trusted")
		}
		v.stop((id+1)%3, false)
		v.mustCreate(12, 13) // it counts for the majority again
	})
}

// A voter that has forgotten what it has acknowledged could elect one that lacks committed entries.
func TestWithdrawnVoterMakesNoMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, id, _ := stoppedFollower(t)
		leader := v.leader().o.Node
		v.stop(leader, false)
		dir := logDir(dataDir)
		require.NoError(t, writeFiles(v.fs[id], map[string]string{filepath.Join(dir, stateFile): "damaged"}))
		v.startRepairing(id)
		time.Sleep(30 * time.Second)
		for _, n := range v.running() {
			if n.Status().Leader == n.o.Node {
				t.Fatalf("node %d leads", n.o.Node)
			}
		}
		if v.node(id).Withdrawn() == nil || filesIn(t, v.fs[id], dir)[filepath.Join(dir, stateFile)] != "damaged" {
			t.Fatalf("withdrawn: %v; its files have to stay in place", v.node(id).Withdrawn())
		}
		v.start(leader)
		if image := v.awaitSameImage(); image.Topics.Len() != 12 {
			t.Errorf("%d topics", image.Topics.Len())
		}
	})
}
