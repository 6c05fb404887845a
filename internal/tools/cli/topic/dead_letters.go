package topic

import (
	"context"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/tools/cli"
)

// noteLostDeadLetters names the groups whose dead letters are no longer written once some topics have got a change.
func noteLostDeadLetters(ctx context.Context, env *cli.Env, c *client.Cluster, names []string, change nodeinfo.TopicChange) {
	changes := map[string]nodeinfo.TopicChange{}
	for _, name := range names {
		changes[name] = change
	}
	losses, err := nodeinfo.DeadLetterLosses(ctx, c, changes)
	for _, loss := range losses {
		env.Notef("Warning: %s", loss.Loss())
	}
	if err != nil {
		env.Notef("Could not %v.", err)
	}
}
