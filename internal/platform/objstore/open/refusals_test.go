package open

import (
	"errors"
	"net/http"
	"testing"

	"github.com/chronik/chronik/internal/platform/objstore"
)

func TestAMissingBucketIsToldFromDeniedAccess(t *testing.T) {
	onBoth(t, func(t *testing.T, url string) {
		missing := map[string]string{s3URL: "NoSuchBucket", azureURL: "ContainerNotFound"}[url]
		for code, status := range map[string]int{missing: http.StatusNotFound, "AccessDenied": http.StatusForbidden} {
			store := served(func(w http.ResponseWriter, _ *http.Request) { refuse(w, status, code) }).open(t, url)
			err := store.Get(t.Context(), "k", 0, make([]byte, 1))
			if refused, ok := errors.AsType[*objstore.RefusedError](err); !ok || refused.NoBucket != (code == missing) {
				t.Errorf("%s: %#v", code, err)
			}
		}
	})
}
