package schemas

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/schema/stored"
)

const (
	// slowFactor is how many of the mirror's intervals pass between rounds if the source's registry is read over HTTP,
	// or if the source has none.
	slowFactor = 10
	// pauseFactor is the least ratio of a pause to a round's duration. A large registry is read a fifth of the time.
	pauseFactor = 4
	// cacheAgeMax is how long the cached state of an external registry is used. Incremental reads can miss changes.
	cacheAgeMax = 5 * time.Minute
	// roundTimeout is long enough to read 100,000 subjects one by one.
	roundTimeout = time.Hour
	// leftOutMax is how many problems are listed.
	leftOutMax = 1000
)

// ErrIncomplete means that some of the source's schemas cannot be copied, and that a retry will not help.
var ErrIncomplete = errors.New("not all of the source's schemas are copied")

// Findings are the results of the last round.
type Findings struct {
	// Status is nil unless the registry follows the source's.
	Status  *mirrorjob.SchemaStatus
	LeftOut []loss.Entry
	Err     error
	// Absent is set if the source has no registry that the mirror can read.
	Absent bool
}

// Follower copies the schemas of one mirror's source. Its methods may be called concurrently.
type Follower struct {
	registryLock *RegistryLock
	findings     atomic.Pointer[Findings]

	// mutex guards the fields below. Its waiters can be cancelled.
	mutex *semaphore.Weighted
	// The readers cache the two registries' states. A reader returns the same pointer while its registry is unchanged.
	sourceReader, localReader schemacopy.Reader
	// sourceReader's cache is of the registry at location, and was started at cachedSince.
	location    registryLocation
	cachedSince time.Time
	// compared has the states from which the current findings were computed. While both are unchanged, a round has
	// nothing to do.
	compared registryStates
	// releases is RegistryLock.releases at the start of the round.
	releases uint64
}

// registryLocation is the URL or the topic of a source's registry. The zero value means chronik's built-in registry.
type registryLocation struct{ url, topic string }

// registryStates has a state of the source's registry, and one of this cluster's.
type registryStates struct{ source, local *schemacopy.State }

// NewFollower returns a Follower that locks the registry through lock. Run starts it.
func NewFollower(lock *RegistryLock) *Follower {
	f := &Follower{registryLock: lock, mutex: semaphore.NewWeighted(1)}
	f.findings.Store(new(Findings))
	return f
}

// Findings returns the results of the last round.
func (f *Follower) Findings() Findings { return *f.findings.Load() }

// BeforeFailover stores the note that makes RegistryLock.Release leave an id gap. It does so even if no schema was
// copied yet, because the source may have assigned its first ids since the last round.
func (f *Follower) BeforeFailover(ctx context.Context, m *site.Mirror) error {
	if !ShouldFollow(m.Image(), m.Name) || f.Findings().Absent {
		return nil
	}
	return m.Note(ctx, note.SchemaIDGap.Set(true))
}

