package promote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/schemas"
	"github.com/chronik/chronik/internal/mirror/site"
)

const (
	defaultTimeout = time.Minute
	timeoutMax     = 24 * time.Hour
	defaultIdle    = time.Second
	// endTimeout bounds what has to be done also after the timeout: the rollback, or the wait for the leaders.
	endTimeout = 30 * time.Second
	// caughtUp is how quickly the logs must reach the source's ends before the writers are stopped.
	caughtUp = 500 * time.Millisecond
	// heldNote is the key of the note with the ids of the topics that a promotion may have held.
	heldNote = "promoting"
)

// Job is a promotion. Its functions return the followers of its mirror.
type Job struct {
	Follower func() *follow.Follower
	Schemas  func() *schemas.Follower
}

// promotion is the state of one job.
type promotion struct {
	*site.Mirror
	// unlimited is the job's context without the timeout.
	unlimited context.Context
	question  mirrorjob.Promote
	follower  *follow.Follower
	schemas   *schemas.Follower
	progress  func(mirrorjob.Progress)
	idle      time.Duration
	// obstacle is the last reason why the source was not idle.
	obstacle error
	paused   time.Time // since when writers wait
	result   mirrorjob.PromoteResult
}

// Run promotes topics, or moves groups.
func (j Job) Run(ctx context.Context, m *site.Mirror, q mirrorjob.Promote, progress func(mirrorjob.Progress)) (*mirrorjob.PromoteResult, error) {
	p := &promotion{Mirror: m, unlimited: ctx, question: q, follower: j.Follower(), schemas: j.Schemas(), progress: progress}
	p.result.Topics, p.result.Groups = []mirrorjob.PromotedTopic{}, []string{}
	timeout, err := p.check()
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if len(q.Groups) > 0 {
		err = p.moveGroups(limited)
	} else {
		err = p.promote(limited)
	}
	if err != nil && limited.Err() != nil {
		if p.obstacle != nil {
			err = p.obstacle
		}
		err = fmt.Errorf("gave up after %s: %w", timeout, err)
	}
	switch {
	case len(q.Groups) > 0:
	case err != nil:
		err = p.rollBack(ctx, err)
	default:
		err = p.awaitWritable(ctx)
	}
	if err != nil {
		return nil, err
	}
	p.result.Following = len(m.Topics(model.MirrorFollowing))
	return &p.result, nil
}

// check checks the question, and applies its defaults.
func (p *promotion) check() (timeout time.Duration, err error) {
	q := p.question
	timeout, p.idle = defaultTimeout, defaultIdle
	if q.Fence {
		p.idle /= 2 // it only has to cover the fence's way to all brokers
	}
	if q.TimeoutMs != 0 {
		timeout = time.Duration(min(q.TimeoutMs, timeoutMax.Milliseconds())) * time.Millisecond
	}
	if q.IdleMs != 0 {
		p.idle = time.Duration(min(q.IdleMs, timeoutMax.Milliseconds())) * time.Millisecond
	}
	switch {
	case q.TimeoutMs < 0 || q.IdleMs < 0:
		return 0, errors.New("--timeout and --idle cannot be negative")
	case q.IdleMs != 0 && p.idle >= timeout:
		return 0, errors.New("--idle must be shorter than --timeout")
	case len(q.Groups) > 0 && (len(q.Topics) > 0 || q.Fence):
		return 0, errors.New("--groups moves only groups, and cannot be combined with --topics or --fence")
	case len(q.Groups) > 0:
		return timeout, nil
	}
	for _, name := range q.Topics {
		if t := p.Image().Topics.ByName(name); t == nil || !t.MirroredBy(p.Name) {
			return 0, fmt.Errorf("mirror %s has no topic %.250q; chronik mirror status %[1]s lists its topics", p.Name, name)
		}
	}
	interrupted := Interrupted(p.Image(), p.Meta())
	for _, t := range p.selected(model.MirrorHeld) {
		if !slices.Contains(interrupted, t.Name) {
			return 0, fmt.Errorf("topic %s is held by a failover or a reversal that has not ended: run that command again", t.Name)
		}
	}
	return timeout, nil
}

