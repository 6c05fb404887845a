package admin

import (
	"net/http"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

func TestRedpandasPagesFailUnlessAllIsWell(t *testing.T) {
	f := func(i *meta.Image, page string, code int, want string) {
		t.Helper()
		o := options(t)
		o.Image = func() *meta.Image { return i }
		if w := ask(t, o, http.MethodGet, page); w.Code != code || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s, want %d %s", page, w.Code, w.Body, code, want)
		}
	}
	const ready, health = "/v1/status/ready", "/v1/cluster/health_overview"
	f(image(t), ready, 200, `{"status":"ready"}`)
	f(nil, ready, 503, "booting")
	f(image(t, topic("a", []model.NodeID{1, 2, 3})...), health, 200, `"is_healthy":true`)
	f(nil, health, 503, `"is_healthy":false`)
	f(image(t, topic("a", []model.NodeID{1, 2})...), health, 503, `"under_replicated_count":1`)
	f(image(t, &meta.RegisterBrokerRecord{ID: 2, Epoch: 2, Fenced: true}), health, 503, `"nodes_down":[2]`)
}
