package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/cluster"
)

// listed is a mirror in the output of chronik mirror list.
type listed struct {
	Name       string   `json:"name"`
	Source     []string `json:"source"`
	State      string   `json:"state"`
	Topics     int      `json:"topics"`
	Partitions int      `json:"partitions"`
	LagRecords int64    `json:"lag_records"`
	LagSeconds float64  `json:"lag_seconds"`
}

func listCommand(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List mirrors with their state and lag", Example: "  chronik mirror list", Args: cobra.NoArgs}
	return withAction(env, cmd, func(c call) error {
		r, err := run[mirrorjob.StatusResult](c, mirrorjob.Request{Status: &mirrorjob.Status{}})
		if err != nil {
			return err
		}
		list := []listed{}
		for _, m := range r.Mirrors {
			s := mirrorjob.Summarize(m.Topics...)
			list = append(list, listed{m.Name, m.Spec.Source, stateOf(m).String(), len(m.Topics), s.Partitions, s.LagRecords, s.LagSeconds})
		}
		return c.Print(list, func(p *cli.Page) {
			rows := p.Table("mirror", "source", "state", "topics", "partitions", "lag", "behind")
			for i, m := range r.Mirrors {
				records, behind := lagOf(mirrorjob.Summarize(m.Topics...))
				rows.Row(m.Name, m.Spec.Source, stateOf(m), len(m.Topics), list[i].Partitions, records, behind)
			}
		})
	})
}

const statusDescription = `Show how far each topic is behind the source, in records (LAG) and in time (BEHIND). OWNER says
which of the two clusters takes the topic's writes. The command also lists:
  - halted partitions, which the mirror has stopped copying, with the reason
  - anything that is not copied
  - topics that are fenced, which means that the source refuses writes to them

--wait returns once the mirror has copied every record that the source had when the command began.
It fails if the mirror is paused, a partition is halted, a topic is left out, or a topic is in the
middle of a promotion, failover or reversal. A topic that the source has deleted is kept here, and
does not make --wait fail.`

