package nodetest_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// filledTopic creates a topic with these records, and returns its id.
func filledTopic(cl *testclient.Client, name string, partitions int32, factor int16, values ...string) string {
	id := cl.CreateTopic(name, partitions, factor, "retention.ms=7654321")
	cl.WriteKeyed(name, values...)
	return id.String()
}

func mustDelete(t *testing.T, cl *testclient.Client, topics ...string) {
	t.Helper()
	if deleted, err := cl.Admin.DeleteTopics(brokertest.Context(t), topics...); err != nil || deleted.Error() != nil {
		t.Fatal(err, deleted.Error())
	}
}

// expectUndelete undeletes a topic, and expects an error that contains refusal, or success if that is empty.
func expectUndelete(t *testing.T, cl *testclient.Client, name, id, refusal string) {
	t.Helper()
	err := client.Undelete(brokertest.Context(t), cl, name, id)
	if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
		t.Fatalf("undelete %s: %v, want %q", name, err, refusal)
	}
}

// awaitPaths waits until so many paths match a pattern.
func awaitPaths(t *testing.T, want int, pattern ...string) {
	t.Helper()
	require.Eventually(t, func() error {
		if found, err := filepath.Glob(filepath.Join(pattern...)); err != nil || len(found) != want {
			return fmt.Errorf("%v, %v; want %d", found, err, want)
		}
		return nil
	})
}

// Goal: a node may miss the deletion, the undeletion or both, and all may restart in between. Most
// topics have one copy, so that no other node can make up for a mistake.
func TestUndeleteWithNodesThatWereDown(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t)
	values, ids := strings.Split("abcdefghi", ""), make(map[string]string)
	for name, factor := range map[string]int16{"missed-delete": 1, "missed-undelete": 1, "missed-both": 1, "replicated": 3} {
		ids[name] = filledTopic(c.Client(), name, 3, factor, values...)
	}
	back := func(name, refusal string) {
		t.Helper()
		expectUndelete(t, c.Nodes[0].Client(), name, ids[name], refusal)
	}
	mustDelete(t, c.Client(), "missed-undelete", "replicated")
	filledTopic(c.Client(), "replicated", 3, 3, "newer")
	back("replicated", "another topic has the name")
	awaitPaths(t, 4, c.Nodes[2].Dir, "*-kept")

	c.Stop(3)
	mustDelete(t, c.Nodes[0].Client(), "missed-delete", "missed-both", "replicated")
	back("missed-undelete", "")
	back("missed-both", "")
	back("replicated", "")
	c.Stop(1, 2)
	c.Start(1, 2, 3)
	back("missed-delete", "")
	for name := range ids {
		if got := c.Nodes[2].Client(kgo.ConsumeTopics(name)).ReadSorted(len(values)); !slices.Equal(got, values) {
			t.Errorf("%s has %v", name, got)
		}
	}
	if got := brokertest.Retention(t, c.Nodes[2], "replicated"); got != "7654321" {
		t.Errorf("retention.ms is %s", got)
	}

	awaitPaths(t, 9, c.Nodes[0].Dir, "..", "*", "*-kept") // the newer topic of the same name
	if _, err := c.Client().Admin.AlterBrokerConfigs(brokertest.Context(t),
		[]kadm.AlterConfig{{Name: "delete.topic.grace.ms", Value: new("0")}}); err != nil {
		t.Fatal(err)
	}
	awaitPaths(t, 0, c.Nodes[0].Dir, "..", "*", "*-kept")
	awaitPaths(t, 0, c.Nodes[0].Dir, "..", "*", "*-delete")
}

