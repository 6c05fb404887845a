package storage

import (
	"log/slog"
	"testing"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestStartingOverIsLoggedOnlyIfRecordsGo(t *testing.T) {
	var log logtest.Buffer
	b := newFixture(t, vfs.NewMem(), Config{})
	b.log.logger = log.Logger(slog.LevelInfo)
	require.NoError(t, b.log.TruncateFullyAndStartAt(1))
	batch := record.NewBuilder(record.BuildOptions{})
	batch.Append(testNow, nil, []byte("v"))
	_, err := b.log.Append(batch.Build(), Append{Now: testNow})
	require.NoError(t, err)
	require.NoError(t, b.log.TruncateFullyAndStartAt(9))
	if log.Count("log started over") != 1 || !log.Has("log started over", "start=9") {
		t.Error(log.String())
	}
}
