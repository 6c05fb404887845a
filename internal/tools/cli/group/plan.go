package group

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/tools/cli"
)

// plan is the preview that seek and undo print.
type plan struct {
	Group  string        `json:"group"`
	DryRun bool          `json:"dry_run"`
	Moves  []groups.Move `json:"moves"`
}

// checkEmpty refuses a group with members. It comes before the preview, which would read like a result. A dry run only gets a note.
func (s session) checkEmpty(g *groups.Summary, dryRun bool) error {
	err := g.CheckEmpty()
	if err != nil && dryRun {
		s.env.Notef("Without --dry-run this is refused: %v.", withHint(err))
		return nil
	}
	return err
}

// applyPlan prints the planned offset changes, and applies them if the user confirms.
func (s session) applyPlan(ctx context.Context, planned *groups.Plan, dryRun bool) error {
	g := planned.Group
	p := plan{g.Group, dryRun, planned.Moves}
	if err := s.env.Print(p, p.page); err != nil || dryRun {
		return err
	}
	undoing, err := s.confirm(ctx, g.Group, fmt.Sprintf("Move the offsets of group %q?", g.Group))
	if err != nil {
		return err
	}
	if err := s.groups.Apply(ctx, planned); err != nil {
		return fmt.Errorf("move the offsets of group %q: %w", g.Group, err)
	}
	if !planned.Changes() {
		s.env.Notef("The offsets are as they were.")
		return nil
	}
	s.env.Notef("The offsets are moved.%s", undoing)
	return nil
}

// confirm asks for confirmation, with a warning if the change cannot be undone. If it can, undoing is a sentence that says how.
func (s session) confirm(ctx context.Context, id, question string) (undoing string, err error) {
	switch _, err := s.groups.Past(ctx, id); {
	case err != nil && !errors.Is(err, groups.ErrNoPast):
		return "", err
	case err == nil:
		undoing = " `chronik group undo` can revert that for seven days."
	default:
		s.env.Notef("This cluster does not keep the old offsets, so there is no undo.")
	}
	return undoing, s.env.Confirm(question)
}

func (p plan) page(page *cli.Page) {
	rows := page.Table("topic", "partition", "from", "to", "again", "skipped")
	var again, skipped int64
	counted, reset := 0, 0
	for _, m := range p.Moves {
		rows.Row(m.Topic, m.Partition, orDash(m.From), orDash(m.To), orDash(m.Again), orDash(m.Skipped))
		if m.Again != nil {
			again, skipped, counted = again+*m.Again, skipped+*m.Skipped, counted+1
		}
		if m.Outside || m.To == nil {
			reset++
		}
	}
	if counted > 0 && p.DryRun {
		page.Line("This is a preview. Records that would be read again: %d. Records skipped: %d.", again, skipped)
	} else if counted > 0 {
		page.Line("Records to be read again: %d. Records skipped: %d.", again, skipped)
	}
	if reset > 0 {
		page.Line("In %s of the partitions auto.offset.reset will decide: there is no offset, or the log does not have it.",
			cli.Warn(strconv.Itoa(reset)))
	}
}
