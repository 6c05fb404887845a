package promote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/schemas"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
)

const (
	defaultTimeout = time.Minute
	timeoutMax     = 24 * time.Hour
	defaultIdle    = time.Second
	// finishTimeout bounds each step that must run even after the job's timeout: the command that promotes, the wait
	// for the leaders, and the rollback.
	finishTimeout = 30 * time.Second
	// caughtUpTime is how quickly the logs must reach the source's end offsets before the promotion stops producers.
	caughtUpTime = 500 * time.Millisecond
)

// Job runs promotions of one mirror. Its fields are the followers that copy the mirror's metadata and schemas.
type Job struct {
	Follower *follow.Follower
	Schemas  *schemas.Follower
}

// promotion is the state of one job.
type promotion struct {
	Job
	*site.Mirror
	// jobContext is the job's context without the promotion's timeout.
	jobContext context.Context
	request    mirrorjob.Promote
	progress   func(mirrorjob.Progress)
	idle       time.Duration // how long the source must stay unchanged
	// waitReason is why the promotion is currently waiting, or nil. After a timeout it is reported to the user in place
	// of "deadline exceeded".
	waitReason error
	// pausedSince is when producers stopped: the time of the fence or, without a fence, the start of the idle period.
	pausedSince time.Time
	// schemasLeftOut has the schemas that the last copy has left out, and schemasErr its advice, if any.
	schemasLeftOut []loss.Entry
	schemasErr     error
	// hidesGroups is set if the source may omit groups from its list.
	hidesGroups bool
	// settings has the source's settings of the topics, as of the plan.
	settings map[string]site.Settings
	// inventory is the result of follow.Inventory, as of the plan.
	inventory loss.Account
	// reversed has the exceptions for the topics that a reversal has taken.
	reversed loss.Account
	result   mirrorjob.PromoteResult
}

// Run promotes topics, or moves groups.
func (j Job) Run(
	ctx context.Context, m *site.Mirror, request mirrorjob.Promote, progress func(mirrorjob.Progress),
) (*mirrorjob.PromoteResult, error) {
	p := &promotion{Job: j, Mirror: m, jobContext: ctx, request: request, progress: progress}
	p.result = mirrorjob.PromoteResult{Topics: []mirrorjob.PromotedTopic{}, Groups: []string{}, Account: loss.Account{}}
	timeout, err := p.validate()
	if err != nil {
		return nil, err
	}
	timeoutCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if len(request.Groups) > 0 {
		err = p.moveGroups(timeoutCtx)
	} else {
		err = p.promote(timeoutCtx)
	}
	if err != nil && timeoutCtx.Err() != nil {
		err = fmt.Errorf("gave up after %s: %w%s", timeout, cmp.Or(p.waitReason, err), p.blockingTransactions(ctx))
	}
	switch {
	case len(request.Groups) > 0 || p.request.DryRun:
	case err != nil:
		err = p.rollBack(ctx, err)
	default:
		err = p.awaitWritable(ctx)
	}
	if err != nil {
		return nil, err
	}
	p.result.Following, p.result.Planned = len(m.Topics(model.MirrorFollowing)), p.request.DryRun
	if p.result.Planned && len(request.Groups) == 0 {
		p.result.Following -= len(p.selected(model.MirrorFollowing))
	}
	return &p.result, nil
}

