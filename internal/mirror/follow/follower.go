package follow

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/tokens"
)

const (
	// slowFactor is how many of the mirror's intervals pass between comparisons of settings, ACLs and quotas.
	slowFactor = 10
	// settingsRate and settingsPauseMax pace the comparisons of settings while the source's metadata may have changed. The source
	// sends about settingsBytes for each topic and group.
	settingsRate     = 6000
	settingsPauseMax = 2 * time.Minute
	settingsBytes    = 1300
	// stepTimeout bounds one run of a step, in case the source does not respond.
	stepTimeout = time.Minute
	// leftOutMax bounds the items that one step reports as left out.
	leftOutMax = 10_000
)

// step is one subject that is copied.
type step struct {
	name string
	// lock is held while the step runs. The wait can be cancelled.
	lock *semaphore.Weighted
	// leftOut is from the last run that has succeeded, and err from the last run. Follower.mu guards them.
	leftOut leftOut
	err     error
}

// leftOut lists items of the source that are not copied, with the reasons.
type leftOut = []loss.Entry

// Follower keeps this cluster's metadata and group offsets in sync with one mirror's source. Its methods may be called
// concurrently.
type Follower struct {
	topics, groups, settings, groupSettings, grants, acls, quotas *step
	// groupsAsked is how many groups' settings were last read from the source.
	groupsAsked atomic.Int64
	// loop is the Mirror of Run, or nil.
	loop atomic.Pointer[site.Mirror]
	// described is the last listing of the source's topics that was judged, and link is from before the loop's last one. The
	// lock of f.topics guards both.
	described map[string]site.Topic
	link      link
	// offsets is the last complete reading of the source's groups, or nil, and offsetsPoll says when to repeat it. Only
	// Run's goroutine uses them.
	offsets     *reading
	offsetsPoll site.Poll
	// copied is what the earlier rounds have seen of the source's groups. The lock of f.groups guards it.
	copied copiedGroups

	// mu guards the fields below, which Findings returns.
	mu     sync.Mutex
	synced time.Time
	count  int             // of the groups whose offsets are copied
	moved  site.OffsetSums // immutable: an update replaces the map
}

// New returns a Follower. Run starts it.
func New() *Follower {
	named := func(name string) *step { return &step{name: name, lock: semaphore.NewWeighted(1)} }
	return &Follower{
		topics: named("topics"), groups: named("groups"), settings: named("settings"), groupSettings: named("groups' settings"),
		grants: named("users"), acls: named("ACLs"), quotas: named("quotas"),
	}
}

func (f *Follower) steps() []*step {
	return []*step{f.topics, f.groups, f.settings, f.groupSettings, f.grants, f.acls, f.quotas}
}

// Findings are the latest results of all steps, for the mirror's status.
type Findings struct {
	// Synced is the start time of the last successful sync of topics and groups.
	Synced time.Time
	// Groups counts the groups whose offsets are copied.
	Groups                 int
	LeftOut, LeftOutGroups []loss.Entry
	Errors                 []string
	// moved has the source's positions of the groups that have moved here.
	moved site.OffsetSums
}

// Findings returns the latest results.
func (f *Follower) Findings() Findings {
	f.mu.Lock()
	defer f.mu.Unlock()
	found := Findings{Synced: f.synced, Groups: f.count, LeftOutGroups: f.groups.leftOut, moved: f.moved}
	found.LeftOut = slices.Concat(f.topics.leftOut, f.settings.leftOut, f.groupSettings.leftOut, f.acls.leftOut, f.quotas.leftOut)
	for _, s := range f.steps() {
		if s.err != nil && !slices.Contains(found.Errors, s.err.Error()) {
			found.Errors = append(found.Errors, s.err.Error())
		}
	}
	return found
}

// Run syncs with the source until ctx ends. Settings, ACLs and quotas are synced less often, and on a separate
// goroutine, so that they never delay the groups' offsets.
func (f *Follower) Run(ctx context.Context, m *site.Mirror) error {
	f.loop.Store(m)
	f.offsets = nil // the patterns may have changed
	defer f.loop.Store(nil)
	var slow sync.WaitGroup
	defer slow.Wait()
	grown := make(chan struct{}, 1) // a new topic needs its ACLs at once
	slow.Go(func() {
		settings := site.Poll{Budget: tokens.Bucket{Rate: settingsRate, Credit: settingsPauseMax / 4, DelayMax: settingsPauseMax}}
		for ctx.Err() == nil {
			if !m.FullyPromoted() {
				f.pollConfiguration(ctx, m, &settings)
			}
			select {
			case <-time.After(slowFactor * m.Interval()):
			case <-grown:
			case <-ctx.Done():
			}
		}
	})
	slow.Go(func() { f.noteOwnGrants(ctx, m) })
	topics := 0
	for err := ctx.Err(); err == nil; err = retry.Sleep(ctx, m.Interval()) {
		f.round(ctx, m)
		before := topics
		topics = len(m.Topics(model.MirrorFollowing))
		if topics > before && len(grown) == 0 {
			grown <- struct{}{}
		}
	}
	return ctx.Err()
}

