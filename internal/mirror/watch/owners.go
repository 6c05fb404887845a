package watch

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
)

// lookForOwners asks a chronik source which of the topics that were reversed to it it has taken back. It returns the
// changes that store the answer in the mirror's notes. It does not contact the source if there is no such topic.
func lookForOwners(ctx context.Context, m *site.Mirror, mirror *meta.Mirror, d *site.Description, topics []*meta.Topic) (map[string]string, error) {
	notes := make(map[string]string)
	for key := range mirror.Notes {
		if strings.HasPrefix(key, site.TakenBackNotes) {
			notes[key] = ""
		}
	}
	if len(topics) == 0 {
		return notes, nil
	}
	theirs, err := listMirrors(ctx, m.Client)
	if err != nil {
		return nil, fmt.Errorf("ask the source for its mirrors: %w", err)
	}
	yields := make(map[string]bool)
	for _, opposite := range theirs {
		for _, t := range opposite.Topics {
			yields[t.Name] = t.Owner == mirrorjob.OwnerSource || t.Phase == model.MirrorFollowing.String() || t.Phase == model.MirrorHeld.String()
		}
	}
	for _, t := range topics {
		// A topic that is in no mirror there is writable: its mirror was deleted after the promotion.
		if key, value := site.TakenBackNote(t); d.Topics[t.Name].Name != "" && !yields[t.Name] {
			notes[key] = value
		}
	}
	return notes, nil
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
	var taken, unknown []string
	for _, t := range image.Topics.OfMirror(mirror.Name) {
		if site.TakenBack(mirror, t) {
			taken = append(taken, t.Name)
		} else if c != nil && c.ownersErr != nil && site.HandedToMirror(mirror, t) {
			unknown = append(unknown, t.Name)
		}
	}
	if len(taken) > 0 {
		warnings = append(warnings, mirrorjob.Condition{Kind: "topic", Text: fmt.Sprintf(
			"the source has promoted reversed topics (%d, such as %s), so they are outdated here, and take writes unless it has fenced them: "+
				"have them follow again with chronik mirror reverse %s --topics %[2]s --brokers %[4]s, or delete them here",
			len(taken), taken[0], mirror.Name, strings.Join(mirror.Spec.Source, ","))})
	}
	if len(unknown) > 0 {
		warnings = append(warnings, mirrorjob.Condition{Kind: "source", Text: fmt.Sprintf(
			"it is not known whether the source has promoted the reversed topics (%d, such as %s): %.500v. "+
				"The mirror's login needs DESCRIBE on the cluster there; chronik mirror status %s at the source shows their owner",
			len(unknown), unknown[0], c.ownersErr, mirror.Name)})
	}
	return warnings
}