// validate checks the request and applies its defaults. It sets p.idle, and returns the promotion's timeout.
func (p *promotion) validate() (timeout time.Duration, err error) {
	request := p.request
	duration := func(ms int64, byDefault time.Duration) time.Duration {
		return cmp.Or(time.Duration(min(ms, timeoutMax.Milliseconds()))*time.Millisecond, byDefault)
	}
	timeout, p.idle = duration(request.TimeoutMs, defaultTimeout), duration(request.IdleMs, defaultIdle)
	if request.Fence { // the wait only has to cover the propagation of the fence to all brokers
		p.idle = duration(request.IdleMs, defaultIdle/2)
	}
	switch {
	case request.TimeoutMs < 0 || request.IdleMs < 0:
		return 0, errors.New("--timeout and --idle cannot be negative")
	case request.IdleMs != 0 && p.idle >= timeout:
		return 0, errors.New("--idle must be shorter than --timeout")
	case len(request.Groups) > 0 && request.Fence:
		return 0, errors.New("--groups moves only groups, and cannot be combined with --fence")
	case len(request.Groups) > 0:
		return timeout, checkGroupsAndTopics(p.Mirror, request.Groups, request.Topics)
	}
	named, err := p.Named(request.Topics)
	if err != nil {
		return 0, err
	}
	for _, t := range named {
		if why := whyReversed(p.Meta(), t); why != "" {
			return 0, fmt.Errorf("topic %s cannot be promoted: %s", t.Name, why)
		}
	}
	for _, t := range p.selected(model.MirrorHeld) {
		if p.Meta().StateOf(t) != meta.StatePromoting {
			return 0, fmt.Errorf("topic %s is held by a failover or a reversal that has not ended: run that command again", t.Name)
		}
	}
	return timeout, nil
}

// InterruptedAdvice returns the status's error for an interrupted promotion, or "". Its command names the topics unless
// they are all that the mirror still copies, so that it promotes no other.
func InterruptedAdvice(image *meta.Image, mirror *meta.Mirror) string {
	held := site.Names(site.InState(image, mirror.Name, meta.StatePromoting))
	if len(held) == 0 {
		return ""
	}
	var named []string
	if slices.ContainsFunc(image.Topics.OfMirror(mirror.Name), func(t *meta.Topic) bool { return t.Mirror.Phase == model.MirrorFollowing }) {
		named = printable.List(held...)
	}
	return fmt.Sprintf("a promotion was interrupted, and %d topics such as %s are neither copied nor writable: "+
		"run %s again", len(held), held[0], printable.Command("chronik mirror promote %s --topics %s", mirror.Name, named))
}

// selected returns the requested topics that are in one of the phases, without those that a reversal has taken.
func (p *promotion) selected(phases ...model.MirrorPhase) []*meta.Topic {
	mirror := p.Meta()
	return slices.DeleteFunc(p.Selected(p.request.Topics, phases...), func(t *meta.Topic) bool { return whyReversed(mirror, t) != "" })
}

func (p *promotion) selects(topic string) bool {
	return len(p.request.Topics) == 0 || slices.Contains(p.request.Topics, topic)
}

// promote runs the steps of the package comment, except for the final wait for the leaders. A dry run ends after the
// plan.
func (p *promotion) promote(ctx context.Context) error {
	if !p.request.DryRun {
		if err := p.releaseHeld(ctx); err != nil {
			return err
		}
	}
	done := len(p.selected(model.MirrorFollowing, model.MirrorHeld)) == 0 && p.Meta().AnyPromoted()
	plan := p.plan
	if done {
		plan = p.planRepetition
	}
	warnings := p.findReversed()
	err := plan(ctx)
	p.result.Warnings = append(p.result.Warnings, warnings...)
	if err != nil || p.request.DryRun {
		return err
	}
	// Topics that are promoted already are fenced too: producers may have appeared at the source since their promotion.
	if err := p.retry(ctx, func() error { return p.fence(ctx, p.selected(model.MirrorPromoted)) }); err != nil {
		return err
	}
	p.pausedSince = time.Time{}
	if done {
		return nil
	}
	if err := p.retry(ctx, func() error { return p.catchUp(ctx) }); err != nil {
		return err
	}
	return p.retry(ctx, func() error { return p.attempt(ctx) })
}

// checkCopying fails if the topics cannot catch up, because the mirror is paused or a partition is halted.
func (p *promotion) checkCopying(topics []*meta.Topic) error {
	if p.Meta().Spec.Paused {
		return fmt.Errorf("the mirror is paused: run %s", printable.Command("chronik mirror resume %s", p.Name))
	}
	for l := range site.Logs(atSource(topics)...) {
		if l.Halt != "" {
			return fmt.Errorf("%s is halted: %s", l.Name, l.Halt)
		}
	}
	return nil
}

