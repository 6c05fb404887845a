package watch

import (
	"context"
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
)

// lookForOwners asks a chronik source which of the topics that were reversed to it it has taken back, and changes their
// states. It does not contact the source if there is no such topic.
func lookForOwners(ctx context.Context, m *site.Mirror, d *site.Description, topics []*meta.Topic) error {
	if len(topics) == 0 {
		return nil
	}
	theirs, err := listMirrors(ctx, m.Client)
	if err != nil {
		return fmt.Errorf("ask the source for its mirrors: %w", err)
	}
	yields := make(map[string]bool)
	for _, opposite := range theirs {
		for _, t := range opposite.Topics {
			yields[t.Name] = t.Owner == mirrorjob.OwnerSource || t.Phase == model.MirrorFollowing.String() || t.Phase == model.MirrorHeld.String()
		}
	}
	var owned, followed []*meta.Topic
	for _, t := range topics {
		// A topic that is in no mirror there is writable: its mirror was deleted after the promotion.
		switch owns, state := d.Topics[t.Name].Name != "" && !yields[t.Name], m.Meta().StateOf(t); {
		case owns && state == meta.StateReversed:
			owned = append(owned, t)
		case !owns && state == meta.StateTakenBack:
			followed = append(followed, t)
		}
	}
	return errors.Join(m.Change(ctx, meta.EventSourceOwns, owned), m.Change(ctx, meta.EventSourceFollows, followed))
}

// listMirrors asks a cluster's active controller for its mirrors, once. A node must not link the admin client.
func listMirrors(ctx context.Context, c *client.Cluster) ([]mirrorjob.MirrorStatus, error) {
	quorum, err := c.Quorum(ctx)
	if err != nil {
		return nil, err
	}
	for request := (mirrorjob.Request{Status: &mirrorjob.Status{Brief: true}}); ; {
		resp, err := request.Encode().RequestWith(ctx, c.Broker(quorum.LeaderID))
		if err == nil {
			err = client.ResponseError(resp.ErrorCode, resp.ErrorMessage)
		}
		if err != nil {
			return nil, err
		}
		switch r, ok := mirrorjob.ParseResponse(resp); {
		case ok && !r.Done:
			request = mirrorjob.Request{Job: r.Job}
		case ok && r.Status != nil:
			return r.Status.Mirrors, nil
		default:
			return nil, errors.New("it does not support mirrors")
		}
	}
}

// ownerWarnings reports the topics that the source has taken back, and those for which that is not known.
func (c *check) ownerWarnings(image *meta.Image, mirror *meta.Mirror) (warnings []mirrorjob.Condition) {
	taken := site.Names(site.InState(image, mirror.Name, meta.StateTakenBack))
	unknown := site.Names(site.InState(image, mirror.Name, meta.StateReversed))
	if len(taken) > 0 {
		warnings = append(warnings, mirrorjob.Condition{Kind: "topic", Text: fmt.Sprintf(
			"the source has promoted reversed topics (%d, such as %s), so they are outdated here, and take writes unless it has fenced them: "+
				"have them follow again with %s, or delete them here", len(taken), taken[0],
			printable.Command("chronik mirror reverse %s --topics %s --brokers %s", mirror.Name, taken[0], printable.List(mirror.Spec.Source...)))})
	}
	if len(unknown) > 0 && c.ownersErr != nil {
		warnings = append(warnings, mirrorjob.Condition{Kind: "source", Text: fmt.Sprintf(
			"it is not known whether the source has promoted the reversed topics (%d, such as %s): %.500v. "+
				"The mirror's login needs DESCRIBE on the cluster there; %s at the source shows their owner",
			len(unknown), unknown[0], c.ownersErr, printable.Command("chronik mirror status %s", mirror.Name))})
	}
	return warnings
}
