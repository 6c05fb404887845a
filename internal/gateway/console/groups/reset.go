package groups

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/model"
)

// resetRequest is a reset or an undo as the user has entered it. One of To, By and Undo is set.
type resetRequest struct {
	Group string `json:"group"`
	To    string `json:"to"` // as position.ParsePast reads it
	By    string `json:"by"`
	Undo  string `json:"undo"` // the number of a change
	// Topics are words such as orders or orders:0,3. None means all that have offsets.
	Topics string `json:"topics"`
}

type preview struct {
	Moves   []groups.Move `json:"moves"`
	Digest  string        `json:"digest"`
	LeftOut []string      `json:"left_out"`
	Share   bool          `json:"share"`
}

// confirmedReset is a resetRequest with the targets and the digest of its preview.
type confirmedReset struct {
	resetRequest
	Targets []*model.Offset `json:"targets"`
	Digest  string          `json:"digest"`
}

func previewReset(ctx context.Context, c endpoint.Call) (preview, error) {
	admin, get := groups.Client{Cluster: c.Cluster, Timeout: changeTimeout}, c.Query.Get
	w := resetRequest{Group: get("group"), To: get("to"), By: get("by"), Undo: get("undo"), Topics: get("topics")}
	plan, leftOut, err := w.plan(ctx, admin)
	if err != nil {
		return preview{}, withStatus(err)
	}
	return preview{plan.Moves, plan.Digest(), append([]string{}, leftOut...), plan.Group.Type == groups.Share}, nil
}

// reset commits exactly the offsets that the preview showed, even if the end of a log has moved since.
func reset(ctx context.Context, c endpoint.Call, o confirmedReset) (changed, error) {
	// The coordinator treats a connection that keeps advancing offsets as a consumer, and keeps no undo for it. So each
	// reset uses a new connection.
	cluster, err := client.Open(ctx, c.Options)
	if err != nil {
		return changed{}, err
	}
	defer cluster.Close()
	admin := groups.Client{Cluster: cluster, Timeout: changeTimeout}
	plan, _, err := o.plan(ctx, admin)
	if err == nil {
		err = plan.Group.CheckEmpty()
	}
	if err != nil {
		return changed{}, withStatus(err)
	}
	for i := range min(len(plan.Moves), len(o.Targets)) {
		plan.SetTarget(i, o.Targets[i])
	}
	if plan.Digest() != o.Digest {
		return changed{}, endpoint.Conflict("Nothing was changed: the offsets or the topics have changed since the preview. " +
			"Check the new preview.")
	}
	if err := admin.Apply(ctx, plan); err != nil || !plan.Changes() {
		return changed{}, withStatus(err)
	}
	return lastChange(ctx, admin, o.Group), nil
}

func (w resetRequest) plan(ctx context.Context, admin groups.Client) (_ *groups.Plan, leftOut []string, _ error) {
	if w.To+w.By+w.Undo != cmp.Or(w.To, w.By, w.Undo) {
		return nil, nil, endpoint.Invalid("Give only one of a position, a shift and a change to undo.")
	}
	if w.Undo != "" {
		number, err := strconv.ParseInt(w.Undo, 10, 64)
		if err != nil || number < 1 {
			return nil, nil, endpoint.Invalid("%q is not the number of a change.", w.Undo)
		}
		u, err := admin.PlanUndo(ctx, w.Group, number)
		return u.Plan, u.LeftOut, err
	}
	seek, err := w.seek()
	if err != nil {
		return nil, nil, endpoint.Invalid("%w", err)
	}
	g, err := admin.Find(ctx, w.Group)
	if err != nil {
		return nil, nil, err
	}
	plan, err := admin.PlanSeek(ctx, g, g, seek)
	return plan, nil, err
}

func (w resetRequest) seek() (s groups.Seek, err error) {
	if s.Chosen, err = groups.ParseSelection(strings.Fields(w.Topics)); err != nil {
		return s, err
	}
	if w.By == "" {
		s.To = new(position.Position)
		*s.To, err = position.ParsePast(w.To, time.Now())
	} else if s.By, err = strconv.ParseInt(w.By, 10, 64); err != nil {
		err = fmt.Errorf("the shift %q is not a whole number", w.By)
	}
	return s, err
}