// Interrupted returns the topics that a promotion holds. Unless one runs, it has been interrupted.
func Interrupted(image *meta.Image, mirror *meta.Mirror) (topics []string) {
	for text := range strings.FieldsSeq(mirror.Notes[heldNote]) {
		// An end shows that the topic was promoted after the note was written, and that something else holds it now.
		if id, err := model.ParseUUID(text); err == nil && site.In(image.Topics.ByID(id), mirror.Name, model.MirrorHeld) {
			if t := image.Topics.ByID(id); !slices.ContainsFunc(endsOf(t), func(end model.Offset) bool { return end > 0 }) {
				topics = append(topics, t.Name)
			}
		}
	}
	return topics
}

func endsOf(t *meta.Topic) (ends []model.Offset) {
	for p := range model.Partition(len(t.Partitions)) {
		ends = append(ends, t.MirroredOf(p).End)
	}
	return ends
}

// selected returns the topics of the question that are in one of the phases.
func (p *promotion) selected(phases ...model.MirrorPhase) []*meta.Topic {
	return slices.DeleteFunc(p.Topics(phases...), func(t *meta.Topic) bool { return !p.selects(t.Name) })
}

func (p *promotion) selects(topic string) bool {
	return len(p.question.Topics) == 0 || slices.Contains(p.question.Topics, topic)
}

// promote does the steps up to the command that promotes.
func (p *promotion) promote(ctx context.Context) error {
	if err := p.release(ctx); err != nil {
		return err
	}
	// Writers may have turned up at the source after an earlier promotion.
	if err := p.retry(ctx, func() error { return p.fence(ctx, p.selected(model.MirrorPromoted)) }); err != nil {
		return err
	}
	p.paused = time.Time{}
	if len(p.selected(model.MirrorFollowing)) == 0 && site.AnyPromoted(p.Meta()) {
		return nil
	}
	if err := p.checkCopying(p.selected(model.MirrorFollowing)); err != nil {
		return err
	}
	p.progress(mirrorjob.Progress{Step: "copying settings, ACLs and quotas"})
	if err := p.retry(ctx, func() error { return passing(p.follower.Sync(ctx, p.Mirror)) }); err != nil {
		return err
	}
	p.progress(mirrorjob.Progress{Step: "copying schemas"})
	if err := p.retry(ctx, func() error { return passing(p.schemas.Copy(ctx, p.Mirror, true)) }); err != nil {
		return err
	}
	if err := p.retry(ctx, func() error { return p.catchUp(ctx) }); err != nil {
		return err
	}
	return p.retry(ctx, func() error { return p.attempt(ctx) })
}

// checkCopying fails if one of the topics would never catch up.
func (p *promotion) checkCopying(topics []*meta.Topic) error {
	if p.Meta().Spec.Paused {
		return fmt.Errorf("the mirror is paused: run chronik mirror resume %s", p.Name)
	}
	for _, t := range topics {
		for n := range model.Partition(len(t.Partitions)) {
			if halt := t.MirroredOf(n).Halt; halt != "" {
				return fmt.Errorf("%s-%d is halted: %s", t.Name, n, halt)
			}
		}
	}
	return nil
}

// catchUp waits until the logs are close behind the source's.
func (p *promotion) catchUp(ctx context.Context) error {
	p.progress(mirrorjob.Progress{Step: "waiting until the logs have caught up"})
	topics := p.selected(model.MirrorFollowing)
	ends, err := p.Positions(ctx, site.Partitions(topics), site.End)
	if err != nil {
		return cmp.Or(p.checkCopying(topics), passing(err))
	}
	began := time.Now()
	if err := p.Leaders.Await(ctx, goalsOf(topics, ends)); err != nil {
		return err
	}
	if time.Since(began) > caughtUp {
		return passing(errors.New("the logs have not caught up with the source's"))
	}
	return nil
}

