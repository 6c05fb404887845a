package nodetest_test

import (
	"errors"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// killedNode is the disk of a single node with two log directories, after a kill. Topic t is in one and u in the other. Each has three
// records, and only the journals have the last two.
type killedNode struct {
	*testing.T
	disk     *vfs.Mem
	ofT, ofU string // their log directories
}

func newKilledNode(t *testing.T) *killedNode {
	k := &killedNode{T: t, disk: vfs.NewMem()}
	k.run(func(n *virtual.Node) {
		for _, topic := range []string{"t", "u"} {
			n.Client().CreateTopic(topic, 1, 1)
			client := n.Client(testclient.Prompt()...)
			for _, value := range []string{"a", "b", "c"} {
				client.WriteUnique(topic, value)
			}
		}
	})
	k.ofT, k.ofU = path.Dir(virtual.Glob(k.disk, "/*/t-0")[0]), path.Dir(virtual.Glob(k.disk, "/*/u-0")[0])
	if k.ofT == k.ofU {
		t.Fatal("both topics are in one directory")
	}
	return k
}

// run starts the node, and kills it after do.
func (k *killedNode) run(do func(*virtual.Node)) {
	n := virtual.Start(k.T, broker.Options{FS: k.disk}, "log.dirs=/a,/b")
	defer n.Stop()
	do(n)
	k.disk = k.disk.Clone()
}

func (k *killedNode) move(from, to string) { require.NoError(k, k.disk.Rename(from, to)) }

// wantAlarms checks that each text is in the reason of an alarm, and that there is none without texts.
func (k *killedNode) wantAlarms(n *virtual.Node, texts ...string) {
	k.Helper()
	answer, err := nodeinfo.Request{Machine: true}.Send(k.Context(), n.Client().SeedBrokers()[0])
	require.NoError(k, err)
	alarms := nodeinfo.ParseReport(answer).Machine.Alarms
	lacks := func(text string) bool {
		return !slices.ContainsFunc(alarms, func(a nodeinfo.Alarm) bool { return strings.Contains(a.Reason, text) })
	}
	if slices.ContainsFunc(texts, lacks) || len(texts) == 0 && len(alarms) > 0 {
		k.Fatalf("the alarms are %+v, want %q", alarms, texts)
	}
}

func TestTheJournalFollowsPartitionsThatWereMovedByHand(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		k := newKilledNode(t)
		for round := range 3 { // there, back, and there again
			k.move(k.ofT+"/t-0", k.ofU+"/t-0")
			k.move(k.ofU+"/u-0", k.ofT+"/u-0")
			k.ofT, k.ofU = k.ofU, k.ofT
			k.run(func(n *virtual.Node) {
				k.wantAlarms(n)
				client := n.Client(testclient.Prompt()...)
				for i := range 2 {
					for _, topic := range []string{"t", "u"} {
						if got, want := int(client.WriteUnique(topic, "new")), 3+2*round+i; got != want {
							t.Fatalf("round %d: %s goes on at %d, want %d", round, topic, got, want)
						}
					}
				}
			})
		}
	})
}

func TestAPartitionThatMissesTheReplayIsReportedWhereverItComesBack(t *testing.T) {
	for name, back := range map[string]func(*killedNode) string{
		"its own directory": func(k *killedNode) string { return k.ofT },
		"another one":       func(k *killedNode) string { return k.ofU },
	} {
		virtual.Run(t, name, func(t *testing.T) {
			k := newKilledNode(t)
			k.move(k.ofT+"/t-0", "/away")
			k.run(func(n *virtual.Node) { k.wantAlarms(n, "the journal had records") })
			kept := virtual.Glob(k.disk, k.ofT+"/t-0.*-unreplayed/*.log")
			if len(kept) != 1 {
				t.Fatalf("set aside: %q", kept)
			}
			if info, err := k.disk.Stat(kept[0]); err != nil || info.Size == 0 {
				t.Fatalf("set aside: %+v, %v", info, err)
			}
			k.move("/away", back(k)+"/t-0")
			for range 2 {
				k.run(func(n *virtual.Node) {
					k.wantAlarms(n, "was durable up to 3")
					n.Client(testclient.Prompt()...).WriteUnique("u", "unaffected")
				})
			}
		})
	}
}

func TestAPartitionThatWasMovedAwayFromALostJournalIsReported(t *testing.T) {
	for reason, lose := range map[string]func(*killedNode){
		"The journal of": func(k *killedNode) { require.NoError(k, k.disk.RemoveAll(k.ofT+"/"+journal.Dir)) },
		"declared lost": func(k *killedNode) {
			require.NoError(k, errors.Join(k.disk.RemoveAll(k.ofT), k.disk.MkdirAll(k.ofT)))
			virtual.ReplaceInFile(k.T, k.disk, virtual.Dir+"/"+datadir.MetaFile, "="+k.ofT, "=lost")
		},
	} {
		virtual.Run(t, reason, func(t *testing.T) {
			k := newKilledNode(t)
			k.move(k.ofT+"/t-0", k.ofU+"/t-0")
			lose(k)
			k.run(func(n *virtual.Node) {
				wantFault(t, n, reason)
				client := n.Client(testclient.Prompt()...)
				wantOffset(t, client.WriteUnique("t", "new"), 1+storage.SkippedOffsets)
				wantOffset(t, client.WriteUnique("u", "new"), 3)
			})
		})
	}
}

// Only its manifest tells a log from an earlier one of its name, and a power loss may tear that.
func TestAPartitionIsMovedToWhereADeletedOneOfItsNameWas(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		k := newKilledNode(t)
		k.run(func(n *virtual.Node) {
			client := n.Client(testclient.Prompt()...)
			for _, replaced := range [][2]string{{"t", "v"}, {"u", "t"}} { // a new topic goes to the emptier directory
				_, err := client.Admin.DeleteTopic(t.Context(), replaced[0])
				require.NoError(t, err)
				client.CreateTopic(replaced[1], 1, 1)
			}
			client = n.Client(testclient.Prompt()...)
			client.WriteUnique("t", "a")
			client.WriteUnique("t", "b")
		})
		require.NoError(t, vfs.WriteFile(k.disk, k.ofU+"/t-0/"+storage.ManifestFile, nil))
		k.move(k.ofU+"/t-0", k.ofT+"/t-0")
		k.run(func(n *virtual.Node) {
			k.wantAlarms(n)
			if got := n.Client(testclient.Prompt()...).WriteUnique("t", "new"); got != 2 {
				t.Errorf("t goes on at %d", got)
			}
		})
	})
}

// The record of a deleted log has to leave its directory, but a new log of that name elsewhere must not wait for that.
func TestANewPartitionDoesNotWaitForTheDiskOfADeletedOne(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		k := newKilledNode(t)
		var hangs atomic.Bool
		thawed := make(chan struct{})
		disk := vfs.NewFaulty(k.disk, func(op vfs.Op) error {
			if hangs.Load() && op.Kind.Changes() && strings.HasPrefix(op.Name, "/b") {
				<-thawed
			}
			return nil
		})
		n := virtual.Start(t, broker.Options{FS: disk}, "log.dirs=/a,/b", "delete.topic.grace.ms=0")
		defer close(thawed)
		_, err := n.Client().Admin.DeleteTopics(t.Context(), "t", "u")
		require.NoError(t, err)
		time.Sleep(time.Second)
		hangs.Store(true)
		name := map[bool]string{true: "t", false: "u"}[k.ofT == "/b"]
		n.Client().CreateTopic(name, 1, 1) // in the first of two empty directories
		n.Client(testclient.Prompt()...).WriteUnique(name, "new")
	})
}
