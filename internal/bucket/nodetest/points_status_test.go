package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func TestEveryNodeKnowsWhatWouldBeLost(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		logger, _ := newLog(t)
		cluster := virtual.StartCluster(t, logger, store, settings(never)...)
		client := cluster.Client(testclient.Prompt()...)
		await := func(records int64, failure string) {
			t.Helper()
			require.Eventually(t, func() error {
				var lost int64
				for node := 1; node <= 3; node++ {
					r := nodeinfo.Request{Store: true}.Report(t.Context(), client.Broker(node))
					if r == nil || r.Store == nil {
						return errors.New("no report")
					}
					s := r.Store
					failing := s.PointFailure != nil
					if failing != (failure != "") || failing != (s.LostMillis > 0) || failing && !strings.Contains(s.PointFailure.Error, failure) {
						return fmt.Errorf("node %d reports %+v, %+v", node, s, s.PointFailure)
					}
					lost += s.LostRecords
				}
				if lost != records {
					return fmt.Errorf("%d records would be lost", lost)
				}
				return nil
			})
		}
		client.EnsureTopic("t", 2, 3)
		client.EnsureTopic("untiered", 1, 3, "remote.storage.enable=false")
		client.WriteToEach("t", 2, "first")
		await(0, "")
		store.SetHook(func(context.Context, memstore.Call) memstore.Fault { return memstore.Fail })
		for _, topic := range []string{"t", "t", "untiered"} {
			client.Write(topic, "more")
		}
		await(2, memstore.ErrInjected.Error())
		store.SetHook(nil)
		await(0, "")
	})
}
