package brokertest

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// evictSegments drops the segments of topic t from the page cache. It skips the test where that cannot be done or seen.
func evictSegments(t *testing.T, b *Broker) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(b.Dir, "t-*", "*.log"))
	must(t, err)
	for _, path := range paths {
		f, err := os.Open(path)
		must(t, err)
		_, err = f.ReadAt(make([]byte, 1), 0)
		must(t, err)
		seen := vfs.InMemory(f, 0, 1)
		must(t, f.Sync())
		must(t, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
		stays := vfs.InMemory(f, 0, 1)
		must(t, f.Close())
		if !seen || stays {
			t.Skip("this file system does not evict pages, or the kernel does not tell")
		}
	}
}

// At a low fixed rate a fetch answers with its first partition, rather than late with all. The rate can be changed at run time.
func TestColdReadRateShortensFetchesUntilItIsLifted(t *testing.T) {
	t.Parallel()
	const setting = "log.cold.read.bytes.per.second"
	b := Start(t, t.TempDir(), setting+"=1048576")
	admin := b.CreateTopic(t, "t", 2)
	c := b.Raw(t)
	batch := goodBatch(record.CodecNone, bytes.Repeat([]byte("v"), 1_000_000))
	for partition := range int32(2) {
		r := produceBatchTo("t", batch)
		r.Acks, r.TimeoutMillis, r.Topics[0].Partitions[0].Partition = -1, 10_000, partition
		c.Ask(r)
		c.Ask(r)
	}
	fetch := func() []int {
		evictSegments(t, b)
		r := fetchOf(map[int32]int64{0: 0, 1: 0})
		r.MaxBytes, r.SessionEpoch = 10<<20, -1
		r.Topics[0].Partitions[0].PartitionMaxBytes = 2 << 20
		return fetchedBytes(c.Ask(r).(*kmsg.FetchResponse))
	}
	if got := fetch(); !slices.Equal(got, []int{2 * len(batch), 0}) {
		t.Errorf("the partitions have returned %v bytes", got)
	}
	alterBrokers(t, admin, setting, "-1")
	require.Until(t, "both partitions return records", func() bool {
		return slices.Equal(fetch(), []int{2 * len(batch), len(batch)})
	})
}
