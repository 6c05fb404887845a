package matrix

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/test/matrix/libraries"
)

// faultless returns a history in which three records were acknowledged, stored and delivered, and their log.
func faultless() (*history, []record) {
	h := &history{deliveries: map[record]int{}}
	log := []record{{0, 0, 0}, {0, 1, 1}, {0, 2, 2}}
	for i, r := range log {
		h.sends = append(h.sends, send{key: string(rune('a' + i)), outcome: acked})
		h.deliveries[r] = 1
	}
	return h, log
}

func TestEachCheckCanFail(t *testing.T) {
	const none = -1
	for _, c := range []struct {
		name    string
		removed int // from the log
		change  func(*history)
		want    string
	}{
		{"nothing", none, func(*history) {}, "passes"},
		{"an acknowledged record is missing", 1, func(*history) {}, "lost acknowledged records (1)"},
		{"a failed one is", 1, func(h *history) { h.sends[1].outcome = failed }, "passes"},
		{"one that the event removes is", 1, func(h *history) { h.sends[1].expendable = true }, "passes"},
		{"an overwritten one is", 1, func(h *history) { h.sends[1].key = "c" }, "passes"},
		{"one that a retry has overwritten is", 1, func(h *history) { h.sends[1].key, h.sends[0].answer = "a", 1 }, "passes"},
		{"a key's newest is", 1, func(h *history) { h.sends[1].key = "a" }, "lost acknowledged records (1)"},
		{"an aborted one is stored", none, func(h *history) { h.sends[1].forbidden = true }, "kept refused or aborted records (1)"},
		{"an aborted one is delivered", 1, func(h *history) { h.sends[1].forbidden, h.sends[1].outcome = true, failed },
			"kept refused or aborted records (1)"},
		{"one is not delivered", none, func(h *history) { delete(h.deliveries, record{0, 1, 1}) }, "consumer skipped records (1)"},
		{"the last is not", none, func(h *history) { delete(h.deliveries, record{0, 2, 2}) }, "consumer stuck"},
		{"one is repeated", none, func(h *history) { h.deliveries[record{0, 1, 1}] = 3 }, "passes"},
		{"one is repeated without end", none, func(h *history) { h.deliveries[record{0, 1, 1}] = deliveriesMax + 1 }, "consumer loops"},
		{"a crash hides no loss", 1, func(h *history) { h.faults = []fault{{Kind: crashed}} }, "crashed, lost acknowledged records (1)"},
	} {
		h, log := faultless()
		c.change(h)
		log = slices.DeleteFunc(log, func(r record) bool { return r.value == c.removed })
		if got := (&result{Faults: h.judge(log)}).String(); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestKafkaMustFailAtLeastAsBadly(t *testing.T) {
	of := func(kind faultKind, records int) []fault { return []fault{{Kind: kind, Records: records}} }
	for _, c := range []struct {
		ours, kafkas []fault
		against      bool
	}{
		{nil, nil, false},
		{of(crashed, 0), nil, true},
		{of(crashed, 0), of(crashed, 0), false},
		{of(crashed, 0), of(gaveUp, 0), true},
		{of(gaveUp, 0), of(consumerStuck, 0), true},
		{of(consumerStuck, 0), of(gaveUp, 0), false},
		{of(consumerStuck, 0), of(producerStuck, 0), true},
		{of(lost, 2), of(lost, 1), true},
		{of(lost, 2), of(lost, 2), false},
		{of(lost, 1), of(crashed, 0), true},
		{append(of(loops, 0), of(skipped, 1)...), of(loops, 0), true},
	} {
		if got := (cell{result{Faults: c.ours}, &result{Faults: c.kafkas}}).countsAgainst(); got != c.against {
			t.Errorf("%v, and on Kafka %v: counts against chronik: %v", c.ours, c.kafkas, got)
		}
	}
	if !(cell{Faults: of(crashed, 0)}).countsAgainst() {
		t.Error("a fault is excused without a run on Kafka")
	}
}

func TestAProgramsLinesBecomeItsHistory(t *testing.T) {
	c := &client{sends: make([]send, 3), deliveries: map[record]int{}}
	c.sends[1].handover = true
	for _, line := range []string{"acked 0", "failed 1 no leader", "record 1 7 0", "error retrying", "fatal fenced"} {
		c.take(line, nil)
	}
	if c.count(0, acked) != 1 || c.count(0, unanswered) != 1 || c.failedInHandovers() != 1 || c.deliveries[record{1, 7, 0}] != 1 ||
		len(c.faults) != 1 || !c.has(gaveUp) {
		t.Errorf("%+v", c.history)
	}
}

// The manual names each client and each event, and has advice for each failure.
func TestTheManualHasTheTable(t *testing.T) {
	page, err := os.ReadFile("../../docs/applications/clients.md")
	require.NoError(t, err)
	for _, s := range allSubjects() {
		if !strings.Contains(string(page), "`"+s.id()+"`") {
			t.Errorf("the table lacks %s: run make matrix ARGS=\"-page docs/applications/clients.md\"", s.id())
		}
	}
	for _, e := range events() {
		if !strings.Contains(string(page), "| `"+e.name+"` |") {
			t.Errorf("the table lacks %s: run make matrix ARGS=\"-page docs/applications/clients.md\"", e.name)
		}
	}
	if strings.Contains(string(page), noAdvice) {
		t.Error("a failure has no advice: add it to table.go")
	}
}

func TestTheTableIsReplacedInPlace(t *testing.T) {
	a, b := libraries.Library{Name: "a", Version: "1"}, libraries.Library{Name: "b", Version: "2"}
	subjects := []subject{{Library: a}, {Library: a, idempotent: true}, {Library: b}}
	stuck := result{Faults: []fault{{Kind: consumerStuck}}}
	columns := []column{
		{event{name: "calm", what: "Calm."}, map[string]cell{"a-1": {result{FailedSends: 3}, nil}, "b-2": {}}},
		{event{name: "followers"}, map[string]cell{"a-1": {stuck, &stuck}, "a-1-idempotent": {}, "b-2": {stuck, &stuck}}},
		{event{name: "new", what: "New."}, map[string]cell{"b-2": {stuck, &result{}}}},
	}
	path := filepath.Join(t.TempDir(), "page.md")
	require.NoError(t, os.WriteFile(path, []byte("above\n"+tableBegins+"stale\n"+tableEnds+"below\n"), 0o600))
	require.NoError(t, writeInto(path, table(subjects, columns)))
	page, err := os.ReadFile(path)
	require.NoError(t, err)
	for _, want := range []string{
		"above\n", "below\n", "`a-1`, `a-1-idempotent`, `b-2`", "a-1 (3 in `calm`)", "| `calm` | Calm. |", "| `new` | New. Not run with a-1. |",
		"|---|\n| `followers` | a-1, b-2: consumer stuck, as on Kafka | " + advice["followers"] + " |\n" +
			"| `new` | b-2: **consumer stuck; on Kafka: passes** | " + noAdvice + " |\n\n",
	} {
		if !strings.Contains(string(page), want) {
			t.Errorf("%q is missing in\n%s", want, page)
		}
	}
	if strings.Contains(string(page), "stale") {
		t.Errorf("the old table is left in\n%s", page)
	}
}
