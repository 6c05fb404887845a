package nodetest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func schemaVersion(subject string, number, id int32, text string, references ...string) stored.Entry {
	s := rest.Schema{Subject: subject, Version: number, ID: id, Text: text}
	for _, r := range references {
		s.References = append(s.References, rest.Reference{Name: r, Subject: r, Version: 1})
	}
	return stored.SchemaEntry(s)
}

type testRegistry struct {
	*testing.T
	ctx       context.Context
	broker    *brokertest.Broker
	transport rest.Transport
}

func startRegistry(t *testing.T) testRegistry {
	b := brokertest.Start(t, t.TempDir())
	return testRegistry{t, brokertest.Context(t), b, schemacopy.OfCluster(b.Client())}
}

func (r testRegistry) read(from schemacopy.From) []stored.Entry {
	r.Helper()
	state, err := schemacopy.Read(r.ctx, from)
	require.NoError(r, err)
	return state.Entries
}

func (r testRegistry) all() []stored.Entry { return r.read(schemacopy.From{Registry: r.transport}) }

func (r testRegistry) take(entries ...stored.Entry) *schemacopy.Plan {
	r.Helper()
	stored.Sort(entries)
	plan := schemacopy.Compare(entries, r.all(), schemacopy.Import)
	require.NoError(r, plan.Write(r.ctx, schemacopy.Writing{Target: r.transport}))
	return plan
}

func wantSame(t *testing.T, got, want any) {
	t.Helper()
	a, _ := json.Marshal(got)
	b, _ := json.Marshal(want)
	if string(a) != string(b) {
		t.Errorf("got  %.3000s\nwant %.3000s", a, b)
	}
}

// Each kind of registry is chronik's own API with something taken away.
func TestEveryKindOfRegistryGivesTheSameState(t *testing.T) {
	t.Parallel()
	source := startRegistry(t)
	deleted, ruled := schemaVersion("a/b", 1, 7, ` { "type" : "int" } `), schemaVersion("ruled", 1, 9, `"long"`)
	deleted.Schema.Deleted = true
	ruled.Schema.RuleSet = []byte(`{"domainRules":[{"name":"r","kind":"CONDITION","mode":"WRITE","type":"CEL","expr":"a < 1 && b","disabled":false}]}`)
	source.take(deleted, ruled, schemaVersion("a/b", 3, 8, "no schema <at> all"), schemaVersion("first", 1, 2, `"z"`, "z"), schemaVersion("z", 1, 5, `"string"`),
		schemaVersion(":.eu:a", 1, 2, `"bytes"`),
		stored.Entry{Kind: stored.KindConfig, Config: &stored.Config{Level: stored.Full}},
		stored.Entry{Kind: stored.KindConfig, Subject: "a/b", Config: &stored.Config{Level: stored.None}},
		stored.Entry{Kind: stored.KindMode, Subject: "z", Mode: stored.ReadOnly})
	want := source.all()
	if len(want) != 11 {
		t.Fatalf("the source has %+v", want)
	}
	for name, alter := range map[string]func(*url.URL, url.Values) bool{
		"all routes":  func(*url.URL, url.Values) bool { return true },
		"no /schemas": func(u *url.URL, _ url.Values) bool { return u.Path != "/schemas" },
		"short pages": func(_ *url.URL, q url.Values) bool { q.Set("limit", "2"); return true },
		"no paging":   func(_ *url.URL, q url.Values) bool { q.Del("limit"); q.Del("offset"); return true },
	} {
		var reader schemacopy.Reader
		from := schemacopy.From{Registry: func(ctx context.Context, r rest.Request) (rest.Response, error) {
			u, _ := url.Parse(r.Target)
			q := u.Query()
			if strings.HasPrefix(u.Path, "/chronik") || !alter(u, q) {
				return rest.Response{Status: 404, Body: []byte("Not Found")}, nil
			}
			r.Target = u.EscapedPath() + "?" + q.Encode()
			return source.transport(ctx, r)
		}}
		first, err := reader.Read(source.ctx, from)
		require.NoError(t, err)
		t.Log(name)
		wantSame(t, first.Entries, want)
		if again, err := reader.Read(source.ctx, from); again != first {
			t.Errorf("an unchanged registry has another state: %v", err)
		}
	}
	target := startRegistry(t)
	target.take(want...)
	wantSame(t, target.all(), want)
	if plan := target.take(want...); len(plan.Changes)+len(plan.Problems) > 0 || plan.Present != 6 {
		t.Errorf("the repetition: %+v", plan)
	}
}

