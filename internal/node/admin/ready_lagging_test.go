package admin

import (
	"net/http"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

func TestALaggingNodeIsReadyOnlyIfAskedFor(t *testing.T) {
	f := func(want int, lagging string, records ...[]meta.Record) {
		t.Helper()
		o, i := options(t), image(t, slices.Concat(records...)...)
		o.Image = func() *meta.Image { return i }
		if w := ask(t, o, http.MethodGet, "/readyz?lagging="+lagging); w.Code != want {
			t.Errorf("%d %s, want %d", w.Code, w.Body, want)
		}
	}
	broker := func(id model.NodeID, fenced bool) []meta.Record {
		return []meta.Record{&meta.RegisterBrokerRecord{ID: id, Incarnation: incarnation, Epoch: 2, Fenced: fenced}}
	}
	oneLags, twoLags := topic("a", []model.NodeID{2, 3}), topic("b", []model.NodeID{1, 3})
	f(http.StatusOK, "ignore", broker(2, false), oneLags)
	f(http.StatusServiceUnavailable, "ignore", broker(1, true), oneLags)
	f(http.StatusServiceUnavailable, "last", broker(2, false), oneLags)
	f(http.StatusOK, "last", broker(2, false), oneLags, twoLags)
	f(http.StatusOK, "last", broker(2, true), oneLags)
	f(http.StatusServiceUnavailable, "", broker(2, false), oneLags, twoLags)
	f(http.StatusBadRequest, "first")
	if isLastResort(image(t, slices.Concat(broker(2, false), oneLags, twoLags)...), 2) {
		t.Error("two nodes are the last resort")
	}
}
