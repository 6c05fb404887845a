package nodetest_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

// Goal: a disk that fills up drops the oldest soft-deleted topic, and no more than necessary, while producers
// continue. Method: records leave between one and two reserves free.
func TestUndeleteGivesWayToProducers(t *testing.T) {
	t.Parallel()
	disk := filepath.Join(t.TempDir(), "disk")
	smallDisk(t, disk, "96m")
	b := brokertest.Start(t, filepath.Join(disk, "data"), "log.dir.reserve.bytes=25000000")
	cl := b.Client(kgo.MaxVersions(kversion.V3_9_0()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))
	megabyte := strings.Repeat("x", 990_000)
	old := filledTopic(cl, "old", 1, 1, slices.Repeat([]string{megabyte}, 24)...)
	mustDelete(t, cl, "old")
	young := filledTopic(cl, "young", 1, 1, slices.Repeat([]string{megabyte}, 2)...)
	mustDelete(t, cl, "young")
	awaitPaths(t, 2, b.Dir, "*-kept")
	filledTopic(cl, "live", 1, 1, slices.Repeat([]string{megabyte}, 16)...)
	for kept, ctx := []string{""}, brokertest.Context(t); len(kept) > 0 && ctx.Err() == nil; { // a disk is looked at after writes
		if code, text := produceOnce(t, cl, 1, 0, "live", batchOf("v")); code != nil {
			t.Fatal(code, text)
		}
		kept, _ = filepath.Glob(filepath.Join(b.Dir, "old.*-kept"))
	}
	expectUndelete(t, cl, "old", old, "a disk needed the room")
	expectUndelete(t, cl, "young", young, "")
}
