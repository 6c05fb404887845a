package broker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// firstUsersBackoff is the pause after the controller was lost while it had the command.
const firstUsersBackoff = 100 * time.Millisecond

// addFirstUsers stores initial.scram.credentials, if the cluster has never had a user.
func (b *Broker) addFirstUsers(ctx context.Context) error {
	var command controller.AddFirstUsers
	var names []string
	for _, u := range b.config.FirstUsers {
		names = append(names, u.Name)
		command.Credentials = append(command.Credentials, controller.CredentialChange{
			User: u.Name, Mechanism: u.Mechanism,
			Salt: u.Keys.Salt, StoredKey: u.Keys.StoredKey, ServerKey: u.Keys.ServerKey, Iterations: int32(u.Keys.Iterations),
		})
	}
	for len(names) > 0 {
		if controller.HasHadUsers(b.quorum.Image()) {
			b.logger.Info("The cluster has had users before, so initial.scram.credentials does nothing and can be removed")
			return nil
		}
		result, err := b.router.Submit(ctx, command)
		if result == (controller.FirstUsersAdded{Added: true}) {
			b.logger.Info("Created the first users from initial.scram.credentials", "users", names)
			return nil
		}
		if refusal, ok := errors.AsType[*wire.Error](err); ok && !kerr.IsRetriable(kerr.ErrorForCode(int16(refusal.Code))) || ctx.Err() != nil {
			return fmt.Errorf("initial.scram.credentials: %w", errors.Join(err, ctx.Err()))
		}
		select { // the command is idempotent
		case <-time.After(firstUsersBackoff):
		case <-ctx.Done():
		}
	}
	return nil
}
