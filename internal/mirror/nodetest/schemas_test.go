package nodetest_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/mirror/source"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// registrySide is a cluster of one node.
type registrySide struct {
	*brokertest.Broker
	t        *testing.T
	ctx      context.Context
	registry rest.Transport
	mirrors  mirrors.Client
}

func startRegistrySide(t *testing.T, settings ...string) registrySide {
	b := brokertest.Start(t, t.TempDir(), append(settings, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")...)
	return registrySide{b, t, brokertest.Context(t), schemaclient.Over(b.Client()), brokertest.Mirrors(t, b.Addr)}
}

// registrySides returns a source with the topic "orders", and a target.
func registrySides(t *testing.T, ofTarget ...string) (east, west registrySide) {
	t.Parallel()
	east = startRegistrySide(t)
	east.Client().CreateTopic("orders", 1, 1)
	return east, startRegistrySide(t, ofTarget...)
}

func fixedSchema(name string) string { return `{"type":"fixed","name":"` + name + `","size":1}` }

func (s registrySide) tryRegister(subject, name string) (int32, error) {
	got, err := rest.Call[rest.Schema](s.ctx, s.registry, "POST", "/subjects/"+subject+"/versions", rest.Schema{Text: fixedSchema(name)})
	return got.ID, err
}

func (s registrySide) register(subject, name string, want int32) {
	s.t.Helper()
	if id, err := s.tryRegister(subject, name); id != want {
		s.t.Fatalf("%s has id %d, %v; want %d", name, id, err, want)
	}
}

// registerAfterGap registers a schema, which must get an id far above highest, and returns the id.
func (s registrySide) registerAfterGap(subject, name string, highest int32) int32 {
	s.t.Helper()
	id, err := s.tryRegister(subject, name)
	if id < highest+1_000_000 {
		s.t.Fatalf("%s has id %d, %v; want one far above %d", name, id, err, highest)
	}
	return id
}

func (s registrySide) remove(subject string) {
	s.t.Helper()
	for _, query := range []string{"", "?permanent=true"} {
		_, err := rest.Call[[]int32](s.ctx, s.registry, "DELETE", "/subjects/"+subject+query, nil)
		require.NoError(s.t, err)
	}
}

// wantSchema requires that an id is readable.
func (s registrySide) wantSchema(id int32, name string) {
	s.t.Helper()
	if got, err := rest.Get[rest.Schema](s.ctx, s.registry, fmt.Sprint("/schemas/ids/", id)); got.Text != fixedSchema(name) {
		s.t.Fatalf("id %d is %q, %v; want %s", id, got.Text, err, name)
	}
}

func (s registrySide) awaitSubjects(want string) {
	s.t.Helper()
	require.Until(s.t, "the subjects are "+want, func() bool {
		got, _ := rest.Get[[]string](s.ctx, s.registry, "/subjects")
		return strings.Join(got, " ") == want
	})
}

func (s registrySide) awaitStatus(what string, is func(*mirrorjob.MirrorStatus) bool) {
	s.t.Helper()
	require.Until(s.t, what, func() bool { status, err := s.mirrors.Status(s.ctx, "m"); return err == nil && is(status) })
}

func (s registrySide) run(q mirrorjob.Request) {
	s.t.Helper()
	q.Mirror = "m"
	_, err := s.mirrors.Run(s.ctx, q)
	require.NoError(s.t, err)
}

func schemasPromotion() mirrorjob.Request {
	return mirrorjob.Request{Mirror: "m", Promote: &mirrorjob.Promote{IdleMs: 20}}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}

func TestARegistryFollowsIsPromotedAndGoesBack(t *testing.T) {
	east, west := registrySides(t)
	east.register("a", "A", 1)
	east.register("gone", "G", 2)
	west.Mirror("m", east.Broker, model.MirrorSpec{})
	west.awaitSubjects("a gone")
	_, err := west.tryRegister("new", "N")
	wantError(t, err, "chronik mirror promote m")
	west.register("a", "A", 1) // as a serializer does at its start
	east.remove("gone")
	west.awaitSubjects("a")
	west.wantSchema(2, "G")
	west.awaitStatus("it counts", func(s *mirrorjob.MirrorStatus) bool { return s.Schemas != nil && s.Schemas.Versions == 1 })

	// Once the loop has done its first round, only the promotion copies.
	west.run(mirrorjob.Request{Update: &mirrorjob.Update{IntervalMs: new(time.Hour.Milliseconds())}})
	east.register("last", "L", 3)
	west.run(schemasPromotion())
	west.register("last", "L", 3)
	given := west.registerAfterGap("new", "N", 3)

	r, err := reverse.Prepare(west.ctx, reverse.Options{Mirror: "m", Promoted: client.Options{Servers: []string{west.Addr}, Timeout: time.Minute}})
	require.NoError(t, err)
	defer r.Close()
	_, err = r.Run(west.ctx)
	require.NoError(t, err)
	east.awaitSubjects("a last new")
	east.run(schemasPromotion())
	west.register("next", "W", given+1)
	east.registerAfterGap("next", "E", given)
}

func TestASchemaThatTheSourceDeletesStaysReadable(t *testing.T) {
	east, west := registrySides(t)
	startSchemasDrill(east, west, func() {
		east.register("orders-value", "Old", 2)
		west.awaitSubjects("a orders-value")
	})
	west.registerAfterGap("trial", "T", 2)
	west.register("trial-of-a", "A", 1)
	east.remove("orders-value")
	east.register("orders-value", "New", 3) // version 1 again
	east.register("b", "B", 4)
	west.run(mirrorjob.Request{Drill: &mirrorjob.Drill{End: true}})
	west.awaitSubjects("a b orders-value")
	west.run(schemasPromotion())
	west.wantSchema(2, "Old")
	west.wantSchema(3, "New")
	if got, err := rest.Get[[]string](west.ctx, west.registry, "/subjects?deleted=true"); len(got) != 3 {
		t.Errorf("the drill has left subjects: %v, %v", got, err)
	}
	next, err := rest.Call[rest.Schema](west.ctx, west.registry, "POST", "/subjects/orders-value/versions",
		rest.Schema{Text: strings.Replace(fixedSchema("New"), "{", `{"note":1,`, 1)})
	if next.Version != 2 {
		t.Errorf("the next version is %+v, %v", next, err)
	}
}

func TestEveryOtherEndLeavesAGapInTheIDs(t *testing.T) {
	for name, end := range map[string]func(east, west registrySide){
		"failover": func(east, west registrySide) {
			east.Stop()
			west.run(mirrorjob.Request{Failover: &mirrorjob.Failover{KeepAll: true}})
			west.run(mirrorjob.Request{Failover: &mirrorjob.Failover{KeepAll: true}})
		},
		"update": func(_, west registrySide) {
			west.run(mirrorjob.Request{Update: &mirrorjob.Update{NoSchemas: new(true)}})
		},
		"delete": func(_, west registrySide) {
			require.NoError(west.t, west.mirrors.Pause(west.ctx, "m"))
			_, err := west.Client().Admin.DeleteTopic(west.ctx, "orders")
			require.NoError(west.t, err)
			west.run(mirrorjob.Request{Delete: &mirrorjob.Delete{}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			east, west := registrySides(t)
			east.register("a", "A", 1)
			west.Mirror("m", east.Broker, model.MirrorSpec{})
			west.awaitSubjects("a")
			end(east, west)
			west.registerAfterGap("new", "N", 1)
		})
	}
}

func TestAFailoverLeavesAGapAlsoIfNothingWasCopied(t *testing.T) {
	east, west := registrySides(t)
	west.Mirror("m", east.Broker, model.MirrorSpec{})
	require.NoError(t, west.mirrors.Pause(west.ctx, "m"))
	east.Stop()
	for range 2 {
		west.run(mirrorjob.Request{Failover: &mirrorjob.Failover{KeepAll: true}})
	}
	west.registerAfterGap("new", "N", 0)
}

func TestTwoCopiesOfARegistryGiveDifferentIDs(t *testing.T) {
	east, west := registrySides(t)
	east.register("a", "A", 1)
	given := map[int32]bool{}
	for _, s := range []registrySide{west, startRegistrySide(t)} {
		s.Mirror("m", east.Broker, model.MirrorSpec{})
		s.run(schemasPromotion())
		given[s.registerAfterGap("new", "N", 1)] = true
		given[s.registerAfterGap(":.context:new", "N", 0)] = true
	}
	if len(given) != 4 {
		t.Errorf("the ids are %v", given)
	}
}

func TestAMirrorWithoutTopicsIsPromoted(t *testing.T) {
	east, west := registrySides(t)
	east.register("a", "A", 1)
	west.Mirror("m", east.Broker, model.MirrorSpec{Topics: []string{"none"}})
	west.awaitSubjects("a")
	west.run(schemasPromotion())
	west.registerAfterGap("new", "N", 1)
}

func TestASourceWithoutSchemasLocksNothing(t *testing.T) {
	east, west := registrySides(t)
	west.Mirror("m", east.Broker, model.MirrorSpec{})
	west.awaitStatus("it has run", func(s *mirrorjob.MirrorStatus) bool { return !s.Synced.IsZero() })
	own := west.registerAfterGap("own", "O", 0)
	west.run(schemasPromotion())
	west.register("next", "N", own+1)
}

func TestAConflictIsShownAndHaltsNoRecord(t *testing.T) {
	east, west := registrySides(t)
	east.register("a", "A", 1)
	west.register("other", "O", 1)
	check := mirrorjob.Check{Spec: model.MirrorSpec{Source: []string{east.Addr}}}
	checked, err := mirrors.Result[mirrorjob.CheckResult](west.ctx, west.mirrors, mirrorjob.Request{Check: &check})
	require.NoError(t, err)
	if f := checked.Findings[0]; checked.Schemas != 1 || f.Severity != mirrorjob.Problem || !strings.Contains(fmt.Sprint(f.Names), `subject "a"`) {
		t.Errorf("%+v", checked)
	}
	west.Mirror("m", east.Broker, model.MirrorSpec{})
	east.Client().Send(&kgo.Record{Topic: "orders"})
	west.awaitStatus("it is shown", func(s *mirrorjob.MirrorStatus) bool {
		return strings.Contains(fmt.Sprint(s.Errors), "its id 1 belongs") && s.Topics[0].Partitions[0].HighWatermark == 1
	})
	_, err = west.mirrors.Run(west.ctx, schemasPromotion())
	wantError(t, err, "--no-schemas")

	west.registerAfterGap("own", "W", 1)
	west.remove("other")
	west.awaitSubjects("a own")
	west.run(schemasPromotion())
	west.awaitSubjects("a own")
}

func TestARegistryIsFollowedByItsTopic(t *testing.T) {
	east, west := registrySides(t)
	east.Client().CreateTopic("_schemas", 1, 1)
	producer := east.Client()
	write := func(subject string, id int) {
		producer.Send(&kgo.Record{
			Topic: "_schemas", Key: fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":1,"magic":1}`, subject),
			Value: fmt.Appendf(nil, `{"id":%d,"schema":%q}`, id, fixedSchema(subject)),
		})
	}
	write("a", 7)
	west.Mirror("m", east.Broker, model.MirrorSpec{SchemaTopic: "_schemas"})
	west.awaitSubjects("a")
	write("b", 8)
	west.run(schemasPromotion())
	west.registerAfterGap("c", "c", 8)
}

func TestARegistryIsFollowedByItsURL(t *testing.T) {
	east, west := registrySides(t, "mirror.secret.key=key")
	east.register("a", "A", 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "hidden" {
			w.WriteHeader(http.StatusUnauthorized)
		} else if response, err := east.registry(r.Context(), rest.Request{Method: r.Method, Target: r.RequestURI}); err != nil {
			w.WriteHeader(http.StatusBadGateway)
		} else if strings.HasPrefix(r.URL.Path, "/chronik") {
			http.NotFound(w, r)
		} else {
			w.WriteHeader(response.Status)
			_, _ = w.Write(response.Body)
		}
	}))
	defer server.Close()
	url, login, err := source.ResolveRegistry("", strings.Replace(server.URL, "//", "//mover:hidden@", 1))
	require.NoError(t, err)
	create := mirrorjob.Create{Spec: model.MirrorSpec{Source: []string{east.Addr}, SchemaRegistry: url, IntervalMs: 20}}
	_, err = west.mirrors.Create(west.ctx, "m", create, nil)
	wantError(t, err, "401")
	west.run(mirrorjob.Request{Create: &create, Login: login})
	west.awaitSubjects("a")
	if m := west.Image().Mirrors.ByName("m"); strings.Contains(string(m.Login)+m.Spec.SchemaRegistry, "hidden") {
		t.Error("the password is stored in clear")
	}
	_, err = west.mirrors.Run(west.ctx, mirrorjob.Request{Mirror: "m", Update: &mirrorjob.Update{SchemaRegistry: &url}})
	wantError(t, err, "401") // the stored password goes to no new address
	east.register("b", "B", 2)
	west.run(schemasPromotion())
	west.registerAfterGap("c", "C", 2)
}