func TestWhatCannotBeCopiedIsNamedAndStopsNothing(t *testing.T) {
	t.Parallel()
	r := startRegistry(t)
	r.take(schemaVersion("mine", 1, 1, "A"), schemaVersion("both", 1, 2, "B"))
	plan := r.take(schemaVersion("id", 1, 1, "C"), schemaVersion("both", 1, 3, "D"), schemaVersion("refers", 1, 4, "E", "both"),
		schemaVersion("huge", 1, 5, strings.Repeat("x", 9<<20)), schemaVersion("bad\n", 1, 6, "F"), schemaVersion("good", 1, 7, "G"), schemaVersion("twice", 1, 7, "H"))
	var got []string
	for _, p := range plan.Problems {
		got = append(got, fmt.Sprint(p.Subject, " ", p.Conflict))
	}
	slices.Sort(got)
	wantSame(t, got, []string{"bad\n false", "both true", "huge false", "id true", "refers true", "twice false"})
	if s, err := rest.Get[rest.Schema](r.ctx, r.transport, "/schemas/ids/7"); s.Text != "G" || plan.Count(stored.KindSchema) != 1 {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestAReplicaKeepsItsSchemasIfTheSourceHasBegunAnew(t *testing.T) {
	ours := []stored.Entry{schemaVersion("a", 1, 1, "A"), schemaVersion("b", 1, 2, "B")}
	if p := schemacopy.Compare(ours[:1], ours, schemacopy.Replicate); len(p.Changes) > 0 {
		t.Errorf("a source that is restored from an older copy: %+v", p)
	}
	deleted := []stored.Entry{ours[0], {Kind: stored.KindHighestID, HighestID: ours[1].Schema.ID}}
	ours = append(ours, deleted[1])
	if p := schemacopy.Compare(deleted, ours, schemacopy.Replicate); len(p.Changes) != 2 || !p.Changes[0].Schema.Deleted || !p.Changes[1].Removed {
		t.Errorf("after a deletion: %+v", p)
	}
	if p := schemacopy.Compare([]stored.Entry{schemaVersion("c", 1, 1, "C")}, ours, schemacopy.Replicate); len(p.Changes) > 0 || len(p.Problems) != 1 {
		t.Errorf("after a loss: %+v", p)
	}
}

func TestATopicIsReadAsItsRegistryReadsIt(t *testing.T) {
	t.Parallel()
	r := startRegistry(t)
	cluster, err := client.Open(r.ctx, client.Options{Servers: []string{r.broker.Addr}, Timeout: time.Minute})
	require.NoError(t, err)
	defer cluster.Close()
	_, err = cluster.CreateTopic(r.ctx, 1, 1, nil, "_schemas")
	require.NoError(t, err)
	var reader schemacopy.Reader
	producer := r.broker.Client()
	after := func(want string, records ...string) {
		t.Helper()
		for _, text := range records {
			key, value, found := strings.Cut(text, " ")
			record := &kgo.Record{Topic: "_schemas", Key: []byte(key)}
			if found {
				record.Value = []byte(value)
			}
			producer.Send(record)
		}
		state, err := reader.Read(r.ctx, schemacopy.From{Cluster: cluster, Topic: "_schemas"})
		require.NoError(t, err)
		got := fmt.Sprint(len(state.Notes), " notes")
		for _, e := range state.Entries {
			got += " " + e.Subject
			if e.Schema != nil {
				got += "=" + e.Schema.Text
			} else {
				got += fmt.Sprint(e.HighestID)
			}
		}
		wantSame(t, got, want)
	}
	after("0 notes")
	after("2 notes 2 a=A b=B", `{"keytype":"SCHEMA","subject":"a","version":1,"magic":1} {"id":1,"schema":"A"}`,
		`{"keytype":"SCHEMA","subject":"b","version":1,"seq":1} {"id":2,"schema":"B"}`,
		`{"keytype":"SCHEMA","subject":"lost","version":1,"seq":1} {"id":2,"schema":"C"}`, `{"keytype":"NOOP"}`, "other data")
	after("2 notes 2 a=A", `{"keytype":"SCHEMA","subject":"b","version":1,"seq":1}`)
}

func TestManySchemasAreCopiedInPages(t *testing.T) {
	t.Parallel()
	n, r := 2500, startRegistry(t)
	if require.Long() {
		n = 100_000
	}
	var entries []stored.Entry
	for i := range n {
		entries = append(entries, schemaVersion("s"+strconv.Itoa(i/5), int32(i%5+1), int32(i+1), fmt.Sprintf(`{"type":"fixed","name":"F%0300d","size":1}`, i)))
	}
	r.take(entries...)
	if plan := r.take(entries...); plan.Present != n {
		t.Errorf("%d are present", plan.Present)
	}
}