// Run copies the source's schemas periodically until ctx ends.
func (f *Follower) Run(ctx context.Context, m *site.Mirror) error {
	var previousDuration time.Duration
	for {
		began := time.Now()
		pause := m.Interval()
		err := f.Copy(ctx, m, false) // Findings reports the error
		if m.Meta().Spec.SchemaRegistry != "" || f.Findings().Absent {
			pause *= slowFactor
		}
		if err == nil {
			// Use the shorter of the last two rounds: a single slow round may only have waited for a leader.
			pause = max(pause, pauseFactor*min(previousDuration, time.Since(began)))
			previousDuration = time.Since(began)
		}
		if err := retry.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// Copy runs one round, which brings this cluster's registry up to date, and stores its findings. With reread, it
// discards the cache and reads the source's registry in full.
func (f *Follower) Copy(ctx context.Context, m *site.Mirror, reread bool) error {
	if err := f.mutex.Acquire(ctx, 1); err != nil {
		return err
	}
	defer f.mutex.Release(1)
	for {
		if err := f.copyOnce(ctx, m, reread); !errors.Is(err, errReleased) {
			return err
		}
	}
}

// copyOnce is Copy, but stores no findings and returns errReleased if the registry is unlocked meanwhile. The caller holds
// f.mutex.
func (f *Follower) copyOnce(ctx context.Context, m *site.Mirror, reread bool) error {
	f.releases = f.registryLock.releases.Load() // before ShouldFollow, which is false from before a release
	spec := m.Opened().Spec
	wanted := ShouldFollow(m.Image(), m.Name)
	location := registryLocation{url: spec.SchemaRegistry, topic: spec.SchemaTopic}
	cacheExpired := location != registryLocation{} && time.Since(f.cachedSince) > cacheAgeMax
	if reread || !wanted || location != f.location || cacheExpired {
		f.sourceReader = schemacopy.Reader{}
		f.location = location
		f.cachedSince = time.Now()
	}
	if !wanted {
		f.localReader = schemacopy.Reader{}
		f.compared = registryStates{}
		f.findings.Store(new(Findings))
		return nil
	}
	timeoutCtx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	before := f.Findings()
	began := time.Now().UTC()
	found, err := f.round(timeoutCtx, m)
	if f.registryLock.releases.Load() != f.releases { // the findings may be about a drill's schemas
		err = errReleased
	}
	if err != nil {
		f.compared = registryStates{}
		if errors.Is(err, errReleased) {
			return err
		}
		found = before
		found.Err = fmt.Errorf("copy the source's schemas: %w", err)
		if ctx.Err() != nil {
			return found.Err
		}
	} else if found.Status != nil {
		found.Status = &mirrorjob.SchemaStatus{Versions: found.Status.Versions, Synced: began}
	}
	f.findings.Store(&found)
	m.LogOutcome("schemas", before.Err, found.Err)
	return found.Err
}

// allLeftOut returns findings that report all schemas as left out.
func allLeftOut(reason string) Findings {
	return Findings{LeftOut: []loss.Entry{{Kind: "schema", Name: "all", Reason: reason}}}
}

// round reads both registries, locks this cluster's registry if necessary, and writes the differences. The caller holds
// f.mutex.
func (f *Follower) round(ctx context.Context, m *site.Mirror) (Findings, error) {
	from := m.SourceRegistry()
	atSource, err := f.sourceReader.Read(ctx, from)
	// The source need not have a readable registry if the user has named none, and nothing was copied yet.
	switch optional := from.OnlyExport && note.OwnSchemas.Of(m.Meta()) == ""; {
	case optional && errors.Is(err, schemaclient.ErrUnsupported):
		return Findings{Absent: true}, nil
	case optional && schemacopy.Denied(err):
		found := allLeftOut("cannot read them from the source: the login needs DESCRIBE_CONFIGS on the cluster")
		found.Absent = true
		return found, nil
	case err != nil:
		return Findings{}, err
	case strings.Contains(atSource.Followed, fromCluster(m.Image().ClusterID)):
		return f.checkNotCircular(ctx, m)
	case atSource != f.compared.source && atSource.Versions() == 0: // if the source has lost its schemas, the copies are kept
		if m.Image().Mirrors.Len() == 1 { // otherwise the mirror with the lock chooses
			err = leaveIDRange(ctx, m, atSource.IDRange)
		}
		return Findings{}, err
	}
	local, err := f.localReader.Read(ctx, localRegistry(m))
	if err != nil || f.compared == (registryStates{atSource, local}) {
		return f.Findings(), err
	}
	if m.Opened().Spec.SchemaRegistry == "" { // fail if a different cluster is now at the source's address
		if _, err := m.DescribeOwn(ctx); err != nil {
			return Findings{}, err
		}
	}
	if local.Followed == "" {
		noted := note.SchemasAgain.Of(m.Meta())
		again := noted != "" && noted == highestIDs(local)
		if plan := schemacopy.Compare(atSource.Entries, local.Entries, schemacopy.Merge); len(plan.Conflicts()) > 0 && !again {
			f.compared = registryStates{atSource, local}
			found := incomplete(m, plan.Conflicts(),
				"no schema is copied, since this cluster's registry has other schemas with the same ids or versions. Delete those permanently")
			for _, e := range plan.Changes[:min(len(plan.Changes), leftOutMax)] {
				found.LeftOut = append(found.LeftOut, loss.Entry{
					Kind: loss.KindSchema, Name: e.Key.String(), Reason: "it waits for the conflicts to be resolved", Expected: true, Notice: true,
				})
			}
			return found, nil
		}
		var notes []note.Change
		if !again {
			notes = []note.Change{note.OwnSchemas.Remove(), note.SchemasAgain.Remove()}
		}
		acquire := func() error { return f.registryLock.acquire(ctx, m, notes) }
		if err := f.registryLock.unlessReleased(ctx, f.releases, acquire); err != nil {
			return Findings{}, err
		}
		if local, err = f.localReader.Read(ctx, localRegistry(m)); err != nil || local.Followed == "" {
			return Findings{}, err
		}
	}
	if holderOf(local.Followed) == m.Name {
		if err := leaveIDRange(ctx, m, atSource.IDRange); err != nil {
			return Findings{}, err
		}
	}
	found, err := f.write(ctx, m, atSource, local)
	f.compared = registryStates{atSource, local}
	return found, err
}

// localRegistry returns where to read this cluster's schemas.
func localRegistry(m *site.Mirror) schemacopy.From {
	return schemacopy.From{Registry: m.Registry, OnlyExport: true}
}

// checkNotCircular returns the findings for a source whose registry is a copy of this one. There is nothing to copy, and
// this registry must accept writes. It does not if two mirrors in opposite directions have locked at the same moment.
func (f *Follower) checkNotCircular(ctx context.Context, m *site.Mirror) (Findings, error) {
	local, err := f.localReader.Read(ctx, localRegistry(m))
	if err == nil && holderOf(local.Followed) == m.Name {
		err = fmt.Errorf("the two registries follow each other, and neither takes writes: "+
			"run %s on the side that is to take them", withoutSchemas(m.Name))
	}
	return Findings{}, err
}

// write copies the differences into the locked registry. It writes nothing if another mirror holds the lock.
func (f *Follower) write(ctx context.Context, m *site.Mirror, atSource, local *schemacopy.State) (found Findings, _ error) {
	plan := schemacopy.Compare(atSource.Entries, local.Entries, schemacopy.Merge)
	if holder := holderOf(local.Followed); holder != m.Name {
		found = allLeftOut(fmt.Sprintf("the registry follows the source of mirror %s", holder))
		if other := m.Image().Mirrors.ByName(holder); other == nil || other.SourceID != m.Meta().SourceID {
			found.Err = fmt.Errorf("%w: %s. Promote that mirror first, or run %s",
				ErrIncomplete, found.LeftOut[0].Reason, withoutSchemas(m.Name))
		}
		return found, nil
	}
	own := note.OwnSchemas.Of(m.Meta())
	if own == "" {
		own = note.No
		if plan.Own > 0 {
			own = note.Yes
		}
	}
	if err := f.note(ctx, m, note.OwnSchemas.Set(own)); err != nil {
		return found, err
	}
	switch {
	case atSource.Partial: // what it lacks need not have been deleted
	case own == note.No && note.SchemasAgain.Of(m.Meta()) != "":
		plan = schemacopy.Compare(atSource.Entries, local.Entries, schemacopy.Rejoin)
	case own == note.No:
		plan = schemacopy.Compare(atSource.Entries, local.Entries, schemacopy.Replicate)
	}
	if err := plan.Write(ctx, schemacopy.Writing{Target: m.Registry}); err != nil {
		return found, err
	}
	if !atSource.Partial {
		if err := f.note(ctx, m, note.SchemasAgain.Remove()); err != nil {
			return found, err
		}
	}
	versions := atSource.Versions()
	for _, p := range plan.Problems {
		if p.Version > 0 {
			versions--
		}
	}
	if len(plan.Problems) > 0 {
		found = incomplete(m, plan.Problems, "correct that at the source")
	}
	for _, reason := range atSource.Notes {
		found.LeftOut = append(found.LeftOut, loss.Entry{Kind: "schema", Name: "some", Reason: reason})
	}
	found.Status = &mirrorjob.SchemaStatus{Versions: versions}
	return found, nil
}

// note sets one of the mirror's notes, unless the registry was unlocked during the round.
func (f *Follower) note(ctx context.Context, m *site.Mirror, change note.Change) error {
	return f.registryLock.unlessReleased(ctx, f.releases, func() error { return m.Note(ctx, change) })
}

// incomplete returns findings that list problems, with an ErrIncomplete that includes remedy.
func incomplete(m *site.Mirror, problems []schemacopy.Problem, remedy string) (found Findings) {
	for _, p := range problems[:min(len(problems), leftOutMax)] {
		found.LeftOut = append(found.LeftOut, loss.Entry{Kind: "schema", Name: p.Key.String(), Reason: p.Reason})
	}
	found.Err = fmt.Errorf("%w (%d problems, such as %s): %s, or skip the schemas with %s",
		ErrIncomplete, len(problems), strings.TrimSuffix(problems[0].String(), "."), remedy, withoutSchemas(m.Name))
	return found
}

// leaveIDRange makes this cluster's registry skip into another range of ids than the source's. A source that has had a mirror
// itself may have yet to skip, and would do so from the same id. The registry's seed is the cluster's first producer id, so
// that is drawn again until it fits.
func leaveIDRange(ctx context.Context, m *site.Mirror, atSource int) error {
	for {
		first := m.Image().Mirrors.Producers().First
		if atSource == 0 || stored.IDRangeOf(uint64(first)) != atSource {
			return nil
		}
		if _, err := m.Submit(ctx, controller.RaiseProducerIDs{Above: first}); err != nil {
			return fmt.Errorf("choose a range of schema ids: %w", err)
		}
	}
}
