package mirror

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// repairFailingMax is how long resume waits for a leader that reports errors. Without errors it waits however long
	// saving the records takes.
	repairFailingMax = 30 * time.Second
	repairPoll       = 200 * time.Millisecond
	// retryWait is how long resume waits to learn whether a partition halts again.
	retryWait = 5 * time.Second
)

// retried is a halted partition that is to try again.
type retried struct {
	site.Log
	// next replaces its halt. It is empty, or has the operator's decision for the leader.
	next string
	// repair is set if a flag is meant for the partition, which then has to follow the source again for the command to succeed.
	repair bool
}

// logIn returns the partition's mirror metadata in a newer image, or nil if its topic is deleted.
func (r retried) logIn(image *meta.Image) *model.MirroredLog {
	if t := image.Topics.ByID(r.Topic.ID); t != nil {
		return t.MirroredOf(r.Partition)
	}
	return nil
}

// resume unpauses a mirror, and lets its halted partitions try again. It waits for the leaders of those that are to be
// truncated or copied anew, and returns the partitions that do not follow the source afterwards.
func resume(ctx context.Context, m *site.Mirror, r mirrorjob.Resume, progress func(mirrorjob.Progress)) (*mirrorjob.ResumeResult, error) {
	all, err := planResume(m, r)
	if err != nil {
		return nil, err
	}
	keepBeyondRepair(ctx, m, all)
	var changes []controller.MirroredLogChange
	for _, p := range all {
		changes = append(changes, controller.MirroredLogChange{
			Topic: p.Topic.ID, Partition: p.Partition, Halt: &p.next, SkipGap: &r.SkipGaps, IfHalted: true,
		})
	}
	if err = dropOffsets(ctx, m, all); err == nil {
		err = m.AlterLogs(ctx, changes)
	}
	if spec := m.Meta().Spec; err == nil && spec.Paused {
		spec.Paused = false
		_, err = m.Submit(ctx, controller.AlterMirror{Mirror: m.Name, Spec: spec})
	}
	if err == nil {
		err = awaitRepairs(ctx, m, slices.DeleteFunc(slices.Clone(all), func(p retried) bool { return !p.repair }), progress)
	}
	if err != nil || len(all) == 0 {
		return new(mirrorjob.ResumeResult), err
	}
	return awaitRetries(ctx, m, all)
}

// planResume returns the halted partitions that a command is about.
func planResume(m *site.Mirror, r mirrorjob.Resume) (all []retried, _ error) {
	image := m.Image()
	for _, name := range r.Topics {
		if !site.In(image.Topics.ByName(name), m.Name, model.MirrorFollowing) {
			return nil, fmt.Errorf("mirror %s does not copy a topic %.250q; %s lists its topics",
				m.Name, name, printable.Command("chronik mirror status %s", m.Name))
		}
	}
	var unsuited error
	for l := range site.Logs(m.Selected(r.Topics, model.MirrorFollowing)...) {
		if l.Halt == "" || l.Topic.DeletedAtSource() && len(r.Topics) == 0 {
			continue
		}
		p := retried{Log: l, next: rules.Resumed(l.Halt, r.Truncate, r.Recopy)}
		switch {
		case !r.Truncate && !r.Recopy:
		case p.next == "" || model.CauseOf(p.next).Absent():
			unsuited = fmt.Errorf("neither --truncate nor --recopy helps %s: %s", l.Name, l.Halt)
		default:
			p.repair = true
		}
		all = append(all, p)
	}
	if unsuited != nil && !slices.ContainsFunc(all, func(p retried) bool { return p.repair }) && len(r.Topics) > 0 && !r.SkipGaps {
		return nil, unsuited
	}
	return all, nil
}

