package brokertest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/require"
)

// RecordsInSegments counts the records of partition t-0, whose segments must consist of valid batches and nothing else.
func RecordsInSegments(t *testing.T, dir string) (count int) {
	t.Helper()
	segments, err := filepath.Glob(filepath.Join(dir, "t-0", "*.log"))
	require.NoError(t, err)
	for _, path := range segments {
		rest, err := os.ReadFile(path)
		require.NoError(t, err)
		for len(rest) > 0 {
			var b record.Batch
			b, rest, err = record.Split(rest)
			require.NoError(t, err)
			require.NoError(t, b.CheckCRC())
			count += int(b.NextOffset() - b.BaseOffset())
		}
	}
	return count
}
