package interop

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// sameLogs returns an error unless both sites have the same records in a topic, and chronik has the bytes of Kafka's batches
// of format v2, and no other format.
func (m *twoSites) sameLogs(ctx context.Context, topic string) error {
	wanted, err := m.kafka.logs(ctx, topic)
	copied, other := m.chronik.logs(ctx, topic)
	if err := errors.Join(err, other, errorUnless(len(copied) == len(wanted), "%d partitions of %d", len(copied), len(wanted))); err != nil {
		return fmt.Errorf("%s: %w", topic, err)
	}
	for p, want := range wanted {
		got := copied[p]
		if len(want.formats) > 0 && want.formats[0] < 2 { // the converted batches come first
			got.batches = got.batches[max(0, len(got.batches)-len(want.batches)):]
		}
		if err := errors.Join(
			errorUnless(got.start == want.start && got.end == want.end, "offsets %d to %d, want %d to %d", got.start, got.end, want.start, want.end),
			errorUnless(len(got.formats) == 0 || slices.Equal(got.formats, []byte{2}), "formats %v", got.formats),
			firstDifference("batch", got.batches, want.batches), firstDifference("record", got.records, want.records),
			firstDifference("committed record", got.committed, want.committed),
		); err != nil {
			return fmt.Errorf("%s-%d: %w", topic, p, err)
		}
	}
	return nil
}