// catchUp waits until the logs have reached the source's current end offsets. If that takes longer than caughtUpTime,
// the source may be far ahead again, and catchUp returns a retriable error.
func (p *promotion) catchUp(ctx context.Context) error {
	p.progress(mirrorjob.Progress{Step: "waiting until the logs have caught up"})
	topics := atSource(p.selected(model.MirrorFollowing))
	ends, err := p.Positions(ctx, site.Partitions(topics), site.End)
	if err != nil {
		return cmp.Or(p.checkCopying(topics), retriable(err))
	}
	began := time.Now()
	if err := p.Leaders.Await(ctx, goalsOf(topics, ends)); err != nil {
		return err
	}
	if time.Since(began) > caughtUpTime {
		return retriable(errors.New("the logs have not caught up with the source's"))
	}
	return nil
}

// goalsOf converts the source's positions in topics into the goals that Leaders.Await waits for.
func goalsOf(topics []*meta.Topic, ends map[model.TopicPartition]site.Position) map[fetch.ID]fetch.Goal {
	goals := make(map[fetch.ID]fetch.Goal, len(ends))
	for l := range site.Logs(topics...) {
		if at, ok := ends[l.Name]; ok {
			goals[l.ID] = fetch.Goal{End: at.Offset, SourceEpoch: at.Epoch}
		}
	}
	return goals
}

// attempt tries steps 2 to 6 of the package comment once. It returns a retriable error if the source changes meanwhile.
func (p *promotion) attempt(ctx context.Context) error {
	if err := p.releaseHeld(ctx); err != nil {
		return err
	}
	described, uncopied, err := p.addTopics(ctx)
	if err != nil {
		return err
	}
	topics := p.selected(model.MirrorFollowing)
	if err := p.checkCopying(topics); err != nil {
		return err
	}
	if err := p.fence(ctx, topics); err != nil {
		return err
	}
	idle, err := p.awaitIdle(ctx, func() (*snapshot, error) { return p.observe(ctx, atSource(topics)) })
	if err != nil {
		return err
	}
	p.progress(mirrorjob.Progress{Step: "copying the last records and commits"})
	if err := p.hold(ctx, topics, goalsOf(topics, idle.ends)); err != nil {
		return err
	}
	last, err := p.observe(ctx, atSource(topics))
	if err == nil {
		err = cmp.Or(idle.compare(last), p.compareTopics(ctx, described, atSource(topics)))
	}
	if err == nil {
		err = cmp.Or(p.copySchemas(ctx, false), p.Follower.SyncGroupSettings(ctx, p.Mirror))
	}
	if err != nil {
		return retriable(err)
	}
	return p.finish(ctx, topics, last, uncopied)
}

// hold waits until the topics have reached goals, puts them into the held phase, and waits until no leader fetches.
func (p *promotion) hold(ctx context.Context, topics []*meta.Topic, goals map[fetch.ID]fetch.Goal) error {
	if err := p.Leaders.Await(ctx, goals); err != nil {
		return err
	}
	if err := p.Change(ctx, meta.EventBeginPromotion, topics); err != nil {
		return err
	}
	return retriable(p.Leaders.Await(ctx, goals)) // a leader answers only once it has applied the phase
}

// finish checks that the held logs end where the source's do, commits the groups' last offsets, and promotes the
// topics if the operator accepts all exceptions.
func (p *promotion) finish(ctx context.Context, topics []*meta.Topic, last *snapshot, uncopied map[string]string) error {
	copied, err := p.Leaders.Ends(ctx, maps.Keys(goalsOf(topics, last.ends)))
	if err != nil {
		return retriable(err)
	}
	facts, err := p.facts(ctx, topics, last, uncopied)
	if err != nil {
		return err
	}
	deleted := map[fetch.ID][]model.ProducerID{}
	for _, l := range facts.Logs {
		switch {
		case !l.Copy.Led:
			return retriable(fmt.Errorf("%s: %s", l.Name, l.Copy.Error))
		case l.Deleted:
			deleted[l.ID] = nil
		case copied[l.ID] != l.Keep:
			return retriable(fmt.Errorf("%s ends at offset %d here, and at %d at the source", l.Name, copied[l.ID], l.Keep))
		}
	}
	last.lower()
	facts.Unwritten, err = p.Commit(ctx, site.Commits{Phase: model.MirrorHeld, Offsets: last.groups.Offsets, ShareStarts: last.groups.ShareStarts})
	if err != nil {
		return retriable(err)
	}
	// The offsets are read back, so that the check does not depend on why one was not written.
	if err := p.review(ctx, facts, last); err != nil {
		return err
	}
	starts, ends := facts.Bounds()
	if err := cmp.Or(p.Leaders.EndTransactions(ctx, deleted), p.RaiseStarts(ctx, topics, starts, ends)); err != nil {
		return retriable(err)
	}
	// The job's timeout must not interrupt this command, because its outcome would then be unknown.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishTimeout)
	defer cancel()
	if err := p.MakeWritable(ctx, meta.EventPromote, topics, ends); err != nil {
		return err
	}
	p.Logger.Info("Promoted mirrored topics", "topics", len(topics), "partitions", len(ends), "fenced", p.request.Fence)
	return nil
}

