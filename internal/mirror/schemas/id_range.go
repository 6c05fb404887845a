package schemas

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/schema/stored"
)

// leaveIDRange makes this cluster's registry skip into another range of ids than the source's. A source that has had a mirror
// itself may have yet to skip, and would do so from the same id. The registry's seed is the cluster's first producer id, so
// that is drawn again until it fits.
func leaveIDRange(ctx context.Context, m *site.Mirror, atSource int) error {
	for {
		first := m.Image().Mirrors.Producers().First
		if atSource == 0 || stored.IDRangeOf(uint64(first)) != atSource {
			return nil
		}
		if _, err := m.Submit(ctx, controller.RaiseProducerIDs{Above: first}); err != nil {
			return fmt.Errorf("choose a range of schema ids: %w", err)
		}
	}
}
