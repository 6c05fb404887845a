package datadir

import (
	"bytes"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// disks are a node's data directory, "data", and log directories beside it.
type disks struct {
	t    *testing.T
	fs   *vfs.Mem
	node model.NodeID
	// clustered: the node is one of several.
	clustered bool
}

func (n disks) open(logs ...string) (*Directories, error) {
	return Open(Options{FS: n.fs, Data: "data", Logs: logs, Node: n.node, Clustered: n.clustered, Logger: slog.New(slog.DiscardHandler)})
}

func (n disks) mustOpen(logs ...string) *Directories {
	n.t.Helper()
	d, err := n.open(logs...)
	require.NoError(n.t, err)
	return d
}

// openAndClose opens and closes the directories.
func (n disks) openAndClose(logs ...string) {
	n.t.Helper()
	require.NoError(n.t, n.mustOpen(logs...).Close())
}

func (n disks) wantRefused(why string, logs ...string) {
	n.t.Helper()
	d, err := n.open(logs...)
	if err == nil {
		err = errors.Join(errors.New("it was opened"), d.Close())
	}
	if !strings.Contains(err.Error(), why) {
		n.t.Errorf("%v: %v; want %s", logs, err, why)
	}
}

func (n disks) mkdir(dir string) {
	n.t.Helper()
	require.NoError(n.t, vfs.MkdirAllSynced(n.fs, dir))
}

// openAs opens the directories of node 1 with a chosen data directory.
func openAs(fs vfs.FS, data string, logs ...string) (*Directories, error) {
	return Open(Options{FS: fs, Data: data, Logs: logs, Node: 1, Logger: slog.New(slog.DiscardHandler)})
}

func newDisks(t *testing.T) disks { return disks{t: t, fs: vfs.NewMem(), node: 1} }

func TestWhatAKilledProcessHasMadeIsDurableAtTheNextStart(t *testing.T) {
	n := newDisks(t)
	n.openAndClose("a")
	require.NoError(t, n.fs.MkdirAll("a/orders-0"))
	n.mustOpen("a")
	_, err := n.fs.Crash().Stat("a/orders-0")
	require.NoError(t, err)
}

func TestLogDirectoriesAreTheNodesAndKnown(t *testing.T) {
	n := newDisks(t)
	first := n.mustOpen("a", "b")
	ids := []model.DirectoryID{first.Data.ID(), first.Logs[0].ID(), first.Logs[1].ID()}
	n.wantRefused("in use by another process", "a", "b")
	require.NoError(t, first.Close())
	again := n.mustOpen("b", "a")
	if got := []model.DirectoryID{again.Data.ID(), again.Logs[1].ID(), again.Logs[0].ID()}; !reflect.DeepEqual(got, ids) {
		t.Errorf("ids %v, before %v", got, ids)
	}
	if again.Logs[0].ClusterID() != again.Data.ClusterID() || again.Data.ClusterID() == "" {
		t.Errorf("log directory of cluster %q, data directory of %q", again.Logs[0].ClusterID(), again.Data.ClusterID())
	}
	require.NoError(t, again.Close())
	other := n
	other.node = 2
	other.wantRefused("belongs to node 1", "a", "b")
}

// A disk that is not mounted is an empty directory, or none.
func TestUnmountedLogDirectoryStopsTheStart(t *testing.T) {
	n := newDisks(t)
	n.openAndClose("a", "b")
	n.mkdir("b/t-0")
	for _, put := range []string{"", "b"} {
		require.NoError(t, n.fs.Rename("b", "elsewhere"))
		if put == "" {
			n.wantRefused("log directory b is missing", "a", "b")
		} else {
			n.mkdir(put)
			n.wantRefused("is not the one that was there before", "a", "b")
		}
		n.wantRefused("is not listed: add it to --log-dirs", "a")
		require.NoError(t, errors.Join(n.fs.RemoveAll("b"), n.fs.Rename("elsewhere", "b")))
		n.openAndClose("a", "b")
	}
	// The same disk at another place is the same directory.
	require.NoError(t, n.fs.Rename("b", "c"))
	n.openAndClose("a", "c")
}

func TestUnmountedDataDirectoryStopsTheStart(t *testing.T) {
	n := newDisks(t)
	n.openAndClose("a")
	n.mkdir("a/t-0")
	require.NoError(t, n.fs.Rename("data", "elsewhere"))
	n.wantRefused("data directory data is empty", "a")
}

func TestLogDirectoriesThatAreNotTheNodes(t *testing.T) {
	n := newDisks(t)
	n.openAndClose("a")
	other, err := openAs(n.fs, "other", "other")
	require.NoError(t, err)
	require.NoError(t, other.Close())
	n.wantRefused("is the data directory of a node", "a", "other")

	// A directory of another cluster, then copies of this node's own.
	d, err := openAs(n.fs, "data2", "theirs")
	require.NoError(t, err)
	require.NoError(t, d.Close())
	n.mkdir("theirs/t-0")
	n.wantRefused("belongs to cluster", "a", "theirs")
	n.copyMeta("a", "copy")
	n.wantRefused("is a copy of a", "a", "copy")

	old := identity{cluster: n.cluster(), node: 1, id: model.NewUUID(), log: true}
	n.mkdir("old/t-0")
	require.NoError(t, vfs.WriteFileAtomically(n.fs, "old/"+MetaFile, old.format()))
	n.wantRefused("it may be an old copy", "a", "old")
	n.mkdir("kafka/t-0")
	n.wantRefused("the meta.properties that identifies it is missing", "a", "kafka")
	if d, err := openAs(n.fs, "a", "a"); err == nil ||
		!strings.Contains(err.Error(), "is a log directory") {
		t.Errorf("a log directory as data directory: %v, %v", d, err)
	}
}

func (n disks) cluster() string {
	d := n.mustOpen("a")
	defer func() { _ = d.Close() }()
	return d.Data.ClusterID()
}

func (n disks) copyMeta(from, to string) {
	n.t.Helper()
	n.mkdir(to)
	text, err := vfs.ReadFile(n.fs, filepath.Join(from, MetaFile), metaBytesMax)
	if err == nil {
		err = vfs.WriteFileAtomically(n.fs, filepath.Join(to, MetaFile), text)
	}
	require.NoError(n.t, err)
}

// An empty log directory may be removed from the list. One that holds partitions may not.
func TestLogDirectoryIsTakenOut(t *testing.T) {
	n := newDisks(t)
	n.openAndClose("data", "/a")
	n.openAndClose("data")
	n.mkdir("data/t-0")
	n.wantRefused("data directory data holds partitions (t-0)", "/a")
}

func TestLogDirectoryCanBeMarkedLost(t *testing.T) {
	for _, clustered := range []bool{false, true} {
		n := newDisks(t)
		n.clustered = clustered
		d := n.mustOpen("a", "b")
		before, lost := d.Data.ID(), d.Logs[1].ID()
		require.NoError(t, errors.Join(d.Data.write(func(i *identity) { i.logs[lost] = lostPath }), d.Close(), n.fs.RemoveAll("b")))
		d = n.mustOpen("a", "b")
		if renewed := d.Data.ID() != before; renewed != clustered {
			t.Errorf("clustered %t, renewed %t", clustered, renewed)
		}
		if d.Logs[1].ID() == lost || len(d.Data.identity().logs) != 2 {
			t.Errorf("known: %v, lost %s", d.Data.identity().logs, lost)
		}
		require.NoError(t, d.Close())
	}
}

// A crash at any moment of a first start leaves what the next can start with.
func TestFirstStartSurvivesACrashAnywhere(t *testing.T) {
	mem, checking := vfs.NewMem(), false
	crashes := 0
	fs := vfs.NewFaulty(mem, func(op vfs.Op) error {
		if op.Kind.Changes() && !checking {
			checking = true
			crashes++
			n := disks{t: t, fs: mem.Crash(), node: 1}
			d, err := n.open("data", "a", "b")
			if err != nil {
				t.Fatalf("after a crash before %s %s: %v", op.Kind, op.Name, err)
			}
			require.NoError(t, d.Close())
			checking = false
		}
		return nil
	})
	for range 2 {
		d, err := openAs(fs, "data", "data", "a", "b")
		require.NoError(t, err)
		require.NoError(t, errors.Join(d.MarkClean(true), d.Close()))
	}
	if crashes < 20 {
		t.Errorf("looked at %d crashes", crashes)
	}
}

func TestEachDirectoryIsCleanForItself(t *testing.T) {
	n := newDisks(t)
	d := n.mustOpen("data", "a")
	require.NoError(t, errors.Join(d.MarkClean(true), d.Close()))
	require.NoError(t, n.fs.Remove(filepath.Join("a", CleanFile)))
	d = n.mustOpen("data", "a")
	if !d.Logs[0].Clean || d.Logs[1].Clean || d.Clean() {
		t.Errorf("clean: %t, %t", d.Logs[0].Clean, d.Logs[1].Clean)
	}
	require.NoError(t, errors.Join(d.MarkClean(false), d.Close()))
	if d = n.mustOpen("data", "a"); !d.Logs[0].Clean || d.Logs[1].Clean {
		t.Errorf("after a stop before recovery, clean: %t, %t", d.Logs[0].Clean, d.Logs[1].Clean)
	}
}

// An identity that parses is formatted to text that parses to the same identity.
func FuzzIdentity(f *testing.F) {
	i := identity{cluster: "c", node: 3, id: model.NewUUID(), log: true, logs: map[model.DirectoryID]string{
		model.NewUUID(): ` /a b\c` + "\n=é", model.NewUUID(): lostPath,
	}}
	f.Add(i.format())
	f.Add([]byte("version=1\nsoftware=chronik\nnode.id=1\ndirectory.id=0T2Lw2m4QpaI3uE9v8T1yQ\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		first, err := parseIdentity(text)
		if err != nil {
			return
		}
		second, err := parseIdentity(first.format())
		if err != nil || second.cluster != first.cluster || second.node != first.node || second.id != first.id ||
			second.log != first.log || !maps.Equal(second.logs, first.logs) {
			t.Fatalf("%q\nis read as %+v, and written as %q, which is %+v, %v", text, first, first.format(), second, err)
		}
		if !bytes.Equal(second.format(), first.format()) {
			t.Fatalf("%q and %q", first.format(), second.format())
		}
	})
}
