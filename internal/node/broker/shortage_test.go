package broker

import (
	"context"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// needsFile reports whether an operation needs a file descriptor.
func needsFile(kind vfs.OpKind) bool {
	switch kind {
	case vfs.OpCreate, vfs.OpOpen, vfs.OpOpenReadWrite, vfs.OpSyncDir, vfs.OpReadDir, vfs.OpLock, vfs.OpVolume, vfs.OpRemoveAll:
		return true
	default:
		return false
	}
}

// withoutFiles simulates a shortage of descriptors: each operation on each kind of file (by suffix) first fails once
// with each error. failed counts the failures.
func withoutFiles(fs vfs.FS) (faulty vfs.FS, failed func() int) {
	errs := []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}
	var mu sync.Mutex
	seen, total := make(map[string]int), 0
	return vfs.NewFaulty(fs, func(op vfs.Op) error {
			if !needsFile(op.Kind) {
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			place := string(op.Kind) + " " + op.Name[strings.LastIndexAny(op.Name, "./-")+1:]
			n := seen[place]
			seen[place]++
			if n >= len(errs) {
				return nil
			}
			total++
			return errs[n]
		}), func() int {
			mu.Lock()
			defer mu.Unlock()
			return total
		}
}

// Startup, creating a topic, producing, consuming in a group and a restart all succeed although files cannot be opened
// at first.
func TestANodeWithoutFilesWaitsForThem(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	mem := vfs.NewMem()
	for range 2 {
		fs, failed := withoutFiles(mem)
		b := start(t, fs, "chronik is ready", "--override", "offsets.topic.num.partitions=1")
		<-b.Ready()
		client, err := kgo.NewClient(kgo.SeedBrokers(b.Endpoints()[0].String()[len("PLAINTEXT://"):]), kgo.AllowAutoTopicCreation(),
			kgo.DefaultProduceTopic("orders"), kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("orders"),
			// The node closes idle connections for their files. franz-go takes that for a wrong
			// configuration if it happens before the first answer.
			kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(20*time.Millisecond), kgo.UnknownTopicRetries(-1))
		require.NoError(t, err)
		require.NoError(t, client.ProduceSync(ctx, kgo.StringRecord("a")).FirstErr())
		if fetches := client.PollFetches(ctx); fetches.Err() != nil || fetches.NumRecords() == 0 {
			t.Errorf("%d records, %v", fetches.NumRecords(), fetches.Err())
		}
		if err := client.CommitUncommittedOffsets(ctx); err != nil {
			t.Error(err)
		}
		client.Close()
		if err := b.stop(); err != nil {
			t.Errorf("stopped with %v", err)
		}
		if failed() < 50 {
			t.Errorf("%d operations have failed; there are more places", failed())
		}
	}
}
