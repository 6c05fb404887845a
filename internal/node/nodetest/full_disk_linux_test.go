package nodetest_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// smallDisk mounts a file system in memory on a directory, until the test ends.
func smallDisk(t *testing.T, dir, size string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(dir, 0o750))
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Skipf("a disk to fill cannot be mounted here: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
}

// fillUp writes a file that takes all free space of a directory's disk.
func fillUp(t *testing.T, dir string) (file string) {
	t.Helper()
	f, err := os.Create(filepath.Join(dir, "others"))
	require.NoError(t, err)
	defer f.Close()
	for page := make([]byte, 4<<10); err == nil; {
		_, err = f.Write(page)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	return f.Name()
}

// produceOnce sends a batch to one broker, and returns the partition's error without a retry.
func produceOnce(t *testing.T, client *testclient.Client, broker, partition int32, topic string, batch []byte) (*kerr.Error, string) {
	t.Helper()
	req := brokertest.ProduceBatchTo(topic, slices.Clone(batch))
	req.Acks, req.TimeoutMillis, req.Topics[0].Partitions[0].Partition = -1, 10_000, partition
	answer, err := client.Broker(int(broker)).RetriableRequest(brokertest.Context(t), req)
	require.NoError(t, err)
	got := answer.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	text := ""
	if got.ErrorMessage != nil {
		text = *got.ErrorMessage
	}
	code, _ := errors.AsType[*kerr.Error](kerr.ErrorForCode(got.ErrorCode))
	return code, text
}

func batchOf(value string) []byte {
	b := record.NewBuilder(record.BuildOptions{})
	b.Append(model.TimestampOf(time.Now()), nil, []byte(value))
	return b.Build()
}

// A producer fills a disk, and another file takes the rest. The node restarts after kill -9, and accepts records again
// once a topic is deleted.
func TestAFullDiskRefusesProducersAndNothingElse(t *testing.T) {
	t.Parallel()
	disk := filepath.Join(t.TempDir(), "disk")
	smallDisk(t, disk, "64m")
	port := brokertest.FreePort(t)
	args := []string{"--data-dir", filepath.Join(disk, "data"), "--kafka-port", port, "--admin-addr", "none", "--log-format", "text",
		"--override", "offsets.topic.num.partitions=1"}
	node := brokertest.StartProcess(t, brokertest.Build(t), args...)
	client := brokertest.Client(t, "localhost:"+port, kgo.MaxVersions(kversion.V3_9_0())) // Produce by names
	admin := client.Admin
	client.CreateTopic("large", 1, 1)
	client.CreateTopic("small", 1, 1)

	batch := batchOf(strings.Repeat("x", 500_000))
	written := int64(0)
	for {
		code, text := produceOnce(t, client, 1, 0, "large", batch)
		if code == nil {
			written++
			continue
		}
		// On a disk as small as this the last write may find no room, before the reserve is seen
		// to be touched.
		if code != kerr.KafkaStorageError || !strings.Contains(text, disk) || !strings.Contains(text, "delete topics or records") {
			t.Fatalf("refused with %v: %s", code, text)
		}
		break
	}
	fillUp(t, disk)
	check := func() {
		t.Helper()
		ctx := brokertest.Context(t)
		if code, _ := produceOnce(t, client, 1, 0, "small", batch); code != kerr.KafkaStorageError {
			t.Errorf("a produce to a full disk: %v", code)
		}
		if ends, err := admin.ListEndOffsets(ctx, "large"); err != nil || ends.Error() != nil {
			t.Errorf("%v, %v", err, ends.Error())
		} else if end, _ := ends.Lookup("large", 0); end.Offset != written {
			t.Errorf("%d records, want %d", end.Offset, written)
		}
		offsets := kadm.Offsets{}
		offsets.AddOffset("large", 0, written, -1)
		if err := admin.CommitAllOffsets(ctx, "readers", offsets); err != nil {
			t.Errorf("commit: %v", err)
		}
		if _, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("3600000")}},
			"large"); err != nil {
			t.Errorf("change retention: %v", err)
		}
	}
	check()
	node.Kill()
	node = brokertest.StartProcess(t, brokertest.Build(t), args...)
	check()
	if _, err := admin.DeleteTopics(brokertest.Context(t), "large"); err != nil {
		t.Fatal(err)
	}
	// The client sends it again until it is taken.
	record := kgo.StringRecord("there is room")
	record.Topic = "small"
	if err := client.ProduceSync(brokertest.Context(t), record).FirstErr(); err != nil {
		t.Errorf("after the deletion: %v", err)
	}
	if log := node.Log(); strings.Count(log, "WRN The disk is full") != 1 || strings.Count(log, "The disk has free space again") != 1 {
		t.Errorf("not told once:\n%s", log)
	}
	if err := node.Interrupt(brokertest.Context(t)); err != nil {
		t.Errorf("stopped with %v", err)
	}
}

