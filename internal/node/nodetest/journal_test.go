package nodetest_test

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// journalFiles returns the paths of the files of a directory's journal.
func journalFiles(t *testing.T, dir string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, journal.Dir, "*"))
	require.NoError(t, err)
	return files
}

func TestACleanStopLeavesCompleteSegmentsAndNoJournal(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	b.Client().CreateTopic("t", 1, 1)
	b.Client(kgo.DefaultProduceTopic("t")).SendCopies(20, kgo.Record{Value: []byte("value")})
	if len(journalFiles(t, b.Dir)) == 0 {
		t.Fatal("the journal is not in use")
	}
	b.Stop()
	if files, records := journalFiles(t, b.Dir), brokertest.RecordsInSegments(t, b.Dir); len(files) > 0 || records != 20 {
		t.Errorf("the segments have %d of 20 records, and the journal has the files %v", records, files)
	}
}

// Goal: a node whose journal is damaged does not count with the records that it may have lost, and gets them back. Method: a
// stopped node's directory is made to look as after a power loss, with a damaged journal and without the records that were in it.
func TestANodeWithADamagedJournalCatchesUp(t *testing.T) {
	t.Parallel()
	logged := new(logtest.Buffer)
	c := brokertest.StartCluster(t, logtest.OnError(brokertest.Logger(t), func(r slog.Record) { fmt.Fprint(logged, r.Message) }), []int{1, 2, 3})
	client := c.Client()
	client.CreateTopicOn("t", [][]int32{{1, 2, 3}})
	c.Client().Write("t", testclient.Numbers(30)...)
	dir := c.Nodes[0].Dir
	path := journalFiles(t, dir)[0]
	asRunning := filepath.Join(t.TempDir(), "copy")
	require.Eventually(t, func() error { // a file may be replaced while it is copied
		return errors.Join(os.RemoveAll(asRunning), os.CopyFS(asRunning, os.DirFS(dir)))
	})
	c.Stop(1)
	require.NoError(t, errors.Join(os.RemoveAll(dir), os.Rename(asRunning, dir)))
	damaged, err := os.ReadFile(path)
	require.NoError(t, err)
	damaged[100] ^= 1 // in the first of many frames
	require.NoError(t, os.WriteFile(path, damaged, 0o600))
	require.NoError(t, os.Truncate(filepath.Join(dir, "t-0", "00000000000000000000.log"), 0))

	c.Start(1)
	// The metadata of the copy may be reported as outdated after that.
	lines := slices.DeleteFunc(logged.Take(), func(line string) bool {
		return strings.HasPrefix(line, "This node's metadata is damaged or outdated")
	})
	if len(lines) != 1 || !strings.HasPrefix(lines[0], "The journal is damaged") {
		t.Errorf("logged as errors: %q", lines)
	}
	aside, err := filepath.Glob(filepath.Join(dir, journal.Dir+".*-damaged", "*"))
	if err != nil || len(aside) != 1 {
		t.Errorf("set aside: %v, %v", aside, err)
	}
	admin := client.Admin
	require.Until(t, "node 1 leads again", func() bool {
		_, _ = admin.ElectLeaders(brokertest.Context(t), kadm.ElectPreferredReplica, kadm.TopicsSet{"t": {0: {}}}) // refused until it is in sync
		topics, err := admin.ListTopics(brokertest.Context(t), "t")
		return err == nil && topics["t"].Partitions[0].Leader == 1
	})
	c.Nodes[0].Client(kgo.ConsumeTopics("t")).ReadSorted(30)
	c.Stop(1)
	if records := brokertest.RecordsInSegments(t, dir); records != 30 {
		t.Errorf("node 1 has %d of 30 records", records)
	}
}