// keepBeyondRepair leaves those partitions halted as they are whose leaders would refuse to truncate them. Otherwise
// dropOffsets would delete their groups' offsets for nothing, and these may be the last ones.
func keepBeyondRepair(ctx context.Context, m *site.Mirror, all []retried) {
	doubtful := map[model.TopicPartition]*retried{}
	for i, p := range all {
		if p.next != "" && p.Cause() == model.HaltLostForGood {
			doubtful[p.Name] = &all[i]
		}
	}
	ctx, cancel := context.WithTimeout(ctx, retryWait)
	defer cancel()
	ends, _ := m.Offsets(ctx, slices.Collect(maps.Keys(doubtful)), site.End) // without an answer, the halt stands
	for name, p := range doubtful {
		if end, ok := ends[name]; !ok || end < p.Topic.StartOf(p.Partition) || p.Topic.HasRemoteOnly(p.Partition) {
			p.next = p.Halt
		}
	}
}

// dropOffsets deletes the copied offsets in the partitions that are to be truncated. The source's are copied again afterwards. An
// offset that the source has lost would otherwise stay, and its group would skip the records that replace the truncated ones.
func dropOffsets(ctx context.Context, m *site.Mirror, all []retried) error {
	truncated := map[model.TopicPartition]bool{}
	for _, p := range all {
		if log := p.logIn(m.Image()); log != nil && log.Cause().Lost() && model.CauseOf(p.next).Decided() {
			truncated[p.Name] = true
		}
	}
	if len(truncated) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, repairFailingMax)
	defer cancel()
	stored, err := m.Stored(ctx, model.MirrorFollowing)
	if err != nil {
		return fmt.Errorf("read the groups' offsets: %w", err)
	}
	copies := site.Commits{Phase: model.MirrorFollowing, Offsets: stored.Offsets, ShareStarts: stored.ShareStarts}
	// Commit leaves alone the offsets that have moved here, or are in use.
	_, err = m.Commit(ctx, copies.Map(func(at site.GroupPartition, _ site.Committed) (site.Committed, bool) {
		return site.Committed{Offset: model.NoOffset}, truncated[at.TopicPartition]
	}))
	return err
}

// awaitRetries waits a little until each partition follows the source, has halted, or fails. It returns those that do not follow.
func awaitRetries(ctx context.Context, m *site.Mirror, all []retried) (*mirrorjob.ResumeResult, error) {
	var halted, retrying loss.Account
	began := time.Now()
	err := retry.Every(repairPoll).Until(ctx, func() bool {
		states, settled := m.Leaders.Report(ctx, m.Name), true
		halted, retrying = nil, nil
		for _, p := range all {
			switch log, state := p.logIn(m.Image()), states[p.ID]; {
			case log == nil:
			case log.Halt != "":
				halted.Add(loss.KindPartition, p.Name.String(), "%s", log.Halt)
			case state.Verified, log.Unchecked() && state.Error == "": // copying goes on during an audit
			default:
				retrying.Add(loss.KindPartition, p.Name.String(), "%s", cmp.Or(state.Error, "its leader has not yet compared it with the source"))
				settled = settled && state.Led && state.Error != ""
			}
		}
		return settled || time.Since(began) > retryWait
	})
	return &mirrorjob.ResumeResult{Halted: halted, Retrying: retrying}, err
}

// awaitRepairs waits until the leaders have carried out the operator's decisions. It fails if a partition is halted
// afterwards.
func awaitRepairs(ctx context.Context, m *site.Mirror, repairs []retried, progress func(mirrorjob.Progress)) error {
	for done, p := range repairs {
		lastGood := time.Now()
		for log := p.logIn(m.Image()); log != nil && log.Halt != ""; log = p.logIn(m.Image()) {
			if !log.Cause().Decided() {
				return fmt.Errorf("%s is still halted: %s", p.Name, log.Halt)
			}
			progress(mirrorjob.Progress{Step: "saving and truncating records", Done: int64(done), Total: int64(len(repairs))})
			if problem := m.Leaders.Report(ctx, m.Name)[p.ID].Error; problem == "" {
				lastGood = time.Now()
			} else if time.Since(lastGood) > repairFailingMax {
				return fmt.Errorf("%s is not truncated yet, and its leader keeps trying: %s", p.Name, problem)
			}
			if err := retry.Sleep(ctx, repairPoll); err != nil {
				return err
			}
		}
	}
	return nil
}
