package admin

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// An open transaction shows at its coordinator, in its partition's producers and in the last stable offset, until it ends.
func TestAnOpenTransactionIsFound(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	ctx := brokertest.Context(t)
	a, err := New([]string{b.Addr})
	require.NoError(t, err)
	defer a.Close()
	client := b.Client(kgo.TransactionalID("open"), kgo.AllowAutoTopicCreation())
	require.NoError(t, client.BeginTransaction())
	client.Write("a", "a")
	short, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	found := a.AwaitNoTransactions(short)
	for _, sign := range []string{"open is Ongoing", "a-0 has one of producer", "a-0 ends at 1, and is stable up to 0"} {
		if found == nil || !strings.Contains(found.Error(), sign) {
			t.Errorf("%v; want %q", found, sign)
		}
	}
	require.NoError(t, client.EndTransaction(ctx, kgo.TryCommit))
	if err := a.AwaitNoTransactions(ctx); err != nil {
		t.Error(err)
	}
}
