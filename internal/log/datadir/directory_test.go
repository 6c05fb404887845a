package datadir

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Kafka's data directories have a meta.properties of the same version. chronik must not begin
// a metadata log of its own in one.
func TestKafkasDirectoryIsLeftAlone(t *testing.T) {
	// What kafka-storage 4.3 writes; chronik's own has a line more.
	const kafkas = "#\n#Fri Nov 27 09:00:00 UTC 2026\ncluster.id=4L6g3nShT-eMCtK--X86sw\n" +
		"directory.id=0T2Lw2m4QpaI3uE9v8T1yQ\nnode.id=1\nversion=1\n"
	fs := vfs.NewMem()
	require.NoError(t, vfs.MkdirAllSynced(fs, "data"))
	path := filepath.Join("data", MetaFile)
	require.NoError(t, vfs.WriteFileAtomically(fs, path, []byte(kafkas)))
	_, err := openOne(fs, 1, false)
	if err == nil || !strings.Contains(err.Error(), "holds Kafka's data") {
		t.Errorf("opened Kafka's directory: %v", err)
	}
	if text, err := vfs.ReadFile(fs, path, metaBytesMax); err != nil || string(text) != kafkas {
		t.Errorf("Kafka's file has been changed: %q, %v", text, err)
	}
}

func TestDirectoryIsOpenedAgainByItsNodeAlone(t *testing.T) {
	fs := vfs.NewMem()
	first, err := openOne(fs, 1, false)
	require.NoError(t, err)
	if _, err := openOne(fs, 1, false); err == nil || !strings.Contains(err.Error(), "in use by another process") {
		t.Errorf("opened twice: %v", err)
	}
	require.NoError(t, first.Close())
	if _, err := openOne(fs, 2, false); err == nil || !strings.Contains(err.Error(), "set --node-id 1") {
		t.Errorf("opened by another node: %v", err)
	}
	again, err := openOne(fs, 1, false)
	require.NoError(t, err)
	if again.Data.ID() != first.Data.ID() || again.Data.ClusterID() != first.Data.ClusterID() {
		t.Errorf("opened again as directory %s of cluster %s; it was %s of %s",
			again.Data.ID(), again.Data.ClusterID(), first.Data.ID(), first.Data.ClusterID())
	}
}

// A node that has lost the file might be another node, of another cluster.
func TestDataWithoutAnIdentityIsLeftAlone(t *testing.T) {
	fs := vfs.NewMem()
	require.NoError(t, vfs.MkdirAllSynced(fs, filepath.Join("data", MetadataLog)))
	if _, err := openOne(fs, 1, false); err == nil || !strings.Contains(err.Error(), "is missing") {
		t.Errorf("opened: %v", err)
	}
	if _, err := fs.Stat(filepath.Join("data", MetaFile)); err == nil {
		t.Error("the directory was given to this node")
	}
}

// A clustered node learns its cluster id once and keeps it.
func TestDirectoryJoinsOneCluster(t *testing.T) {
	fs := vfs.NewMem()
	d := openForTest(t, fs)
	if id := d.Data.ClusterID(); id != "" {
		t.Errorf("it begins in cluster %q", id)
	}
	for _, cluster := range []string{"", "ours", "", "ours"} {
		require.NoError(t, d.Joined(cluster))
	}
	if err := d.Joined("theirs"); err == nil || !strings.Contains(err.Error(), "belongs to cluster ours") {
		t.Errorf("joined another cluster: %v", err)
	}
	first := d.Data.ID()
	require.NoError(t, d.Close())
	d = openForTest(t, fs)
	if d.Data.ClusterID() != "ours" || d.Data.ID() != first {
		t.Errorf("opened again as directory %s of %q", d.Data.ID(), d.Data.ClusterID())
	}
	require.NoError(t, d.Data.RenewID())
	renewed := d.Data.ID()
	require.NoError(t, d.Close())
	if d = openForTest(t, fs); d.Data.ID() != renewed || renewed == first || d.Data.ClusterID() != "ours" {
		t.Errorf("renewed as %s of %q, opened as %s; it was %s", renewed, d.Data.ClusterID(), d.Data.ID(), first)
	}
}

