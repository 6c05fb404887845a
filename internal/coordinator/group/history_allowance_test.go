package group

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/history"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestHistoriesAreBoundedAtTheCostOfTheTenantWithTheMost(t *testing.T) {
	const allowed, changes = 20_000, 10
	s := &Groups{
		histories: map[string]*history.Log{}, historyAllowance: coordinator.NewAllowance(new(atomic.Int64), allowed),
		image: &meta.Image{Version: meta.Newest, ACLs: acl.Set{}.With([]acl.Binding{
			{Type: acl.Group, Name: "ann-", Pattern: acl.Prefixed, Principal: "User:ann", Host: "*", Operation: acl.Read, Permission: acl.Allow},
		}, nil)},
	}
	var now int64
	rebalance := func(id string) {
		for range changes {
			now++
			s.historyOf(id).Add(history.Change{At: time.Unix(now, 0), Epoch: int32(now)})
		}
		s.unstored = []string{id}
		for _, r := range s.storeHistories().Records {
			require.NoError(t, s.replayHistory(r))
		}
	}
	rebalance("quiet")
	for i := range 50 {
		rebalance(fmt.Sprint("ann-", i))
	}
	kept := func(id string) int { return len(s.histories[id].Changes()) }
	if s.countHistories() > allowed || kept("quiet") != changes || kept("ann-49") != changes {
		t.Errorf("%d bytes; %d changes of the quiet group, and %d of the last", s.countHistories(), kept("quiet"), kept("ann-49"))
	}
	if first := s.histories["ann-0"].Changes(); len(first) != 1 || first[0].Epoch != 2*changes {
		t.Errorf("the first group has %+v", first)
	}
}
