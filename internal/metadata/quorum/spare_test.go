package quorum

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func singleOptions(fs vfs.FS, served bool) nodeOptions {
	return nodeOptions{id: 1, fs: fs, clusterID: "single", spare: true, served: served, limits: &SnapshotLimits{Bytes: 1 << 20, Entries: 5}}
}

// singleWithHistory returns the disk of a single node with the topics a to f, the same disk when it had only a, and the last image.
func singleWithHistory(t *testing.T) (disk, older *vfs.Mem, last *meta.Image) {
	t.Helper()
	disk = vfs.NewMem()
	n := mustStart(t, singleOptions(disk, false))
	n.register()
	n.mustCreate("a")
	n.end()
	older = disk.Clone()
	n = mustStart(t, singleOptions(disk, true))
	n.mustCreate("b", "c", "d", "e", "f")
	synctest.Wait()
	n.end()
	return disk, older, n.Image()
}

// damagesOf returns, by name, each way in which a metadata log's directory or one of its files can be damaged. The older disk has
// what is put back.
func damagesOf(t *testing.T, disk, older vfs.FS) map[string]func(vfs.FS) error {
	t.Helper()
	dir := logDir(dataDir)
	all := map[string]func(vfs.FS) error{
		"missing":  func(fs vfs.FS) error { return fs.RemoveAll(dir) },
		"empty":    func(fs vfs.FS) error { return errors.Join(fs.RemoveAll(dir), fs.MkdirAll(dir)) },
		"outdated": func(fs vfs.FS) error { return errors.Join(fs.RemoveAll(dir), writeFiles(fs, filesIn(t, older, dir))) },
	}
	for path, content := range filesIn(t, disk, dir) {
		all[path+" missing"] = func(fs vfs.FS) error { return fs.Remove(path) }
		variants := map[string]string{"empty": "", "shortened": content[:len(content)/2]}
		if used := len(strings.TrimRight(content, "\x00")); used > 0 {
			flipped := []byte(content)
			flipped[used-1] ^= 4
			variants["flipped"], variants["shortened"] = string(flipped), content[:used-1]
		}
		if old, ok := filesIn(t, older, dir)[path]; ok {
			variants["outdated"] = old
		}
		for name, variant := range variants {
			all[path+" "+name] = func(fs vfs.FS) error { return writeFiles(fs, map[string]string{path: variant}) }
		}
	}
	return all
}

func filesIn(t *testing.T, fs vfs.FS, dir string) map[string]string {
	t.Helper()
	entries, err := fs.ReadDir(dir)
	require.NoError(t, err)
	files := map[string]string{}
	for _, e := range entries {
		content, err := vfs.ReadFile(fs, filepath.Join(dir, e.Name), segmentBytesMax)
		require.NoError(t, err)
		files[filepath.Join(dir, e.Name)] = string(content)
	}
	return files
}

func writeFiles(fs vfs.FS, files map[string]string) (err error) {
	for path, content := range files {
		err = errors.Join(err, vfs.MkdirAllSynced(fs, filepath.Dir(path)), vfs.WriteFileAtomically(fs, path, []byte(content)))
	}
	return err
}

// wantSingleHas starts a single node, and checks that it has the topics of an image, and goes on from there.
func wantSingleHas(t *testing.T, what string, disk vfs.FS, want *meta.Image) {
	t.Helper()
	n, err := startNode(t, singleOptions(disk, true))
	if err != nil {
		t.Errorf("%s: %v", what, err)
		return
	}
	defer n.end()
	n.register()
	for topic := range want.Topics.All() {
		got := n.Image().Topics.ByID(topic.ID)
		if got == nil || got.Partitions[0].Leader != 1 || got.Partitions[0].LeaderEpoch <= topic.Partitions[0].LeaderEpoch {
			t.Errorf("%s: topic %s is %+v", what, topic.Name, got)
			return
		}
	}
}

