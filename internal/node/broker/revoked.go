package broker

import (
	"context"

	"github.com/chronik/chronik/internal/metadata/meta"
)

// closeRevoked closes the connections of deleted users and tokens, after each change of those.
func (b *Broker) closeRevoked(ctx context.Context) error {
	for seen, err := b.quorum.Image(), error(nil); err == nil; {
		b.server.CloseRevoked()
		seen, err = b.quorum.Await(ctx, func(image *meta.Image) bool { return !image.HasLoginsOf(seen) })
	}
	<-ctx.Done() // if the quorum has stopped, it reports that itself
	return nil
}
