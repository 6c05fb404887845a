package nodetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// newOutdatedNode returns a stopped node whose topic t has the objects [alpha], [bravo, charlie] and [delta]. Its disk has
// only alpha and bravo.
func newOutdatedNode(t *testing.T, policy string) *soleNode {
	n := &soleNode{t: t, store: memstore.New(), disk: vfs.NewMem()}
	n.start()
	n.Client().CreateTopic("t", 1, 1, "cleanup.policy="+policy)
	n.writeToObject("alpha")
	n.Client(testclient.Prompt()...).WriteUnique("t", "bravo")
	n.Stop()
	old := virtual.CopyDir(t, vfs.NewMem(), n.disk, logDir)
	n.start()
	n.writeToObject("charlie")
	n.writeToObject("delta")
	n.Stop()
	virtual.CopyDir(t, n.disk, old, logDir)
	return n
}

// writeToObject writes a record, and has it copied to the remote log with all that wait.
func (n *soleNode) writeToObject(value string) {
	end := n.Client(testclient.Prompt()...).WriteUnique("t", value) + 1
	n.configure(kadm.AlterConfig{Name: "remote.log.copy.interval.ms", Value: new("100")})
	awaitCommitted(n.t, n.Node, awaitEach(n.t, n.store, "t", func(p point.Partition) bool { return p.From == end }))
	n.configure(kadm.AlterConfig{Name: "remote.log.copy.interval.ms", Op: kadm.DeleteConfig})
}

func (n *soleNode) configure(change kadm.AlterConfig) {
	result, err := n.Client().Admin.AlterBrokerConfigs(n.t.Context(), []kadm.AlterConfig{change})
	require.NoError(n.t, err)
	require.NoError(n.t, result[0].Err)
}

func TestARefillPutsBackWhatACompactedLogHas(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n := newOutdatedNode(t, "compact")
		n.deleteObjects("alpha")
		n.start()
		wantRecords(t, n.Node, n.store, "0:alpha 1:bravo 2:charlie 3:delta 1000000004:new")
	})
}

func TestARefillPutsObjectsBackBeforeItSkipsTheRemoteLog(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n := newOutdatedNode(t, "delete")
		n.deleteObjects("alpha")
		n.deleteObjects("delta")
		n.start("remote.log.refill.timeout.ms=0")
		n.Client(testclient.Prompt()...).WriteUnique("t", "new")
		if start := n.Image().Topics.ByName("t").RemoteOf(0).LocalStart; start != 4 || holder(t, n.store, "alpha") == "" {
			t.Errorf("the local start is %d, and alpha is in the object %q", start, holder(t, n.store, "alpha"))
		}
	})
}

func TestARefillKeepsItsPartOfALostObject(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy string) {
		n := newOutdatedNode(t, policy)
		n.deleteObjects("charlie")
		n.start("remote.log.refill.timeout.ms=0")
		wantRecords(t, n.Node, n.store, "0:alpha 1:bravo 3:delta 1000000004:new")
	})
}

func TestUnconfirmedRecordsAreSetAsideWithoutAnExpiry(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n := newOutdatedNode(t, "delete")
		n.store.SetHook(failAll)
		n.start("remote.log.refill.timeout.ms=0")
		n.Client(testclient.Prompt()...).WriteUnique("t", "new")
		if kept := virtual.Glob(n.disk, logDir+"/t-0*diverged/*.log"); len(kept) != 1 {
			t.Errorf("the kept segments are %q", kept)
		}
	})
}