func statusCommand(env *cli.Env) *cobra.Command {
	var wait, partitions bool
	cmd := &cobra.Command{
		Use: "status [NAME]", Short: "Show a mirror's lag, errors and halted partitions", Long: statusDescription,
		Example: "  chronik mirror status old --wait\n  chronik mirror status old --partitions",
		Args:    cobra.MaximumNArgs(1), ValidArgsFunction: completeMirrors(env),
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the mirror has caught up")
	cmd.Flags().BoolVar(&partitions, "partitions", false, "show each partition's offsets")
	return withAction(env, cmd, func(c call) error {
		r, err := c.pollStatus(wait)
		if r == nil {
			return err
		}
		return cmp.Or(c.Print(r, func(p *cli.Page) {
			if len(r.Mirrors) == 0 {
				p.Line("There is no mirror; chronik mirror create starts one.")
			}
			for i, m := range r.Mirrors {
				if i > 0 {
					p.Line("")
				}
				statusPage(p, m, partitions)
			}
		}), err)
	})
}

// stateOf returns a mirror's state as one word. If several states apply, the first case below wins.
func stateOf(m mirrorjob.MirrorStatus) cli.Cell {
	in, sourceOwns := map[string]bool{}, map[string]bool{} // by phase
	for _, t := range m.Topics {
		in[t.Phase] = true
		sourceOwns[t.Phase] = sourceOwns[t.Phase] || t.Owner == mirrorjob.OwnerSource
	}
	warns := func(kind string) bool {
		return slices.ContainsFunc(m.Warnings, func(w mirrorjob.Condition) bool { return w.Kind == kind })
	}
	switch s := mirrorjob.Summarize(m.Topics...); {
	case s.WrittenAtSource > 0:
		return cli.Bad("diverged")
	case s.Halted > 0:
		return cli.Bad("halted")
	case in[model.MirrorHeld.String()]:
		return cli.Warn("held")
	case warns(mirrorjob.FenceKind):
		return cli.Bad("fenced")
	case sourceOwns[model.MirrorPromoted.String()] && warns("drill"):
		return cli.Warn("drill")
	case s.Following == 0 && in[model.MirrorPromoted.String()]:
		return cli.Good("promoted")
	case m.Spec.Paused:
		return cli.Warn("paused")
	case s.Following == 0 && sourceOwns[model.MirrorClosed.String()]:
		return cli.Good("returned")
	case s.Following == 0 && in[model.MirrorClosed.String()]:
		return cli.Warn("closed")
	case s.Failing > 0 || len(m.Errors) > 0 || len(m.LeftOutTopics()) > 0:
		return cli.Bad("failing")
	}
	return cli.Good("following")
}

// lagOf returns the cells for the lag in records and in time.
func lagOf(s mirrorjob.Summary) (records, behind string) {
	switch {
	case s.Following == 0:
		return "", ""
	case s.Unknown == s.Following:
		return "?", formatSeconds(s.LagSeconds)
	case s.Unknown > 0:
		return fmt.Sprint(s.LagRecords, "+?"), formatSeconds(s.LagSeconds)
	}
	return fmt.Sprint(s.LagRecords), formatSeconds(s.LagSeconds)
}

// formatSeconds formats a duration, rounded to 100 ms, or to seconds from one minute on.
func formatSeconds(s float64) string {
	d := time.Duration(s * float64(time.Second))
	if d >= time.Minute {
		return d.Round(time.Second).String()
	}
	return d.Round(100 * time.Millisecond).String()
}

func statusPage(p *cli.Page, m mirrorjob.MirrorStatus, partitions bool) {
	p.Field("Mirror", m.Name)
	p.Field("State", stateOf(m))
	p.Field("Source", fmt.Sprintf("%s (cluster %s)", strings.Join(m.Spec.Source, ","), cmp.Or(m.SourceID, "without an id")))
	if options := optionsOf(m.Spec); options != "" {
		p.Field("Options", options)
	}
	p.Field("Groups", fmt.Sprintf("%d copied, %d moved, %d left out", m.Groups, len(m.MovedGroups), len(m.LeftOutGroups)))
	if len(m.MovedGroups) > 0 {
		p.Field("Moved", joinNames(movesOf(m)))
	}
	if len(m.Fences) > 0 {
		p.Field("Fenced", joinNames(m.FencedTopics())+" (at the source)")
	}
	if m.Unchecked > 0 {
		p.Field("Unchecked", cli.Warn(fmt.Sprintf("%d topics, for writes at the source", m.Unchecked)))
	}
	if m.Schemas != nil {
		p.Field("Schemas", fmt.Sprintf("%d versions copied; the registry here refuses writes until the promotion",
			m.Schemas.Versions))
	}
	if !m.Checkpoint.IsZero() {
		p.Field("Checkpoint", formatSeconds(m.CheckpointAgeSeconds)+" old")
	} else if mirrorjob.Summarize(m.Topics...).Following > 0 {
		p.Field("Checkpoint", cli.Warn("none yet"))
	}
	if partitions {
		partitionTable(p, m.Topics)
	} else {
		rows := p.Table("topic", "phase", "partitions", "halted", "lag", "behind", "owner")
		for _, t := range m.Topics {
			s := mirrorjob.Summarize(t)
			records, behind := lagOf(s)
			if s.Deleted > 0 {
				t.Phase = "deleted at source"
			}
			rows.Row(t.Name, t.Phase, s.Partitions, s.Halted, records, behind, string(t.Owner))
		}
	}
	for _, failure := range m.Errors {
		p.Line("%s %s", cli.Bad("Error:"), failure)
	}
	for _, w := range m.Warnings {
		p.Line("%s %s", cli.Warn("Warning:"), w.Text)
	}
	partitionLines(p, m.Topics)
	for _, l := range m.SetAside[max(len(m.SetAside)-namesShown, 0):] {
		p.Line("Set aside: %s: %s", l.Name, l.Reason)
	}
	leftOutLines(p, slices.Concat(m.LeftOutGroups, m.LeftOut))
}

// movesOf names the groups that have moved, each with its topics unless it has moved in all.
func movesOf(m mirrorjob.MirrorStatus) (names []string) {
	for _, g := range m.Moves {
		switch {
		case !g.AllTopics:
			names = append(names, fmt.Sprintf("%s (%s)", g.Group, joinNames(g.Topics)))
		case len(g.Except) > 0:
			names = append(names, fmt.Sprintf("%s (except %s)", g.Group, joinNames(g.Except)))
		default:
			names = append(names, g.Group)
		}
	}
	return names
}

// divergence describes the offsets of a partition that only the source has. tail counts those that it had when it was first
// reached after a failover.
func divergence(written, tail int64) string {
	const remedy = "They are not copied: repoint or stop the producer"
	switch {
	case written == 0:
		return ""
	case tail == 0:
		return fmt.Sprintf("offsets written at the source since the promotion: %d. %s", written, remedy)
	case tail == written:
		return fmt.Sprintf("offsets beyond the failover when the source was first reached again: %d, and none since. "+
			"They are not copied: see chronik mirror reverse --dry-run", tail)
	}
	return fmt.Sprintf("offsets beyond the failover when the source was first reached again: %d, and written there since: %d. %s",
		tail, written-tail, remedy)
}

func partitionTable(p *cli.Page, topics []mirrorjob.TopicStatus) {
	offset := func(o model.Offset) any {
		if o < 0 {
			return nil
		}
		return o
	}
	rows := p.Table("topic", "partition", "phase", "start", "end", "source-end", "lag", "behind")
	for _, t := range topics {
		for i, s := range t.Partitions {
			records, behind := lagOf(mirrorjob.Summarize(mirrorjob.TopicStatus{Phase: t.Phase, Partitions: t.Partitions[i : i+1]}))
			rows.Row(t.Name, s.Partition, t.Phase, offset(s.Start), offset(s.HighWatermark), offset(s.SourceEnd), records, behind)
		}
	}
}

// partitionLines prints the messages about partitions, and what a way back to Kafka has changed there. Partitions with the same
// message share a line.
func partitionLines(p *cli.Page, topics []mirrorjob.TopicStatus) {
	var halted, deleted, failing, diverged, beyond, wayBack, notices []loss.Entry
	add := func(to *[]loss.Entry, name, text string) {
		if text != "" {
			*to = append(*to, loss.Entry{Name: name, Reason: text})
		}
	}
	for _, t := range topics {
		for _, s := range t.Partitions {
			name := fmt.Sprintf("%s-%d", t.Name, s.Partition)
			if s.Cause == model.HaltDeleted {
				add(&deleted, name, s.Halt)
			} else {
				add(&halted, name, s.Halt)
			}
			add(&failing, name, s.Error)
			add(&diverged, name, divergence(s.WrittenAtSource, s.TailAtSource))
			add(&notices, name, s.Notice)
		}
		add(&beyond, t.Name+", in partitions that only the source has", divergence(t.WrittenInNewPartitions, 0))
		if t.Phase == model.MirrorClosed.String() && t.Owner == mirrorjob.OwnerSource {
			t.Name += " (returned)"
		}
		if t.WayBack != nil {
			add(&wayBack, t.Name, t.WayBack.Changes())
		}
	}
	lines := func(label any, all []loss.Entry, most int) {
		for _, e := range all[:min(len(all), most)] {
			p.Line("%s %s: %s", label, e.Name, e.Reason)
		}
		if len(all) > most {
			p.Line("%s %d more, which --format json shows", label, len(all)-most)
		}
	}
	lines(cli.Bad("Halted:"), byReason(halted), namesShown)
	lines(cli.Warn("Halted:"), byReason(deleted), namesShown)
	lines(cli.Bad("Failing:"), byReason(failing), namesShown)
	lines(cli.Bad("Diverged:"), byReason(diverged), namesShown)
	lines(cli.Bad("Diverged:"), beyond, len(beyond))
	lines("At the source:", wayBack, namesShown)
	lines(cli.Warn("Notice:"), byReason(notices), namesShown)
}

// pollStatus requests the mirrors' status. With wait, it polls until the mirrors have caught up. If they cannot catch up, it
// returns the last status together with the error.
func (c call) pollStatus(wait bool) (last *mirrorjob.StatusResult, err error) {
	job := mirrorjob.Request{Mirror: c.name, Status: &mirrorjob.Status{Fresh: wait}}
	if !wait {
		return run[mirrorjob.StatusResult](c, job)
	}
	connected, err := c.Connect(c.ctx)
	if err != nil {
		return nil, err
	}
	shown := c.Progress("copying offsets", 0)
	defer shown.Done()
	targets := targetOffsets{}
	reported := false
	var total int64
	err = cluster.Await(c.ctx, func() (done bool, err error) {
		r, err := mirrors.Result[mirrorjob.StatusResult](c.ctx, mirrors.Client{Cluster: connected}, job)
		if err != nil {
			return true, err
		}
		last = r
		left, done, err := targets.remaining(r.Mirrors)
		total = max(total, left)
		shown.Set(total-left, total)
		for _, m := range r.Mirrors {
			if !done && len(m.Errors) > 0 && !reported {
				reported = true
				c.Notef("Still waiting, although mirror %s has an error: %s", m.Name, m.Errors[0])
			}
		}
		return done, err
	})
	return last, err
}

// targetOffsets has each partition's end offset at the source when it was first seen. --wait waits for these offsets,
// since the current end keeps moving while producers run.
type targetOffsets map[model.TopicPartition]model.Offset

// remaining adds new partitions to the targets, and returns how many offsets are still to be copied. done is false
// while any partition's lag is unknown, or a topic is still to be created.
func (targets targetOffsets) remaining(all []mirrorjob.MirrorStatus) (left int64, done bool, _ error) {
	done = true
	for _, m := range all {
		if err := checkCanCatchUp(m); err != nil {
			return 0, false, fmt.Errorf("mirror %s cannot catch up, because %w", m.Name, err)
		}
		done = done && len(m.Pending) == 0 && !m.Outdated
		for _, t := range m.Topics {
			if mirrorjob.Summarize(t).Following == 0 {
				continue
			}
			for _, p := range t.Partitions {
				name := model.TopicPartition{Topic: t.Name, Partition: p.Partition}
				if p.LagRecords < 0 || p.SourceEnd < 0 {
					done = false
					continue
				}
				if goal, seen := targets[name]; !seen || p.SourceEnd < goal { // the source may truncate
					targets[name] = p.SourceEnd
				}
				left += min(p.LagRecords, int64(max(targets[name]-p.HighWatermark, 0)))
			}
		}
	}
	return left, done && left == 0, nil
}

// checkCanCatchUp returns why a mirror will not copy all that it selects unless an operator acts.
func checkCanCatchUp(m mirrorjob.MirrorStatus) error {
	held := slices.IndexFunc(m.Topics, func(t mirrorjob.TopicStatus) bool { return t.Phase == model.MirrorHeld.String() })
	leftOut := slices.IndexFunc(m.LeftOut, func(l loss.Entry) bool { return l.Kind == "topic" })
	switch s := mirrorjob.Summarize(m.Topics...); {
	case s.Halted > 0:
		return errors.New("it has halted partitions")
	case m.Spec.Paused && (s.Following > 0 || len(m.Topics) == 0):
		return fmt.Errorf("it is paused; run %s", printable.Command("chronik mirror resume %s", m.Name))
	case held >= 0:
		return fmt.Errorf("topic %s is held by a promotion, failover or reversal that has not ended", m.Topics[held].Name)
	case leftOut >= 0:
		return fmt.Errorf("topic %s is left out: %s; if that is intended, add it to %s",
			m.LeftOut[leftOut].Name, m.LeftOut[leftOut].Reason, printable.Command("chronik mirror update %s --exclude-topics", m.Name))
	}
	return nil
}
