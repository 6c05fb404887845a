package restorepoint_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The node stands for a copy of the disks, and the point that the test writes for the original, which has gone on.
func TestACopyOfTheDisksWritesNoPoints(t *testing.T) {
	t.Parallel()
	store, dir := memstore.New(), t.TempDir()
	b := brokertest.StartTiered(t, dir, store, settings(never)...)
	client := b.Client(producing()...)
	brokertest.EnsureTopic(t, kadm.NewClient(client), "t", 1, 1)
	fillFirstObjects(t, store, client, "t", 1)
	b.Stop()
	later := newest(t, store)
	later.Name = point.NewName(later.Folder, later.Generation+1000, later.Time+1)
	_, err := later.Write(t.Context(), store, "")
	require.NoError(t, err)

	view := store.View(func(_ context.Context, call memstore.Call) memstore.Fault {
		if call.Op == objstore.OpPut && !strings.Contains(call.Key, "/owner/conflict") {
			t.Errorf("the copy writes %s", call.Key)
		}
		return memstore.None
	})
	logger, log := newLog(t)
	b = brokertest.StartWith(t, dir, broker.Options{Logger: logger, Store: view}, settings(never)...)
	produce(t, b.Client(producing()...), "t", 1, "second")
	require.Eventually(t, func() error {
		if !t.Failed() && !strings.Contains(log.String(), "a copy of the other's disks") {
			return errors.New("no line says why there is no point")
		}
		return nil
	})
	if want := "chronik cluster restore --from "; !strings.Contains(log.String(), want) {
		t.Errorf("no line has %q", want)
	}
}
