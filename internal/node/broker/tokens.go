package broker

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/metadata/controller"
)

// expireTokens has the controller remove expired delegation tokens. Every node with tokens does so, since a dedicated controller
// does not know that they are enabled. That only frees their memory: a login checks the expiry itself.
func (b *Broker) expireTokens(ctx context.Context) error {
	ticker := time.NewTicker(b.config.Tokens.CheckInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			b.removeExpiredTokens(ctx)
		case <-ctx.Done():
			return nil
		}
	}
}

func (b *Broker) removeExpiredTokens(ctx context.Context) {
	for more := true; more; {
		result, err := b.router.Submit(ctx, controller.RemoveExpiredTokens{})
		if err != nil {
			b.logger.Debug("Expired delegation tokens stay until the next check", "reason", err)
			return
		}
		removed := result.(controller.TokensRemoved)
		if removed.Count > 0 {
			b.logger.Info("Expired delegation tokens removed", "tokens", removed.Count)
		}
		more = removed.More
	}
}
