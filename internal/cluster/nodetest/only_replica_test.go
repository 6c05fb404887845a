package nodetest_test

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// logDir is the log directory of the single nodes here.
const logDir = "/logs"

const possibleLossPath = virtual.Dir + "/" + datadir.PossibleLossFile

// wantFault checks that a node has one fault, whose reason has a text and names topic t; or none, if the text is empty.
func wantFault(t *testing.T, n *virtual.Node, text string) {
	t.Helper()
	answer, err := nodeinfo.Request{Machine: true}.Send(t.Context(), n.Client().SeedBrokers()[0])
	require.NoError(t, err)
	var faults []string
	for _, a := range nodeinfo.ParseReport(answer).Machine.Alarms {
		if a.Kind.Fault() {
			faults = append(faults, a.Reason)
		}
	}
	if text == "" && len(faults) > 0 ||
		text != "" && (len(faults) != 1 || !strings.Contains(faults[0], text) || !strings.Contains(faults[0], "Partitions of t ")) {
		t.Fatalf("the faults are %q, want %q", faults, text)
	}
}

func wantOffset(t *testing.T, got, want model.Offset) {
	t.Helper()
	if got != want {
		t.Fatalf("the new record has offset %d, want %d", got, want)
	}
}

// removeMatching removes the files and directories that match patterns.
func removeMatching(t *testing.T, disk vfs.FS, patterns ...string) {
	for _, pattern := range patterns {
		for _, name := range virtual.Glob(disk, pattern) {
			require.NoError(t, disk.RemoveAll(name))
		}
	}
}