// releaseHeld resumes mirroring of the requested topics that an earlier attempt has left held. validate has checked
// that no failover or reversal holds them.
func (p *promotion) releaseHeld(ctx context.Context) error {
	return p.Change(ctx, meta.EventAbortPromotion, p.selected(model.MirrorHeld))
}

// rollBack resumes mirroring of the topics, lifts their fences, and returns the error for the client. It does nothing
// if this node is no longer the active controller, since the new controller may be promoting already.
func (p *promotion) rollBack(ctx context.Context, cause error) error {
	if errors.Is(context.Cause(ctx), site.ErrResigned) {
		return cause
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishTimeout)
	defer cancel()
	p.progress(mirrorjob.Progress{Step: "rolling back"})
	topics := p.selected(model.MirrorFollowing, model.MirrorHeld)
	if len(topics) == 0 {
		return cause
	}
	// The controller rejects this change if the command that promotes has taken effect after all.
	err := p.Change(ctx, meta.EventAbortPromotion, topics)
	if err == nil {
		err = p.LiftFences(ctx, site.FencesOf(p.Meta(), site.Names(topics)))
	}
	if err != nil {
		return fmt.Errorf("%w; the rollback has failed too, so run the command again: %w", cause, err)
	}
	return fmt.Errorf("nothing is promoted, and the topics follow the source as before: %w", cause)
}

func namesOf(topics []*meta.Topic) map[string]bool {
	names := make(map[string]bool, len(topics))
	for _, t := range topics {
		names[t.Name] = true
	}
	return names
}

// awaitWritable waits until the leaders have applied the promotion, and completes the result.
func (p *promotion) awaitWritable(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, finishTimeout)
	defer cancel()
	p.progress(mirrorjob.Progress{Step: "waiting until all leaders accept writes"})
	topics := p.selected(model.MirrorPromoted)
	goals := make(map[fetch.ID]fetch.Goal)
	for l := range site.Logs(topics...) {
		goals[l.ID] = fetch.Goal{SourceEpoch: model.NoLeaderEpoch}
	}
	if err := p.Leaders.Await(ctx, goals); err != nil {
		return fmt.Errorf("the topics are promoted, but not all partitions accept writes yet: %w", err)
	}
	if !p.pausedSince.IsZero() {
		p.result.PauseMs = time.Since(p.pausedSince).Milliseconds()
	}
	p.result.Fences = site.FencesOf(p.Meta(), site.Names(topics))
	return nil
}

// fence makes the source reject writes to topics, if the request asks for that. It skips those in a drill, whose writes
// still belong to the source.
func (p *promotion) fence(ctx context.Context, topics []*meta.Topic) error {
	mirror := p.Meta()
	topics = slices.DeleteFunc(atSource(topics), func(t *meta.Topic) bool { return mirror.StateOf(t).InDrill() })
	if !p.request.Fence || len(topics) == 0 {
		return nil
	}
	p.progress(mirrorjob.Progress{Step: "fencing the source's producers"})
	apply, err := p.PlanFences(ctx, site.Names(topics))
	if err != nil {
		return retriable(err)
	}
	if p.pausedSince.IsZero() {
		p.pausedSince = time.Now()
	}
	// A request that is abandoned at the timeout could take effect after the rollback has lifted the fence.
	return retriable(apply(p.jobContext))
}
