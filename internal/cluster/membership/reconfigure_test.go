package membership

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/testkit/require"
)

// A voter without a log that ran before is on an old copy, and its only replicas may have lost records. One that is merely late
// for the cluster's first start has lost nothing.
func TestALateFounderHasNotRunBefore(t *testing.T) {
	f := func(registeredAt uint64, want bool) {
		t.Helper()
		j := JoinRequest{Registration: controller.RegisterBroker{
			Node: 2, Incarnation: model.NewUUID(), Directory: model.NewUUID(), Fenced: true, Supports: meta.Supported,
			Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT"}},
		}}
		image := new(meta.Image)
		for _, c := range []controller.Command{controller.InitCluster{ID: "4L6g3nShT-eMCtK--X86sw"}, j.Registration} {
			records, _, err := c.Decide(image, controller.Env{Index: registeredAt})
			require.NoError(t, err)
			image, err = image.After(records, registeredAt)
			require.NoError(t, err)
		}
		j.Registration.Incarnation = model.NewUUID()
		if got := j.ranBefore(image); got != want {
			t.Errorf("registered at index %d: got %v, want %v", registeredAt, got, want)
		}
	}
	f(quorum.BeginningIndex, false)
	f(quorum.BeginningIndex+1, true)
}

// Goal: a leader that is demoted transfers its leadership, though raft's request to the next
// is lost: it asks again.
func TestControllerResignsThoughTheFirstTransferIsLost(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		active := c.controller()
		var asked atomic.Int32
		c.w.loseRaft(func(m *quorum.Message) bool {
			return m.GetType() == raftpb.MsgTimeoutNow && asked.Add(1) == 1
		})
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		err := active.router.members.RemoveVoter(ctx, active.id, model.DirectoryID{})
		if !errors.As(err, new(*quorum.NotLeaderError)) {
			t.Errorf("its vote is taken: %v", err)
		}
		if c.controller() == active || asked.Load() < 2 {
			t.Errorf("it asked %d times, and the controller is node %d", asked.Load(), c.controller().id)
		}
	})
}