func goalsOf(topics []*meta.Topic, ends map[model.TopicPartition]site.Position) map[fetch.ID]fetch.Goal {
	goals := make(map[fetch.ID]fetch.Goal, len(ends))
	for _, t := range topics {
		for n := range model.Partition(len(t.Partitions)) {
			if at, ok := ends[model.TopicPartition{Topic: t.Name, Partition: n}]; ok {
				goals[fetch.ID{Topic: t.ID, Partition: n}] = fetch.Goal{End: at.Offset, SourceEpoch: at.Epoch}
			}
		}
	}
	return goals
}

// attempt does steps 2 to 6.
func (p *promotion) attempt(ctx context.Context) error {
	if err := p.release(ctx); err != nil {
		return err
	}
	described, err := p.Describe(ctx) // first, so that the next call creates all that it has
	if err == nil {
		_, err = p.follower.AddTopics(ctx, p.Mirror)
	}
	if err != nil {
		return passing(err)
	}
	topics := p.selected(model.MirrorFollowing)
	if err := p.checkCopying(topics); err != nil {
		return err
	}
	if err := p.fence(ctx, topics); err != nil {
		return err
	}
	idle, err := p.awaitIdle(ctx, func() (*snapshot, error) { return p.observe(ctx, topics) })
	if err != nil {
		return err
	}
	p.progress(mirrorjob.Progress{Step: "copying the last records and commits"})
	if err := p.hold(ctx, topics, goalsOf(topics, idle.ends)); err != nil {
		return err
	}
	last, err := p.observe(ctx, topics)
	if err == nil {
		err = cmp.Or(idle.compare(last), p.compareTopics(ctx, described, topics))
	}
	if err == nil {
		err = p.schemas.Copy(ctx, p.Mirror, false)
	}
	if err != nil {
		return passing(err)
	}
	return p.finish(ctx, topics, last)
}

// hold returns once the topics have the source's records, and no leader fetches any more.
func (p *promotion) hold(ctx context.Context, topics []*meta.Topic, goals map[fetch.ID]fetch.Goal) error {
	if err := p.Leaders.Await(ctx, goals); err != nil {
		return err
	}
	ids := strings.Fields(p.Meta().Notes[heldNote])
	for _, t := range topics {
		ids = append(ids, t.ID.String())
	}
	slices.Sort(ids)
	if err := p.Note(ctx, map[string]string{heldNote: strings.Join(slices.Compact(ids), " ")}); err != nil {
		return err
	}
	if err := p.SetPhase(ctx, model.MirrorHeld, topics, nil); err != nil {
		return err
	}
	return passing(p.Leaders.Await(ctx, goals)) // a leader answers only once it has applied the phase
}

// finish commits the last offsets, and promotes the held topics.
func (p *promotion) finish(ctx context.Context, topics []*meta.Topic, last *snapshot) error {
	copied, err := p.Leaders.Ends(ctx, maps.Keys(goalsOf(topics, last.ends)))
	if err != nil {
		return passing(err)
	}
	ends := make(site.Offsets, len(copied))
	for _, t := range topics {
		for n := range model.Partition(len(t.Partitions)) {
			name := model.TopicPartition{Topic: t.Name, Partition: n}
			ends[name] = copied[fetch.ID{Topic: t.ID, Partition: n}]
			if ends[name] != last.ends[name].Offset {
				return passing(fmt.Errorf("%s ends at offset %d here, and at %d at the source", name, ends[name], last.ends[name].Offset))
			}
		}
	}
	if err := p.commit(ctx, model.MirrorHeld, last.groups, ends); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endTimeout) // the outcome has to be known
	defer cancel()
	if err := p.SetPhase(ctx, model.MirrorPromoted, topics, ends); err != nil {
		return err
	}
	p.Logger.Info("Promoted mirrored topics", "topics", len(topics), "partitions", len(ends), "fenced", p.question.Fence)
	return nil
}