// Method: a node loses its copies of two topics of three, and its next start finds the directory damaged.
func TestUndeleteAfterANodeHasLostData(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t)
	values := strings.Split("abcdef", "")
	single, replicated := filledTopic(c.Client(), "single", 3, 1, values...), filledTopic(c.Client(), "replicated", 3, 3, values...)
	mustDelete(t, c.Client(), "single", "replicated")
	awaitPaths(t, 4, c.Nodes[2].Dir, "*-kept")
	copies, err := filepath.Glob(filepath.Join(c.Nodes[2].Dir, "*-kept"))
	spared := filledTopic(c.Client(), "spared", 3, 1, values...)
	mustDelete(t, c.Client(), "spared")
	c.Stop(3)
	for _, dir := range copies {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	require.NoError(t, errors.Join(err, os.Truncate(filepath.Join(c.Nodes[2].Dir, "normal-epoch-checkpoint"), 0)))
	c.Start(3)
	expectUndelete(t, c.Client(), "single", single, "may lack acknowledged records")
	expectUndelete(t, c.Client(), "replicated", replicated, "")
	expectUndelete(t, c.Client(), "spared", spared, "")
	for _, topic := range []string{"replicated", "spared"} {
		if got := c.Nodes[2].Client(kgo.ConsumeTopics(topic)).ReadSorted(len(values)); !slices.Equal(got, values) {
			t.Errorf("%s has %v", topic, got)
		}
	}
}

// Goal: a transaction that was open at the deletion holds up nobody. One that begins afterwards
// outlives a change of leaders.
func TestUndeleteAbortsOnlyTransactionsFromBefore(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t, "transaction.state.log.num.partitions=1")
	id := filledTopic(c.Client(), "t", 1, 3, "plain")
	openTransaction(t, c, "before", "before")
	mustDelete(t, c.Client(), "t")
	expectUndelete(t, c.Client(), "t", id, "")
	after := openTransaction(t, c, "after", "after")
	leader := brokertest.LeaderOf(brokertest.Context(t), t, after.Admin, "t", 0)
	c.Stop(leader)
	c.Start(leader)
	require.NoError(t, after.EndTransaction(brokertest.Context(t), kgo.TryCommit))
	if got := readCommitted(t, c, []string{"t"}, 2)["t-0"]; !slices.Equal(got, []string{"plain", "after"}) {
		t.Errorf("it has %v", got)
	}
}

func TestUndeleteInSeveralLogDirectoriesUntilTheTimeHasPassed(t *testing.T) {
	t.Parallel()
	data, logs, name, values := t.TempDir(), t.TempDir(), strings.Repeat("x.", 124), strings.Split("abcdef", "")
	dirs := "log.dirs=" + filepath.Join(logs, "a") + "," + filepath.Join(logs, "b")
	b := brokertest.Start(t, data, dirs)
	id := filledTopic(b.Client(), name, 2, 1, values...)
	mustDelete(t, b.Client(), name)
	awaitPaths(t, 1, logs, "b", "*-kept")
	b.Stop()
	b = brokertest.Start(t, data, dirs, "delete.topic.grace.ms=100")
	expectUndelete(t, b.Client(), name, id, "")
	if got := b.Client(kgo.ConsumeTopics(name)).ReadSorted(len(values)); !slices.Equal(got, values) {
		t.Errorf("it has %v", got)
	}
	mustDelete(t, b.Client(), name)
	awaitPaths(t, 0, logs, "*", "*", "*.log")
	expectUndelete(t, b.Client(), name, id, "delete.topic.grace.ms has passed")
}

func TestUndeleteAsksForRights(t *testing.T) {
	t.Parallel()
	b := startACLBroker(t)
	mustDelete(t, b.root, "x", "y")
	cl, id := b.Client(), model.UUID(b.x).String()
	create, remove := grant{acl.Create, acl.Topic}, grant{acl.Delete, acl.Topic}
	b.grantOnly("x", create)
	expectUndelete(t, cl, "x", id, "allows DELETE")
	b.grantOnly("x", remove)
	expectUndelete(t, cl, "x", id, "allows CREATE")
	b.grantOnly("y", create, remove)
	expectUndelete(t, cl, "y", id, "no deleted topic")
	b.grantOnly("x", create, remove)
	if kept, err := client.SoftDeletedTopics(brokertest.Context(t), cl.SeedBrokers()[0]); err != nil || len(kept) != 1 || kept[0].ID != id {
		t.Errorf("listed: %+v, %v", kept, err)
	}
	expectUndelete(t, cl, "x", "nonsense", "not the id")
	expectUndelete(t, cl, "x", id, "")
}
