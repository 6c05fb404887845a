package records_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAFailingStoreIsNoEmptyPage(t *testing.T) {
	bucket := t.TempDir()
	s := newFixture(t, 1, "remote.storage.url=file:///"+strings.TrimPrefix(filepath.ToSlash(bucket), "/"), "log.remote.storage.enable=true",
		"log.retention.ms=-1", "log.local.retention.ms=1", "log.retention.check.interval.ms=20")
	s.write(s.writer, 3, func(i int) (int, int) { return 0, 1000 + i })
	require.Until(t, "the records leave the disk", func() bool {
		starts, err := s.cluster.ListLocalLogStartOffsets(s.ctx, "t")
		return err == nil && starts["t"][0].Offset == 3
	})
	require.Eventually(t, func() error { return os.RemoveAll(bucket) })
	for query, path := range map[string]string{"from=newest": "records", "from=oldest": "records", "key=k&since=5": "records/search"} {
		err := s.serve(s.ctx, path, query, func(any) error { return nil })
		if endpoint.Status(err) != http.StatusServiceUnavailable || !strings.Contains(endpoint.Explain(err), "object store") {
			t.Errorf("%s: %v", query, err)
		}
	}
}