// commit writes groups' offsets, and adds the groups to the result.
func (p *promotion) commit(ctx context.Context, phase model.MirrorPhase, groups follow.SourceGroups, ends site.Offsets) error {
	groups.Clamp(func(name model.TopicPartition) (model.Offset, bool) { end, ok := ends[name]; return end, ok })
	left, err := p.Commit(ctx, site.Commits{
		Phase: phase, Offsets: groups.Offsets, ShareStarts: groups.ShareStarts, Move: len(p.question.Groups) > 0,
	})
	if err != nil {
		return passing(err)
	}
	for id, err := range groups.Refused {
		left[id] = "the source does not tell its offsets: " + err.Error()
	}
	ids := slices.AppendSeq(slices.AppendSeq([]string{}, maps.Keys(groups.Offsets)), maps.Keys(groups.ShareStarts))
	slices.Sort(ids)
	p.result.Groups, p.result.LeftOutGroups = slices.DeleteFunc(ids, func(id string) bool { return left[id] != "" }), left
	return nil
}

// release lets the question's held topics follow again. check has made sure that they are a promotion's.
func (p *promotion) release(ctx context.Context) error {
	if held := p.selected(model.MirrorHeld); len(held) > 0 {
		if err := p.SetPhase(ctx, model.MirrorFollowing, held, nil); err != nil {
			return err
		}
	}
	return p.forgetHeld(ctx)
}

func (p *promotion) forgetHeld(ctx context.Context) error {
	if len(Interrupted(p.Image(), p.Meta())) > 0 {
		return nil
	}
	return p.Note(ctx, map[string]string{heldNote: ""})
}

// rollBack lets the topics follow again and lifts their fences, and returns the error for the client. After a change of
// controller it does nothing, since the next one may be promoting already.
func (p *promotion) rollBack(ctx context.Context, cause error) error {
	if errors.Is(context.Cause(ctx), site.ErrResigned) {
		return cause
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endTimeout)
	defer cancel()
	p.progress(mirrorjob.Progress{Step: "going back"})
	topics := p.selected(model.MirrorFollowing, model.MirrorHeld)
	if len(topics) == 0 {
		return cause
	}
	// This is refused if the command that promotes has taken effect after all.
	err := p.SetPhase(ctx, model.MirrorFollowing, topics, nil)
	if err == nil {
		err = errors.Join(p.forgetHeld(ctx), lift(ctx, p.Mirror, namesOf(topics)))
	}
	if err != nil {
		return fmt.Errorf("%w; going back has failed too, so run the command again: %w", cause, err)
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
	ctx, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	p.progress(mirrorjob.Progress{Step: "waiting until all leaders take writes"})
	topics, goals := p.selected(model.MirrorPromoted), make(map[fetch.ID]fetch.Goal)
	for _, t := range topics {
		p.result.Topics = append(p.result.Topics, mirrorjob.PromotedTopic{Name: t.Name, Ends: endsOf(t)})
		for n := range model.Partition(len(t.Partitions)) {
			goals[fetch.ID{Topic: t.ID, Partition: n}] = fetch.Goal{SourceEpoch: model.NoLeaderEpoch}
		}
	}
	if err := p.Leaders.Await(ctx, goals); err != nil {
		return fmt.Errorf("the topics are promoted, but not all partitions take writes yet: %w", err)
	}
	if !p.paused.IsZero() {
		p.result.PauseMs = time.Since(p.paused).Milliseconds()
	}
	promoted := namesOf(topics)
	p.result.Fences = slices.DeleteFunc(site.Fences(p.Meta()), func(f mirrorjob.Fence) bool { return !promoted[f.Topic] })
	return p.forgetHeld(ctx)
}
