package body

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/schema/rest"
)

func TestOneUsersSlowClientsKeepNobodyElseOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, large := memory.NewBudget(32<<20), strings.Repeat("x", 1<<20)
		send := func(user string, length int64) error { // it does not release what it takes
			r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(large))
			r.ContentLength = length
			_, err := io.ReadAll(Open(r, b.Account(user)))
			return err
		}
		for _, length := range []int64{int64(len(large)), -1} {
			var last error
			for range 10 {
				last = send("ann", length)
			}
			if other := send("bob", length); rest.StatusOf(last) != 503 || other != nil {
				t.Errorf("ann: %v; bob: %v", last, other)
			}
		}
	})
}