// round does the work of one interval: it syncs topics and groups.
func (f *Follower) round(ctx context.Context, m *site.Mirror) {
	if m.FullyPromoted() {
		f.mu.Lock()
		defer f.mu.Unlock()
		for _, s := range f.steps() {
			s.err = nil
		}
		return
	}
	began := time.Now()
	if f.SyncTopics(ctx, m) == nil && f.runStep(ctx, m, f.groups, f.copyGroups) == nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.synced = began.UTC()
	}
}

// AddTopics creates the missing topics and partitions, even if the mirror is fully promoted. It returns the topics that
// are left out.
func (f *Follower) AddTopics(ctx context.Context, m *site.Mirror) ([]loss.Entry, error) {
	err := f.runStep(ctx, m, f.topics, f.syncTopics(true))
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.topics.leftOut, err
}

// SyncTopics makes this cluster's topics match the source's now, instead of in the next round.
func (f *Follower) SyncTopics(ctx context.Context, m *site.Mirror) error {
	return f.runStep(ctx, m, f.topics, f.syncTopics(false))
}

// Sync copies topics, settings, ACLs and quotas once. The later steps run even if one of them fails.
func (f *Follower) Sync(ctx context.Context, m *site.Mirror) error {
	if err := f.SyncTopics(ctx, m); err != nil {
		return err
	}
	return cmp.Or(f.runStep(ctx, m, f.settings, copySettings), f.SyncGroupSettings(ctx, m), f.copyRights(ctx, m))
}

// pollConfiguration copies ACLs and quotas, and the settings if they are due. Findings reports the failures.
func (f *Follower) pollConfiguration(ctx context.Context, m *site.Mirror, settings *site.Poll) {
	if _, err := m.DescribeRecent(ctx); err != nil { // fails if a different cluster is now at the source's address
		return
	}
	mark, began := m.MetadataMark(ctx), time.Now()
	if settings.Due(mark, began) && cmp.Or(f.runStep(ctx, m, f.settings, copySettings), f.SyncGroupSettings(ctx, m)) == nil {
		settings.Done(mark, began, settingsBytes*(len(m.Topics(model.MirrorFollowing))+int(f.groupsAsked.Load())))
	}
	_ = f.copyRights(ctx, m)
}

func (f *Follower) copyRights(ctx context.Context, m *site.Mirror) error {
	return cmp.Or(f.runStep(ctx, m, f.grants, noteGrants), f.runStep(ctx, m, f.acls, copyACLs), f.runStep(ctx, m, f.quotas, copyQuotas))
}

// runStep runs a step under its lock, and stores the result for Findings.
func (f *Follower) runStep(ctx context.Context, m *site.Mirror, s *step, run func(context.Context, *site.Mirror) (leftOut, error)) error {
	if err := s.lock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.lock.Release(1)
	timeoutCtx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	skipped, err := run(timeoutCtx, m)
	if ctx.Err() != nil {
		return cmp.Or(err, ctx.Err())
	}
	slices.SortFunc(skipped, func(a, b loss.Entry) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Reason, b.Reason))
	})
	if more := len(skipped) - leftOutMax; more > 0 {
		skipped = append(skipped[:leftOutMax:leftOutMax], loss.Entry{
			Kind: skipped[0].Kind, Name: fmt.Sprint(more, " more"), Reason: "too many to list",
		})
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	m.LogOutcome(s.name, s.err, err)
	s.err = err
	if err == nil {
		s.leftOut = skipped
	}
	return err
}

// leftOutIfRefused reports all items of a kind as left out if the source denies or does not support the request for
// them. It returns any other error unchanged.
func leftOutIfRefused(kind string, err error) (leftOut, error) {
	if site.Refused(err) {
		return leftOut{{Kind: kind, Name: "all", Reason: "cannot read them from the source: " + err.Error()}}, nil
	}
	return nil, err
}
