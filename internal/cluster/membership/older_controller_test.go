package membership

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// quietStreams misses no messages.
type quietStreams struct{}

func (quietStreams) SilentFollower() bool               { return false }
func (quietStreams) UnconnectedLeaders() []model.NodeID { return nil }

func TestAFullBrokerHandsOverUnderAControllerThatIgnoresItsReport(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		active, id := c.controller(), c.others()[0].id
		active.older.Store(true)
		c.kill(c.others()[0])
		full := c.start(id)
		full.member.o.Streams = quietStreams{}
		full.member.o.Fitness = func() controller.Fitness { return controller.Fitness{Grade: controller.Unwritable} }
		c.join(full)
		_, err := active.router.Submit(t.Context(), controller.CreateTopics{
			Topics: []controller.CreateTopic{{Name: "t", Partitions: 3, ReplicationFactor: 3}},
		})
		require.NoError(t, err)
		waits := func() bool {
			return slices.ContainsFunc(active.quorum.Image().Topics.ByName("t").Partitions, func(p meta.Partition) bool {
				return p.Leader == id || p.Leader == model.NoNode
			})
		}
		if !waits() || !until(func() bool { return !waits() && full.member.Serving() }) {
			t.Errorf("%+v", active.quorum.Image().Topics.ByName("t").Partitions)
		}
	})
}
