package registry

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/testkit/require"
)

// startOnLargeNode returns a registry whose own limits are lower than a user's share of the node's memory.
func startOnLargeNode(t *testing.T, userBytesMax int64) *harness {
	h := start(t, func(o *Options) { o.Budget = coordinator.NewBudget(1<<30, slog.New(slog.DiscardHandler)) })
	h.userBytesMax = userBytesMax
	h.reload()
	return h
}

// as returns a harness whose calls are those of a user.
func (h *harness) as(user string) *harness {
	own := *h
	own.ctx = coordinator.WithUser(h.ctx, &model.Principal{Type: "User", Name: user})
	return &own
}

// fill calls add until it is refused with some words, and returns how often it has succeeded.
func (h *harness) fill(words string, add func(n int) error) int {
	h.t.Helper()
	for n := range 2 * ContextsMax {
		if err := add(n); err != nil {
			h.refused(err, rest.TooLarge)
			h.same(strings.Contains(err.Error(), words), true)
			return n
		}
	}
	h.t.Fatal("nothing is refused")
	return 0
}

func TestAUserLeavesRoomForOthers(t *testing.T) {
	const limit = 32 << 10
	for _, add := range []func(h *harness, subject string) error{
		func(h *harness, subject string) error { return h.try(subject, avro(subject)) },
		func(h *harness, subject string) error { return h.SetMode(h.ctx, subject, stored.ReadWrite, false) },
	} {
		h := startOnLargeNode(t, limit)
		fill := func(user, prefix string) int {
			return h.fill("share of the registry", func(n int) error { return add(h.as(user), fmt.Sprintf("%s%03d", prefix, n)) })
		}
		h.as("ann").register("first", avro("R"))
		first := fill("ann", "a")
		if held := h.Stats().Bytes; held > limit || held < limit-1000 {
			t.Errorf("a single user gets %d bytes", held)
		}
		h.reload()
		h.same(fill("ann", "b"), 0)
		if second := fill("bob", "c"); second < first/2-1 || second > first/2+2 {
			t.Errorf("%d entries, and %d for the next user", first, second)
		}
		h.as("ann").register("first", avro("R")) // it exists
		h.as("admin").purge("first")
		h.as("cay").register("d", avro("R"))
	}
}

func TestWhatIsDeletedGoesBackToItsOwner(t *testing.T) {
	h := startOnLargeNode(t, 32<<10)
	fill := func(field string) int {
		return h.fill("share of the registry", func(n int) error { return h.as("ann").try("a", avro("R", fmt.Sprintf("%s%03d", field, n))) })
	}
	first := fill("f")
	h.as("admin").purge("a")
	if again := fill("g"); again < first-1 || again > first {
		t.Errorf("%d versions at first, and %d after their deletion", first, again)
	}
}

func TestAUserLeavesContextsForOthers(t *testing.T) {
	h := startOnLargeNode(t, BytesMax)
	fill := func(user, prefix string) int {
		return h.fill("no more contexts", func(n int) error { return h.as(user).try(fmt.Sprintf(":.%s%d:a", prefix, n), avro("R")) })
	}
	h.same(fill("ann", "a"), ContextsMax)
	h.as("ann").register("a", avro("R"))
	h.as("ann").register(":.a0:b", avro("R"))
	h.as("bob").register(":.a0:c", avro("R")) // it stays ann's
	h.reload()
	h.same(fill("ann", "b"), 0)
	h.as("admin").purge(":.a1:a")
	h.same(fill("ann", "b"), 1)
	h.same(fill("bob", "c"), ContextsMax/2)
}

// A backup or a mirror brings what all users of another registry have stored.
func TestAnImportMayUseAllShares(t *testing.T) {
	const limit = 32 << 10
	h := startOnLargeNode(t, limit)
	h.fill("is full", func(n int) error {
		return errorOf(h.as("admin").load(false, at(avro(fmt.Sprint("R", n)), "a", int32(n+1), int32(n+1))))
	})
	full := h.Stats()
	if full.Bytes > 2*limit || full.Bytes < 2*limit-1000 {
		t.Errorf("an import gets %d bytes", full.Bytes)
	}
	h.userBytesMax /= 4
	h.reload()
	h.same(h.Stats().Versions, full.Versions)
	require.NoError(t, errorOf(h.DeleteSubject(h.ctx, "a", false)))
}
