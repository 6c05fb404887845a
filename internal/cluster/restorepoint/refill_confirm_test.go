package restorepoint_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
)

// newOutdatedNode returns a stopped node whose topic t has the objects [alpha], [bravo, charlie] and [delta]. Its disk has
// only alpha and bravo.
func newOutdatedNode(t *testing.T, policy string) *soleNode {
	n, old := &soleNode{t: t, store: memstore.New(), data: t.TempDir(), logs: t.TempDir()}, filepath.Join(t.TempDir(), "old")
	n.start()
	n.CreateTopic(t, "t", 1, "cleanup.policy="+policy)
	n.writeToObject("alpha")
	write(t, n.Client(producing()...), "bravo")
	n.Stop()
	require.NoError(t, os.CopyFS(old, os.DirFS(n.logs)))
	n.start()
	n.writeToObject("charlie")
	n.writeToObject("delta")
	n.Stop()
	require.NoError(t, errors.Join(os.RemoveAll(n.logs), os.Rename(old, n.logs)))
	return n
}

// writeToObject writes a record, and has it copied to the remote log with all that wait.
func (n *soleNode) writeToObject(value string) {
	end := write(n.t, n.Client(producing()...), value) + 1
	n.configure(kadm.AlterConfig{Name: "remote.log.copy.interval.ms", Value: new("100")})
	awaitCommitted(n.t, n.Broker, awaitEach(n.t, n.store, "t", func(p point.Partition) bool { return p.From == end }))
	n.configure(kadm.AlterConfig{Name: "remote.log.copy.interval.ms", Op: kadm.DeleteConfig})
}

func (n *soleNode) configure(change kadm.AlterConfig) {
	result, err := kadm.NewClient(n.Client()).AlterBrokerConfigs(n.t.Context(), []kadm.AlterConfig{change})
	require.NoError(n.t, err)
	require.NoError(n.t, result[0].Err)
}

func TestARefillPutsBackWhatACompactedLogHas(t *testing.T) {
	t.Parallel()
	n := newOutdatedNode(t, "compact")
	n.deleteObjects("alpha")
	n.start()
	wantRecords(t, n.Broker, n.store, "0:alpha 1:bravo 2:charlie 3:delta 4:new")
}

func TestARefillPutsObjectsBackBeforeItSkipsTheRemoteLog(t *testing.T) {
	t.Parallel()
	n := newOutdatedNode(t, "delete")
	n.deleteObjects("alpha")
	n.deleteObjects("delta")
	n.start("remote.log.refill.timeout.ms=0")
	write(t, n.Client(producing()...), "new")
	if start := n.Image().Topics.ByName("t").RemoteOf(0).LocalStart; start != 4 || holder(t, n.store, "alpha") == "" {
		t.Errorf("the local start is %d, and alpha is in the object %q", start, holder(t, n.store, "alpha"))
	}
}

func TestARefillKeepsItsPartOfALostObject(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy string) {
		n := newOutdatedNode(t, policy)
		n.deleteObjects("charlie")
		n.start("remote.log.refill.timeout.ms=0")
		wantRecords(t, n.Broker, n.store, "0:alpha 1:bravo 3:delta 4:new")
	})
}

func TestUnconfirmedRecordsAreSetAsideWithoutAnExpiry(t *testing.T) {
	t.Parallel()
	n := newOutdatedNode(t, "delete")
	n.store.SetHook(failAll)
	n.start("remote.log.refill.timeout.ms=0")
	write(t, n.Client(producing()...), "new")
	if kept, _ := filepath.Glob(filepath.Join(n.logs, "t-0*diverged", "*.log")); len(kept) != 1 {
		t.Errorf("the kept segments are %q", kept)
	}
}