// openOne opens a data directory that is the only log directory too.
func openOne(fs vfs.FS, node model.NodeID, clustered bool) (*Directories, error) {
	return Open(Options{
		FS: fs, Data: "data", Logs: []string{"data"}, Node: node, Clustered: clustered, Logger: slog.New(slog.DiscardHandler),
	})
}

func TestANewDirectoryJoinsOnlyTheClusterThatItsNodeNames(t *testing.T) {
	d := openForTest(t, vfs.NewMem())
	d.wanted = "MkU3OEVBNTcwNTJENDM2Qk"
	if err := d.Joined("AAECAwQFBgcICQoLDA0ODw"); err == nil || d.Data.ClusterID() != "" {
		t.Errorf("joined another cluster: %v", err)
	}
	require.NoError(t, d.Joined("MkU3OEVBNTcwNTJENDM2Qg")) // the same bytes
}

func openForTest(t *testing.T, fs vfs.FS) *Directories {
	t.Helper()
	d, err := openOne(fs, 1, true)
	require.NoError(t, err)
	return d
}

// Unsynced data counts as lost if the machine has rebooted, unless the last shutdown was clean.
func TestDirectoryKnowsOfTheMachinesRestart(t *testing.T) {
	tests := []struct {
		name         string
		before, now  string // the machine's runs
		clean        bool
		wantRebooted bool
	}{
		{"killed", "a", "a", false, false},
		{"power lost", "a", "b", false, true},
		{"stopped in order, then started", "a", "b", true, false},
		{"a machine that does not say", "", "", false, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			fs := vfs.NewMem()
			d := openForTest(t, fs)
			if d.Data.Rebooted {
				t.Error("a new directory has lost something")
			}
			d.Data.boot = tt.before
			require.NoError(t, d.Data.NoteBoot())
			if tt.clean {
				require.NoError(t, d.MarkClean(true))
			}
			d.Data.boot = tt.now
			require.NoError(t, d.begin(true, ""))
			if d.Data.Rebooted != tt.wantRebooted || d.Clean() != tt.clean {
				t.Errorf("rebooted %t, clean %t", d.Data.Rebooted, d.Clean())
			}
			if _, err := fs.Stat(filepath.Join("data", CleanFile)); err == nil {
				t.Error("the marker is still there")
			}
		})
	}
}

// A replica that is marked as damaged is gone at the next start. The directory gets a new id, so that what it held no
// longer counts.
func TestDamagedReplicasAreSetAside(t *testing.T) {
	fs := vfs.NewMem()
	d := openForTest(t, fs)
	for _, name := range []string{"t-0", "t-1"} {
		require.NoError(t, vfs.MkdirAllSynced(fs, filepath.Join("data", name)))
	}
	if dropped, err := d.SetDamagedAside(); err != nil || len(dropped) > 0 {
		t.Fatalf("no replica is marked as damaged: %v, %v", dropped, err)
	}
	for _, name := range []string{"t-1", "gone-0"} {
		require.NoError(t, d.Data.changeDamaged(func(names []string) []string { return append(names, name) }))
	}
	before := d.Data.ID()
	if dropped, err := d.SetDamagedAside(); err != nil || len(dropped) != 2 || d.Data.ID() == before {
		t.Errorf("dropped %v, %v", dropped, err)
	}
	if _, err := fs.Stat(filepath.Join("data", "t-1")); err == nil {
		t.Error("the damaged replica is still there")
	}
	if _, err := fs.Stat(filepath.Join("data", "t-0")); err != nil {
		t.Errorf("the undamaged replica: %v", err)
	}
	if dropped, err := d.SetDamagedAside(); err != nil || len(dropped) > 0 {
		t.Errorf("dropped twice: %v, %v", dropped, err)
	}
}