func TestSingleNodeLosesNothingWithItsMetadataLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, older, last := singleWithHistory(t)
		for name, damage := range damagesOf(t, disk, older) {
			damaged := disk.Clone()
			require.NoError(t, damage(damaged))
			wantSingleHas(t, name, damaged, last)
		}
	})
}

func TestDamagedSpareIsWrittenAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, older, last := singleWithHistory(t)
		path := sparePath(dataDir)
		for _, content := range []string{"", "not a snapshot", filesIn(t, older, filepath.Dir(path))[path]} {
			require.NoError(t, writeFiles(disk, map[string]string{path: content}))
			wantSingleHas(t, "with a damaged spare", disk, last)
			require.NoError(t, disk.RemoveAll(logDir(dataDir)))
			wantSingleHas(t, "from the new spare", disk, last)
		}
	})
}

func TestSingleNodeWithoutAnyMetadataBeginsNoNewCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, _, _ := singleWithHistory(t)
		require.NoError(t, errors.Join(disk.RemoveAll(logDir(dataDir)), disk.Remove(sparePath(dataDir))))
		if _, err := startNode(t, singleOptions(disk, true)); !errors.Is(err, ErrNoSpare) {
			t.Fatalf("got %v", err)
		}
	})
}

func TestRebuildSurvivesACrashAnywhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, _, last := singleWithHistory(t)
		require.NoError(t, writeFiles(disk, map[string]string{filepath.Join(logDir(dataDir), stateFile): "damaged"}))
		crashes := crashesDuring(disk, func(fs vfs.FS) { mustStart(t, singleOptions(fs, true)).end() })
		for i, crashed := range crashes {
			wantSingleHas(t, fmt.Sprint("crash ", i), crashed, last)
		}
		if len(crashes) < 10 {
			t.Errorf("only %d crashes", len(crashes))
		}
	})
}

// crashesDuring returns what a power loss or a kill would have left of a disk before each change that run makes.
func crashesDuring(disk *vfs.Mem, run func(vfs.FS)) (crashes []*vfs.Mem) {
	turn := make(chan struct{}, 1)
	run(vfs.NewFaulty(disk, func(op vfs.Op) error {
		if op.Kind.Changes() {
			turn <- struct{}{}
			crashes = append(crashes, disk.Crash(), disk.Clone())
			<-turn
		}
		return nil
	}))
	return crashes
}

func TestLargeSpareFollowsWithinASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		n := mustStart(t, singleOptions(disk, false))
		n.register()
		n.mustSubmit(controller.CreateTopics{Topics: []controller.CreateTopic{{Name: "large", Partitions: 5000, ReplicationFactor: 1}}})
		n.mustCreate("a")
		if snap := readSpare(disk, dataDir); snap.index == n.Image().Index {
			t.Fatalf("a spare of %d bytes has held up a change", len(snap.data))
		}
		time.Sleep(spareDelay)
		synctest.Wait()
		if got := readSpare(disk, dataDir).index; got != n.Image().Index {
			t.Errorf("the spare is at %d, and the image at %d", got, n.Image().Index)
		}
		n.mustCreate("b")
		n.end()
		if got := readSpare(disk, dataDir).index; got != n.Image().Index {
			t.Errorf("after a stop the spare is at %d, and the image at %d", got, n.Image().Index)
		}
	})
}

// With other nodes, a node that rebuilt the metadata by itself would begin a second history.
func TestSpareIsRemovedWhenAnotherNodeRegisters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, _, _ := singleWithHistory(t)
		mustStart(t, singleOptions(disk, true)).mustSubmit(controller.RegisterBroker{
			Node: 2, Incarnation: model.NewUUID(), Directory: model.NewUUID(), Supports: meta.Supported,
			Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "localhost", Port: 9093, Protocol: "PLAINTEXT"}},
		})
		if HasSpare(disk, dataDir) {
			t.Error("the spare is still there")
		}
	})
}