func TestAnOnlyReplicaOnAnOldCopyIsReportedUntilTheLossIsAccepted(t *testing.T) {
	for name, without := range map[string][]string{"whole": nil, "without dot files": {virtual.Dir + "/.*", virtual.Dir + "/*/*.tmp"}} {
		virtual.Run(t, name, func(t *testing.T) {
			c := virtual.StartCluster(t, slog.New(slog.NewTextHandler(t.Output(), nil)), nil)
			client := c.Client()
			client.CreateTopic("t", 1, 1)
			client.CreateTopic("replicated", 1, 3)
			c.Client(testclient.Prompt()...).WriteUnique("t", "first")
			id := int(c.Nodes[0].Image().Topics.ByName("t").Partitions[0].Replicas[0])
			restart := func(meanwhile func(disk vfs.FS)) {
				c.Stop(id)
				meanwhile(c.Nodes[id-1].Disk)
				c.Start(id)
			}
			old := vfs.NewMem()
			restart(func(disk vfs.FS) { removeMatching(t, virtual.CopyDir(t, old, disk, virtual.Dir), without...) })
			wantFault(t, c.Nodes[id-1], "")
			wantOffset(t, c.Client(testclient.Prompt()...).WriteUnique("t", "lost"), 1)

			restart(func(disk vfs.FS) { virtual.CopyDir(t, disk, old, virtual.Dir) })
			wantFault(t, c.Nodes[id-1], "old copy")
			restart(func(vfs.FS) {})
			wantFault(t, c.Nodes[id-1], "old copy")
			reader := c.Nodes[id-1].Client(testclient.Prompt(kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
			wantOffset(t, reader.WriteUnique("t", "new"), 1+storage.SkippedOffsets)
			if got := reader.Read(2); !slices.Equal(testclient.Values(got), []string{"first", "new"}) || got[0].Offset != 0 {
				t.Fatalf("got %q from offset %d on", testclient.Values(got), got[0].Offset)
			}

			require.NoError(t, c.Nodes[id-1].Disk.Remove(possibleLossPath))
			wantFault(t, c.Nodes[id-1], "")
			restart(func(vfs.FS) {})
			wantFault(t, c.Nodes[id-1], "")
			wantOffset(t, c.Client(testclient.Prompt()...).WriteUnique("t", "next"), 2+storage.SkippedOffsets)
		})
	}
}

// lastRun is a single node with a log directory of its own. Topic t had two records at a clean stop, and has a third in the journal.
type lastRun struct {
	earlier                    vfs.FS // the log directory at that stop
	stopped, killed, powerLost *vfs.Mem
}

func startOn(t *testing.T, disk vfs.FS) *virtual.Node {
	return virtual.Start(t, broker.Options{FS: disk}, "log.dirs="+logDir)
}

func newLastRun(t *testing.T, settings ...string) lastRun {
	r := lastRun{stopped: vfs.NewMem()}
	n := startOn(t, r.stopped)
	n.Client().CreateTopic("t", 1, 1, settings...)
	n.Client(testclient.Prompt()...).WriteUnique("t", "first")
	n.Client(testclient.Prompt()...).WriteUnique("t", "second")
	n.Stop()
	r.earlier = virtual.CopyDir(t, vfs.NewMem(), r.stopped, logDir)
	n = startOn(t, r.stopped)
	n.Client(testclient.Prompt()...).WriteUnique("t", "third")
	r.killed, r.powerLost = r.stopped.Clone(), r.stopped.Crash()
	require.NoError(t, vfs.WriteFileAtomically(r.powerLost, virtual.Dir+"/"+datadir.BootFile, []byte("an earlier boot")))
	n.Stop()
	return r
}

func TestASingleNodeReportsTheLossesThatItCanKnowOf(t *testing.T) {
	const skipped, journalDir = storage.SkippedOffsets, logDir + "/" + journal.Dir
	dotFiles, temporary := []string{virtual.Dir + "/.*", logDir + "/.*"}, []string{virtual.Dir + "/*/*.tmp", logDir + "/*/*.tmp"}
	f := func(name, fault string, next model.Offset, prepare func(*testing.T, lastRun) *vfs.Mem) {
		virtual.Run(t, name, func(t *testing.T) {
			disk := prepare(t, newLastRun(t))
			for i := range model.Offset(2) {
				n := startOn(t, disk)
				wantFault(t, n, fault)
				wantOffset(t, n.Client(testclient.Prompt()...).WriteUnique("t", "new"), next+i)
				disk = disk.Clone() // as after a kill
				n.Stop()
			}
		})
	}
	f("stopped, and copied without dot files and *.tmp", "", 3, func(t *testing.T, r lastRun) *vfs.Mem {
		removeMatching(t, r.stopped, append(dotFiles, temporary...)...)
		return r.stopped
	})
	f("power lost, and copied without *.tmp", "", 3, func(t *testing.T, r lastRun) *vfs.Mem {
		removeMatching(t, r.powerLost, temporary...)
		return r.powerLost
	})
	f("killed, and the journal is missing", "The journal of", 3+skipped, func(t *testing.T, r lastRun) *vfs.Mem {
		removeMatching(t, r.killed, journalDir)
		return r.killed
	})
	f("power lost, and the journal is missing", "The journal of", 2+skipped, func(t *testing.T, r lastRun) *vfs.Mem {
		removeMatching(t, r.powerLost, journalDir)
		return r.powerLost
	})
	f("power lost, and the dot files are given up", "The journal of", 2+skipped, func(t *testing.T, r lastRun) *vfs.Mem {
		removeMatching(t, r.powerLost, append(dotFiles, temporary...)...)
		require.NoError(t, r.powerLost.MkdirAll(journalDir))
		return r.powerLost
	})
	f("an earlier release has lost the journal", "The journal of", 3+skipped, func(t *testing.T, r lastRun) *vfs.Mem {
		require.NoError(t, r.stopped.MkdirAll(journalDir+".id-unreplayed-damaged"))
		return r.stopped
	})
	f("the log directory is an old copy", "Logs end before", 2+skipped, func(t *testing.T, r lastRun) *vfs.Mem {
		virtual.CopyDir(t, r.stopped, r.earlier, logDir)
		return r.stopped
	})
	f("the log directory is lost", "declared lost", skipped, func(t *testing.T, r lastRun) *vfs.Mem {
		require.NoError(t, errors.Join(r.stopped.RemoveAll(logDir), r.stopped.MkdirAll(logDir)))
		virtual.ReplaceInFile(t, r.stopped, virtual.Dir+"/"+datadir.MetaFile, logDir, "lost")
		return r.stopped
	})
}

// A kill takes the tails of the logs with it. Only the journal then has their records.
func TestAKilledNodeNeedsItsJournal(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const records = 5
		disk := vfs.NewMem()
		n := startOn(t, disk)
		n.Client().CreateTopic("t", 1, 1)
		client := n.Client(testclient.Prompt()...)
		for range records {
			client.WriteUnique("t", "deferred")
		}
		whole, without := disk.Clone(), disk.Clone()
		n.Stop()

		n = startOn(t, whole)
		wantFault(t, n, "")
		wantOffset(t, n.Client(testclient.Prompt()...).WriteUnique("t", "new"), records)
		n.Stop()

		removeMatching(t, without, logDir+"/"+journal.Dir)
		n = startOn(t, without)
		wantFault(t, n, "The journal of")
		wantOffset(t, n.Client(testclient.Prompt()...).WriteUnique("t", "new"), 1+storage.SkippedOffsets)
	})
}

func TestRelaxedFlushingLosesRecordsWithoutAnAlarm(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := newLastRun(t, "flush.messages=1000")
		// The node had noted the third record as committed.
		path := virtual.Dir + "/replica-checkpoint"
		noted, err := vfs.ReadFile(r.stopped, path, 1<<20)
		require.NoError(t, errors.Join(err, vfs.WriteFileAtomically(r.powerLost, path, noted)))
		n := startOn(t, r.powerLost)
		wantFault(t, n, "")
		wantOffset(t, n.Client(testclient.Prompt()...).WriteUnique("t", "new"), 2)
	})
}
