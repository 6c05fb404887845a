package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/history"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// fixedGroups are classic groups that have the same history. err is the response for any other.
type fixedGroups struct {
	ids     []string
	changes []history.Change
	err     error
}

func (f fixedGroups) MeasureLag(context.Context, ...string) (all []group.LagSummary) {
	for _, id := range f.ids {
		g, _, _ := f.History(context.Background(), id)
		all = append(all, group.LagSummary{Summary: g, Lag: insight.Lag{
			{Topic: "t", Offset: 4, End: new(model.Offset(9)), Records: new(int64(5)), Seconds: new(1.5)},
		}})
	}
	return all
}

func (f fixedGroups) History(_ context.Context, id string) (group.Summary, []history.Change, error) {
	if !slices.Contains(f.ids, id) {
		return group.Summary{}, nil, f.err
	}
	return group.Summary{ID: id, State: "Stable", Epoch: 8, Members: 2, Last: &f.changes[len(f.changes)-1]}, f.changes, nil
}

func TestGroupsShowWhyTheyChanged(t *testing.T) {
	o := options(t)
	o.Groups = fixedGroups{ids: []string{"a", "b"}, changes: []history.Change{
		{At: contact, Cause: history.SessionTimedOut, Epoch: 7, Members: 2, Member: "m", Instance: "i", ClientID: "c", Host: "h",
			Settled: true, Took: 1500 * time.Millisecond, Standstill: 46 * time.Second},
		{At: contact.Add(time.Minute), Cause: history.PartitionsAdded, Epoch: 8, Members: 2, Detail: "orders"},
	}}
	const (
		state = `"type":"classic","state":"Stable","epoch":8,"members":2,"lag_records":5,"lag_seconds":1.5`
		older = `{"time":"2026-11-27T12:00:00Z","cause":"session_timed_out","epoch":7,"members":2,"member":"m","instance":"i",` +
			`"client_id":"c","host":"h","settled":true,"took_ms":1500,"standstill_ms":46000}`
		newer = `{"time":"2026-11-27T12:01:00Z","cause":"partitions_added","epoch":8,"members":2,"detail":"orders","settled":false}`
	)
	for target, want := range map[string]string{
		"/groups": `[{"group":"a",` + state + `,"last_change":` + newer + `,"history":"/groups?group=a"},` +
			`{"group":"b",` + state + `,"last_change":` + newer + `,"history":"/groups?group=b"}]`,
		"/groups?group=a": `{"group":"a",` + state +
			`,"partitions":[{"topic":"t","partition":0,"offset":4,"end":9,"lag_records":5,"lag_seconds":1.5}],` +
			`"changes":[` + newer + `,` + older + `]}`,
		"/groups?format=text": `type state epoch members lag age last change group
			classic Stable 8 2 5 1.5s 2026-11-27 12:01:00 partitions_added a
			classic Stable 8 2 5 1.5s 2026-11-27 12:01:00 partitions_added b`,
		"/groups?group=a&format=text": `classic group a: Stable, epoch 8, members 2, lag 5, age 1.5s
			time cause epoch members took stood still client host member detail
			2026-11-27 12:01:00 partitions_added 8 2 under way - - - - orders
			2026-11-27 12:00:00 session_timed_out 7 2 1.5s 46s c h i -`,
	} {
		w := ask(t, o, http.MethodGet, target)
		if w.Code != http.StatusOK || strings.Join(strings.Fields(w.Body.String()), "") != strings.Join(strings.Fields(want), "") {
			t.Errorf("%s: %d\n%s", target, w.Code, w.Body)
		}
	}
}

// Each link of the list leads to its group, and no page has a character that commands a terminal.
func TestAnyTextIsAGroupID(t *testing.T) {
	const commands = "\x1b\u009b\r\t\xff"
	ids := []string{"", "..", "a/b?c&d=e#f", "1+1; 100%", "grüße", commands}
	o := options(t)
	o.Groups = fixedGroups{ids: ids, err: kerr.GroupIDNotFound, changes: []history.Change{{At: contact, ClientID: commands}}}
	var rows []groupRow
	if err := json.Unmarshal(ask(t, o, http.MethodGet, "/groups").Body.Bytes(), &rows); err != nil || len(rows) != len(ids) {
		t.Fatalf("%v, %v", rows, err)
	}
	targets := []string{"/groups", "/groups?format=text"}
	for _, row := range rows {
		var page groupPage
		if err := json.Unmarshal(ask(t, o, http.MethodGet, row.History).Body.Bytes(), &page); err != nil || page.Group != row.Group ||
			len(page.Changes) != 1 {
			t.Errorf("%s: %+v, %v", row.History, page, err)
		}
		targets = append(targets, row.History, row.History+"&format=text")
	}
	for _, target := range targets {
		if body := ask(t, o, http.MethodGet, target).Body.String(); strings.ContainsAny(body, "\x1b\u009b\r\t") ||
			strings.IndexByte(body, 0xff) >= 0 {
			t.Errorf("%s: %q", target, body)
		}
	}
}

func TestAGroupThatIsNotShownIsExplained(t *testing.T) {
	o := options(t)
	f := func(i *meta.Image, err error, query string, code int, want string) {
		t.Helper()
		o.Image, o.Groups = func() *meta.Image { return i }, fixedGroups{err: err}
		if w := ask(t, o, http.MethodGet, "/groups?"+query); w.Code != code || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s", query, w.Code, w.Body)
		}
	}
	// The groups c, a and b are in partitions 0, 1 and 2.
	spread := image(t, topic(group.OffsetsTopic, []model.NodeID{1}, []model.NodeID{2}, []model.NodeID{3})...)
	f(spread, coordinator.ErrNotLeader, "group=a", 421, `"coordinator": 2`)
	f(spread, coordinator.ErrNotLeader, "group=b&format=text", 421, `node 3 coordinates group "b"`)
	f(spread, coordinator.ErrNotLeader, "group=c", 503, "no coordinator at the moment")
	f(spread, coordinator.ErrLoading, "group=c", 503, "is loading")
	f(spread, kerr.GroupIDNotFound, "group=c", 404, "there is no group")
	f(image(t), coordinator.ErrNotLeader, "group=c", 404, "there is no group")
	f(nil, coordinator.ErrNotLeader, "group=c", 503, "no metadata")
	f(spread, nil, "group=100%", 400, "escape the id")
	f(spread, nil, "format=xml", 400, "json or text")
}

type stuckGroups struct{ fixedGroups }

func (stuckGroups) History(ctx context.Context, _ string) (group.Summary, []history.Change, error) {
	<-ctx.Done()
	return group.Summary{}, nil, ctx.Err()
}

func TestAStuckCoordinatorIsNotWaitedForLong(t *testing.T) {
	o := options(t)
	i := image(t, topic(group.OffsetsTopic, []model.NodeID{1})...)
	o.Image, o.Groups = func() *meta.Image { return i }, stuckGroups{}
	synctest.Test(t, func(t *testing.T) {
		if w := ask(t, o, http.MethodGet, "/groups?group=g"); w.Code != http.StatusServiceUnavailable ||
			!strings.Contains(w.Body.String(), "not available") {
			t.Errorf("%d %s", w.Code, w.Body)
		}
	})
}
