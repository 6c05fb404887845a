package survey

import (
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

func TestErasureHasADeadlineOnlyWhileAllNodesCanKeepIt(t *testing.T) {
	const hour = 3_600_000
	first := &nodeinfo.Report{
		Layout: &nodeinfo.Layout{Topics: []nodeinfo.Topic{{Name: "t", Tiered: true}, {Name: "off", WasTiered: true}}},
		Store:  &nodeinfo.Store{URL: "u", DeletionMillis: hour},
	}
	f := func(topic string, second nodeinfo.Store, want string) {
		t.Helper()
		got := strings.Join(erasureOf([]*nodeinfo.Report{first, {Store: &second}}, []string{topic}).Sentences("of it"), " ")
		if !strings.Contains(got, want) || strings.Contains(got, "within") != strings.Contains(want, "within") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	failure := &nodeinfo.Failure{Since: 1}
	f("t", nodeinfo.Store{URL: "u", DeletionMillis: 5 * hour}, "within 5 hours of it")
	f("t", nodeinfo.Store{}, "no remote.storage.url")
	f("t", nodeinfo.Store{URL: "u", Doubt: failure}, "cannot rely")
	f("t", nodeinfo.Store{URL: "u", Failure: failure}, "the store fails")
	f("t", nodeinfo.Store{URL: "u", PointFailure: failure}, "restore points fail")
	f("t", nodeinfo.Store{URL: "u", SweepFailure: failure}, "the sweep")
	f("off", nodeinfo.Store{URL: "u"}, "What was copied earlier")
	first.Store.Borrowed = []string{"old"}
	f("off", nodeinfo.Store{URL: "u"}, "restored from old stays there until you delete it")
	first.Store.Borrowed = []string{"u"}
	f("off", nodeinfo.Store{URL: "u"}, "restored from u stays there until this cluster takes it over")
}
