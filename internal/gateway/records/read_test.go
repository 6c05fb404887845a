package records

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/client/scan"
)

func TestAFailingStoreIsNoQuota(t *testing.T) {
	got := explain(blameQuota(scan.StoreError{Failed: true}, time.Second), "t")
	if got.Code != http.StatusServiceUnavailable || !strings.Contains(got.Message, "object store") {
		t.Errorf("got %+v", got)
	}
}
