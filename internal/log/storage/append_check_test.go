package storage

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/logtest"
)

func TestABatchThatIsTooLargeToDecompressIsLoggedOnceAMinute(t *testing.T) {
	var log logtest.Buffer
	b := newFixture(t, vfs.NewMem(), Config{HeldBytesMax: 1 << 20, Compact: true})
	b.log.logger = log.Logger(slog.LevelWarn)
	batch := record.NewBuilder(record.BuildOptions{Codec: record.CodecGzip})
	batch.Append(testNow, []byte("k"), make([]byte, 2<<20))
	large := batch.Build()
	for _, now := range []model.Timestamp{testNow, testNow, testNow + minute} {
		if _, err := b.log.Append(large, Append{Now: now}); !errors.Is(err, record.ErrTooLarge) {
			t.Fatal(err)
		}
	}
	if log.Count("max.decompressed.message.bytes") != 2 {
		t.Error(log.String())
	}
}