// Partitions on other disks still accept records.
func TestOneFullDirectoryRefusesItsOwnPartitions(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	small, large := filepath.Join(root, "small"), filepath.Join(root, "large")
	smallDisk(t, small, "16m")
	port := brokertest.FreePort(t)
	brokertest.StartProcess(t, brokertest.Build(t), "--data-dir", filepath.Join(root, "data"), "--kafka-port", port, "--admin-addr", "none",
		"--log-format",
		"text",
		"--log-dirs", small+","+large)
	client := brokertest.Client(t, "localhost:"+port, kgo.MaxVersions(kversion.V3_9_0())) // Produce by names
	client.CreateTopic("spread", 2, 1)
	fillUp(t, small)
	batch := batchOf(strings.Repeat("x", 100_000))
	for _, dir := range []string{small, large} {
		partition := int32(0)
		if _, err := os.Stat(filepath.Join(dir, "spread-1")); err == nil {
			partition = 1
		}
		want := map[string]*kerr.Error{small: kerr.KafkaStorageError}[dir]
		if code, text := produceOnce(t, client, 1, partition, "spread", batch); code != want {
			t.Errorf("partition %d in %s: %v (%s), want %v", partition, dir, code, text, want)
		}
	}
}

// The follower leaves the ISR, keeps running, and rejoins when there is space.
func TestAFollowerWithAFullDiskComesBack(t *testing.T) { testOneOfThreeIsFull(t, 3) }

// Producers continue with a new leader, and the old one follows when there is space.
func TestALeaderWithAFullDiskIsReplaced(t *testing.T) { testOneOfThreeIsFull(t, 1) }

// testOneOfThreeIsFull fills the disk of one node. Node 1 is the leader at first.
func testOneOfThreeIsFull(t *testing.T, node int) {
	t.Parallel()
	c := brokertest.NewProcesses(t, "replica.lag.time.max.ms=1000", "offsets.topic.num.partitions=1")
	disk := c.Specs[node-1].DataDir
	smallDisk(t, disk, "64m")
	c.Start(1, 2, 3)
	client := c.Client(kgo.DefaultProduceTopic("t"), kgo.RequiredAcks(kgo.AllISRAcks()))
	admin := client.Admin
	client.CreateTopicOn("t", [][]int32{{1, 2, 3}})
	inSync := func(want int) (leader int32) {
		t.Helper()
		require.Until(t, fmt.Sprint("the ISR has the size ", want), func() bool {
			topics, err := admin.ListTopics(brokertest.Context(t), "t")
			require.NoError(t, err)
			leader = topics["t"].Partitions[0].Leader
			return len(topics["t"].Partitions[0].ISR) == want
		})
		return leader
	}
	if leader := inSync(3); leader != 1 {
		t.Fatalf("node %d leads", leader)
	}
	others := fillUp(t, disk)
	large := kgo.Record{Value: []byte(strings.Repeat("x", 100_000))}
	client.SendCopies(20, large)
	if leader := inSync(2); int(leader) == node {
		t.Errorf("node %d leads with a full disk", leader)
	}
	client.SendCopies(20, large)
	require.NoError(t, os.Remove(others))
	inSync(3)
	for _, node := range c.Nodes {
		if log := node.Log(); strings.Contains(log, "fenced: check the disk") || strings.Contains(log, "damaged") {
			t.Errorf("a full disk was taken for a broken one:\n%s", log)
		}
	}
}

// Goal: a journal that finds no space loses nothing and does not stop the node. Method: the disk is filled while the segment's
// last page has room, so that the journal's first write is the one that fails. The node is killed with the disk still full.
func TestAJournalWithoutSpaceTakesTheBallast(t *testing.T) {
	t.Parallel()
	disk := filepath.Join(t.TempDir(), "disk")
	smallDisk(t, disk, "16m")
	port, dir := brokertest.FreePort(t), filepath.Join(disk, "data")
	args := []string{"--data-dir", dir, "--kafka-port", port, "--admin-addr", "none", "--log-format", "text"}
	node := brokertest.StartProcess(t, brokertest.Build(t), args...)
	client := brokertest.Client(t, "localhost:"+port, kgo.MaxVersions(kversion.V3_9_0())) // Produce by names
	client.CreateTopic("t", 1, 1)
	want := []string{"bypasses the journal, in a new segment"}
	if code, text := produceOnce(t, client, 1, 0, "t", batchOf(want[0])); code != nil {
		t.Fatalf("%v: %s", code, text)
	}
	require.Until(t, "the replica state is written, which would take the ballast before the journal", func() bool {
		_, err := os.Stat(filepath.Join(dir, "replica-checkpoint"))
		return err == nil
	})
	fillUp(t, disk)
	// It is refused if the node has noticed the full disk already.
	if code, _ := produceOnce(t, client, 1, 0, "t", batchOf("in the journal")); code == nil {
		want = append(want, "in the journal")
		node.Await("for=" + filepath.Join(dir, journal.Dir)) // the line that says why the ballast is released
	}
	node.Kill()
	node = brokertest.StartProcess(t, brokertest.Build(t), args...)
	reader := brokertest.Client(t, "localhost:"+port, kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if got := reader.ReadValues(len(want)); !slices.Equal(got, want) {
		t.Errorf("read %q, want %q", got, want)
	}
	require.NoError(t, node.Interrupt(brokertest.Context(t)))
}
