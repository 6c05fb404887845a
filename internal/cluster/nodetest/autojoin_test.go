package nodetest_test

import (
	"os"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

// Goal: a voter that has lost its disk returns with its vote, without an operator. Method: node 1 is emptied, and then
// node 2, whose return needs the vote of node 1.
func TestAutoJoinReplacesEmptiedVoters(t *testing.T) {
	t.Parallel()
	f := newPropertiesCluster(t)
	for i := range f.text {
		f.text[i] += "controller.quorum.auto.join.enable=true\n"
		f.launch(i + 1)
	}
	for _, n := range f.nodes {
		n.AwaitReady()
	}
	before := f.oneCluster()
	for id := 1; id <= 2; id++ {
		f.nodes[id-1].Kill()
		require.NoError(t, os.RemoveAll(f.dir(id)))
		f.launch(id).Await("This node is a voter again")
	}
	if got := f.oneCluster(); got != before {
		t.Errorf("it was cluster %s, and is %s", before, got)
	}
}
