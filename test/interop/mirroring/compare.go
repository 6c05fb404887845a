package mirroring

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
)

// sameLogs returns an error unless both sites have the same records in a topic, and chronik has the bytes of Kafka's batches
// of format v2, and no other format.
func (m *twoSites) sameLogs(ctx context.Context, topic string) error {
	wanted, err := m.Kafka.Logs(ctx, topic)
	copied, other := m.Chronik.Logs(ctx, topic)
	if err := errors.Join(err, other, harness.ErrorUnless(len(copied) == len(wanted), "%d partitions of %d", len(copied), len(wanted))); err != nil {
		return fmt.Errorf("%s: %w", topic, err)
	}
	for p, want := range wanted {
		got := copied[p]
		if len(want.Formats) > 0 && want.Formats[0] < 2 { // the converted batches come first
			got.Batches = got.Batches[max(0, len(got.Batches)-len(want.Batches)):]
		}
		if err := errors.Join(
			harness.ErrorUnless(got.Start == want.Start && got.End == want.End, "offsets %d to %d, want %d to %d",
				got.Start, got.End, want.Start, want.End),
			harness.ErrorUnless(len(got.Formats) == 0 || slices.Equal(got.Formats, []byte{2}), "formats %v", got.Formats),
			sites.FirstDifference("batch", got.Batches, want.Batches), sites.FirstDifference("record", got.Records, want.Records),
			sites.FirstDifference("committed record", got.Committed, want.Committed),
		); err != nil {
			return fmt.Errorf("%s-%d: %w", topic, p, err)
		}
	}
	return nil
}
