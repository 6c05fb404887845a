package nodetest_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// startSchemasDrill mirrors east, lets prepare run, and starts a drill of the topics that still follow.
func startSchemasDrill(east, west registrySide, prepare func()) {
	east.register("a", "A", 1)
	west.Mirror("m", east.Broker, model.MirrorSpec{})
	west.awaitSubjects("a")
	prepare()
	west.awaitStatus("there is a checkpoint", func(s *mirrorjob.MirrorStatus) bool { return !s.Checkpoint.IsZero() })
	west.run(mirrorjob.Request{Drill: &mirrorjob.Drill{Accept: loss.Consent{loss.AcceptAll}}})
}

func TestADrillKeepsTheSchemasOfTopicsThatHaveMoved(t *testing.T) {
	east, west := registrySides(t)
	east.Client().CreateTopic("moved", 1, 1)
	startSchemasDrill(east, west, func() {
		west.run(mirrorjob.Request{Promote: &mirrorjob.Promote{Topics: []string{"moved"}, IdleMs: 20}})
	})
	west.registerAfterGap("real", "R", 1)
	west.run(mirrorjob.Request{Drill: &mirrorjob.Drill{End: true}})
	east.register("b", "B", 2)
	west.awaitSubjects("a b real")
}

func TestAnEarlierDrillDropsNoSchemaOfARealFailover(t *testing.T) {
	east, west := registrySides(t)
	startSchemasDrill(east, west, func() {})
	require.NoError(t, west.mirrors.Pause(west.ctx, "m")) // so that the registry does not follow in between
	west.run(mirrorjob.Request{Drill: &mirrorjob.Drill{End: true}})
	west.run(mirrorjob.Request{Failover: &mirrorjob.Failover{KeepAll: true, Accept: loss.Consent{loss.AcceptAll}}})
	west.registerAfterGap("real", "R", 1)

	east.Client().CreateTopic("later", 1, 1)
	east.register("b", "B", 2)
	west.run(mirrorjob.Request{Update: &mirrorjob.Update{Topics: &[]string{".*"}, Paused: new(false)}})
	west.awaitSubjects("a b real")
}

func TestASlowRoundDoesNotMakeADrillKeepItsSchemas(t *testing.T) {
	east, west := registrySides(t)
	// The source's registry holds a request once it has taken a channel from hold, until that is closed.
	hold := make(chan chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case released := <-hold:
			<-released
		default:
		}
		response, err := east.registry(r.Context(), rest.Request{Method: r.Method, Target: r.RequestURI})
		if err != nil {
			response.Status = http.StatusBadGateway
		}
		w.WriteHeader(response.Status)
		_, _ = w.Write(response.Body)
	}))
	defer server.Close()
	east.register("a", "A", 1)
	west.Mirror("m", east.Broker, model.MirrorSpec{SchemaRegistry: server.URL, IntervalMs: 20})
	west.awaitStatus("there is a checkpoint", func(s *mirrorjob.MirrorStatus) bool { return !s.Checkpoint.IsZero() && s.Schemas != nil })
	released := make(chan struct{})
	hold <- released
	west.run(mirrorjob.Request{Drill: &mirrorjob.Drill{Accept: loss.Consent{loss.AcceptAll}}})
	close(released)
	west.awaitStatus("the round has ended", func(s *mirrorjob.MirrorStatus) bool { return s.Schemas == nil })
	west.registerAfterGap("trial", "T", 1)
	west.run(mirrorjob.Request{Drill: &mirrorjob.Drill{End: true}})
	east.register("b", "B", 2)
	west.awaitSubjects("a b")
}
