package open

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/platform/fips/fipstest"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestInFIPSModeChecksumsWorkAndShortKeysAreRefused(t *testing.T) {
	fipstest.Run(t, func() {
		c := newCloud(t, func(w http.ResponseWriter, r *http.Request) {
			switch r.Method {
			case http.MethodPost:
				io.WriteString(w, "<DeleteResult><Deleted><Key>p/k</Key></Deleted></DeleteResult>")
			case http.MethodDelete:
				w.WriteHeader(http.StatusAccepted)
			default:
				accept(w, r)
			}
		})
		for _, url := range []string{s3URL, azureURL} {
			store := c.open(objstore.Config{URL: url}, strings.ReplaceAll(staticKeys, secret, secret+secret+secret))
			require.NoError(t, store.Put(t.Context(), "k", []byte("data")))
			require.NoError(t, store.Delete(t.Context(), []string{"k"}))
			err := c.open(objstore.Config{URL: url}, staticKeys).Put(t.Context(), "k", nil)
			if err == nil || objstore.Transient(err) || !strings.Contains(err.Error(), "bytes is not allowed with GODEBUG=fips140=only") {
				t.Errorf("%s with a short key: %v", url, err)
			}
		}
	})
}
