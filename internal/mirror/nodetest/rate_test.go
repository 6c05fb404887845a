package nodetest_test

import (
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// One batch takes the rate of 20 s, which verify has to wait for before it reads the batch again.
func TestVerifyAndCopyingShareTheRate(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const rate = 10_000
		s, value := newSites(t), make([]byte, 20*rate)
		rand.NewChaCha8([32]byte{}).Read(value)
		s.source.kafka.CreateTopic("t", 1, 1)
		s.source.kafka.Write("t", string(value))
		s.startTarget(t, slog.DiscardHandler)
		began := time.Now()
		s.target.mirror(s.sourceNode.Addr, noSchemas, func(spec *model.MirrorSpec) { spec.Rate, spec.IntervalMs = rate, 1000 })
		s.target.awaitEnd("t", 0, 1)
		r, err := mirrors.Client{Cluster: s.target.Cluster}.Verify(t.Context(), mirrorName, mirrorjob.Verify{Topics: []string{"t"}})
		require.NoError(t, err)
		// verify takes half of the rate.
		if took := time.Since(began); !r.Partitions[0].Equal() || r.Partitions[0].To != 1 || took < 55*time.Second {
			t.Errorf("%+v after %s", r.Partitions, took)
		}
	})
}

// Only the old side has the two large batches. Saving the second has to wait for the rate of the first.
func TestAReversalReadsTheOldSideAtTheRate(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const rate = 10_000
		s, value := newSites(t), make([]byte, 60*rate)
		rand.NewChaCha8([32]byte{}).Read(value)
		s.source.kafka.CreateTopic("t", 1, 1)
		s.source.kafka.Write("t", "a")
		s.startTarget(t, slog.DiscardHandler)
		s.target.mirror(s.sourceNode.Addr, noSchemas, func(spec *model.MirrorSpec) { spec.Rate = rate })
		s.target.awaitEnd("t", 0, 1)
		_, err := mirrors.Client{Cluster: s.target.Cluster}.Promote(s.target.ctx, mirrorName, mirrorjob.Promote{IdleMs: 20})
		require.NoError(t, err)
		s.source.kafka.Write("t", string(value))
		s.source.kafka.Write("t", string(value))

		r, err := reverse.Prepare(t.Context(), reverse.Options{
			Mirror: mirrorName, Save: t.TempDir(), Accept: loss.Consent{"all"}, Promoted: s.targetNode.Options(), Old: s.sourceNode.Options(),
		})
		require.NoError(t, err)
		defer r.Close()
		began := time.Now()
		result, err := r.Run(t.Context())
		require.NoError(t, err)
		if took := time.Since(began); len(result.Truncations) != 1 || result.Truncations[0].To != 3 || took < time.Minute {
			t.Errorf("%+v after %s", result.Truncations, took)
		}
	})
}
