package datadir

import (
	"errors"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestARebootIsKnownWithoutDotFiles(t *testing.T) {
	f := func(name string, r lastRun, want bool) {
		t.Helper()
		if r.rebooted("now") != want {
			t.Errorf("%s: rebooted is not %t", name, want)
		}
	}
	f("copied after a clean stop", lastRun{hasCopy: true, copied: stoppedCleanly}, false)
	f("copied after a crash", lastRun{hasCopy: true, copied: "now"}, true)
	f("copied beside the dot files of another run", lastRun{clean: true, hasBoot: true, boot: "now", hasCopy: true, copied: "before"}, true)
	f("an earlier release has stopped", lastRun{clean: true}, false)
	f("an earlier release has crashed, and has no boot id", lastRun{}, true)
	f("killed after a rollback", lastRun{hasBoot: true, boot: "now", hasCopy: true, copied: stoppedCleanly}, false)
	f("power lost after a rollback", lastRun{hasBoot: true, boot: "before", hasCopy: true, copied: stoppedCleanly}, true)
}

func (n disks) removeDotFiles(dir string) {
	entries, err := n.fs.ReadDir(dir)
	require.NoError(n.t, err)
	for _, e := range entries {
		if strings.HasPrefix(e.Name, ".") {
			require.NoError(n.t, n.fs.RemoveAll(dir+"/"+e.Name))
		}
	}
}

// After a crash the journal has records of the partitions that were moved out of its directory.
func TestAnEmptiedLogDirectoryIsNeededUntilItsJournalIsReplayed(t *testing.T) {
	n := newDisks(t)
	n.openAndClose("a", "/b")
	require.NoError(t, journal.NewWriter(n.fs, "/b").Commit(journal.AppendCancel(nil, "orders-0", 1)))
	n.wantRefused("is not listed: add it to --log-dirs", "a")
	require.NoError(t, journal.NewWriter(n.fs, "/b").RetireEarlier())
	n.openAndClose("a")
}

func TestACopyWithoutTheJournalIsRefused(t *testing.T) {
	for _, dir := range []string{"data", "a"} {
		n := newDisks(t)
		n.openAndClose("data", "a")
		n.removeDotFiles(dir)
		n.openAndClose("data", "a") // the journal had nothing
		require.NoError(t, journal.NewWriter(n.fs, dir).Commit(journal.AppendCancel(nil, "orders-0", 1)))
		n.removeDotFiles(dir)
		for range 2 { // as under an init system
			n.wantRefused("was copied without the files whose names begin with a dot", "data", "a")
		}
		n.mkdir(dir + "/" + journal.Dir)
		n.openAndClose("data", "a")
	}
}

func TestACopyWithoutDotFilesKnowsThatItHasRunAndIsIncomplete(t *testing.T) {
	n := newDisks(t)
	d := n.mustOpen("data")
	require.NoError(t, errors.Join(d.Data.NoteBoot(), d.Data.MarkIncomplete(), d.MarkClean(true), d.Close()))
	n.removeDotFiles("data")
	d = n.mustOpen("data")
	served, _ := d.HasServed()
	incomplete, _ := d.Data.Incomplete()
	if !served || !incomplete || d.Data.Rebooted {
		t.Errorf("served %t, incomplete %t, rebooted %t", served, incomplete, d.Data.Rebooted)
	}
	require.NoError(t, d.Data.ClearIncomplete())
	if incomplete, _ = d.Data.Incomplete(); incomplete {
		t.Error("the mark stays")
	}
}

// Goal: a crash before the listing, or damage to the file, widens a loss and never hides it. An accepted one does not come back.
func TestAPossibleLossLastsUntilItIsAccepted(t *testing.T) {
	fs := vfs.NewMem()
	require.NoError(t, vfs.MkdirAllSynced(fs, "data"))
	restart := func() *PossibleLosses {
		fs = fs.Crash()
		l, err := ReadPossibleLosses(fs, "data")
		require.NoError(t, err)
		require.NoError(t, l.List(func(scope LossScope) []OnlyReplica {
			if scope != (LossScope{}) {
				t.Errorf("the scope is %+v", scope)
			}
			return []OnlyReplica{{Topic: "a", TopicID: TopicID{1}, Epoch: 7}, {Topic: "b", TopicID: TopicID{2}, Epoch: 7}}
		}))
		return l
	}
	expect := func(l *PossibleLosses, replicas int) {
		t.Helper()
		if all := l.Unaccepted(); len(all) != 1 || len(all[0].Replicas) != replicas || all[0].Replicas[0].TopicID != (TopicID{1}) {
			t.Fatalf("the losses are %+v", all)
		}
	}
	require.NoError(t, restart().AddReplica("first", OnlyReplica{Topic: "a"}))
	expect(restart(), 2)
	expect(restart(), 2)
	require.NoError(t, vfs.WriteFileAtomically(fs, "data/"+PossibleLossFile, []byte("[{")))
	l := restart()
	expect(l, 2)
	require.NoError(t, fs.Remove("data/"+PossibleLossFile))
	if all := l.Unaccepted(); len(all) > 0 {
		t.Fatalf("the losses are %+v", all)
	}
	require.NoError(t, errors.Join(l.AddReplica("second", OnlyReplica{TopicID: TopicID{1}}), l.List(nil)))
	expect(restart(), 1)
}
