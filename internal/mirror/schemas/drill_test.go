package schemas_test

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

// startDrill mirrors east, lets prepare run, and starts a drill of the topics that still follow.
func startDrill(east, west side, prepare func()) {
	east.register("a", "A", 1)
	west.Mirror("m", east.Broker, model.MirrorSpec{})
	west.awaitSubjects("a")
	prepare()
	west.awaitStatus("there is a checkpoint", func(s *mirrorjob.MirrorStatus) bool { return !s.Checkpoint.IsZero() })
	west.run(mirrorjob.Request{Drill: &mirrorjob.Drill{Accept: mirrorjob.Consent{mirrorjob.AcceptAll}}})
}

func TestADrillKeepsTheSchemasOfTopicsThatHaveMoved(t *testing.T) {
	east, west := sides(t)
	east.CreateTopic(t, "moved", 1)
	startDrill(east, west, func() {
		west.run(mirrorjob.Request{Promote: &mirrorjob.Promote{Topics: []string{"moved"}, IdleMs: 20}})
	})
	west.registerAfterGap("real", "R", 1)
	west.run(mirrorjob.Request{Drill: &mirrorjob.Drill{End: true}})
	east.register("b", "B", 2)
	west.awaitSubjects("a b real")
}

func TestAnEarlierDrillDropsNoSchemaOfARealFailover(t *testing.T) {
	east, west := sides(t)
	startDrill(east, west, func() {})
	require.NoError(t, west.mirrors.Pause(west.ctx, "m")) // so that the registry does not follow in between
	west.run(mirrorjob.Request{Drill: &mirrorjob.Drill{End: true}})
	west.run(mirrorjob.Request{Failover: &mirrorjob.Failover{KeepAll: true, Accept: mirrorjob.Consent{mirrorjob.AcceptAll}}})
	west.registerAfterGap("real", "R", 1)

	east.CreateTopic(t, "later", 1)
	east.register("b", "B", 2)
	west.run(mirrorjob.Request{Update: &mirrorjob.Update{Topics: &[]string{".*"}, Paused: new(false)}})
	west.awaitSubjects("a b real")
}
