package nodetest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// Goal: the store's state needs DESCRIBE on the cluster, and its errors, which may name partitions, on all topics too.
func TestReportOfAFailingStoreKeepsToTheRights(t *testing.T) {
	t.Parallel()
	store := memstore.New()
	store.SetHook(func(context.Context, memstore.Call) memstore.Fault { return memstore.Fail })
	b, ctx := startTieredACLBroker(t, store), brokertest.Context(t)
	asker, q := b.Client(), nodeinfo.Request{Store: true}
	f := func(client *testclient.Client, want string) {
		t.Helper()
		require.Eventually(t, func() error {
			r := q.Report(ctx, client)
			if r == nil || r.Store == nil || r.Store.Failure == nil || !strings.Contains(r.Store.Failure.Error, want) {
				return fmt.Errorf("no failure with %q in %+v", want, r)
			}
			return nil
		})
	}
	f(b.root, memstore.ErrInjected.Error())
	b.grantOnly("x", grant{acl.Describe, acl.Topic})
	if r := q.Report(ctx, asker); r == nil || r.Store != nil {
		t.Errorf("without DESCRIBE on the cluster: %+v", r)
	}
	b.grantOnly("x", grant{acl.Describe, acl.Cluster})
	f(asker, "needs DESCRIBE on all topics")
}
