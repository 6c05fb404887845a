package schemas

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// slowFactor is how many of the mirror's intervals pass between rounds that read whole lists, or find no registry.
	slowFactor = 10
	// restFactor keeps a large registry's rounds to a fifth of the time.
	restFactor = 4
	// memoryAge is how long a reader's memory is used, which may miss a change.
	memoryAge = 5 * time.Minute
	// roundTimeout has room for 100,000 subjects that are read one by one.
	roundTimeout = time.Hour
	// leftOutMax is how many problems are listed.
	leftOutMax = 1000

	// ownNote is the key of the note that says whether the registry had versions of its own when it was locked.
	ownNote = "schemas/own"
	yes, no = "1", "0"
)

// ErrIncomplete means that some of the source's schemas are not here, and that waiting does not help.
var ErrIncomplete = errors.New("not all of the source's schemas are copied")

// Findings are the results of the last round.
type Findings struct {
	// Status is nil unless the registry follows the source's.
	Status  *mirrorjob.SchemaStatus
	LeftOut []mirrorjob.LeftOut
	Err     error
	// absent is set if the source has no registry that the mirror can read.
	absent bool
}

// Follower copies the schemas of one mirror's source. Its methods may be called concurrently.
type Follower struct {
	keeper *Keeper
	found  atomic.Pointer[Findings]

	turn chan struct{} // capacity 1; guards the rest
	// theirs has read the registry that place names, since then.
	theirs, ours schemacopy.Reader
	place        [2]string
	since        time.Time
	// settled has the states for which found is the result.
	settled [2]*schemacopy.State
}

// NewFollower returns a follower that has found nothing yet.
func NewFollower(k *Keeper) *Follower {
	f := &Follower{keeper: k, turn: make(chan struct{}, 1)}
	f.found.Store(new(Findings))
	return f
}

// Findings returns what the follower has found.
func (f *Follower) Findings() Findings { return *f.found.Load() }

// BeforeFailover notes that Keeper.Free has to leave a gap, whether or not a schema has been copied: the source may have
// given its first ids since the last round.
func (f *Follower) BeforeFailover(ctx context.Context, m *site.Mirror) error {
	if !Wants(m.Image(), m.Name) || f.Findings().absent {
		return nil
	}
	return m.Note(ctx, map[string]string{gapNote: yes})
}

// Run follows the source until ctx ends.
func (f *Follower) Run(ctx context.Context, m *site.Mirror) error {
	var took time.Duration
	for {
		began, pause := time.Now(), m.Interval()
		err := f.Copy(ctx, m, false) // the findings have the error
		if m.Meta().Spec.SchemaRegistry != "" || f.Findings().absent {
			pause *= slowFactor
		}
		if err == nil {
			// One slow round may only have waited for a leader. A large registry is slow every time.
			pause, took = max(pause, restFactor*min(took, time.Since(began))), time.Since(began)
		}
		if err := retry.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// Copy does one round. With anew it relies on nothing that earlier rounds have read of the source.
func (f *Follower) Copy(ctx context.Context, m *site.Mirror, anew bool) error {
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	spec, wanted := m.Opened().Spec, Wants(m.Image(), m.Name)
	if place := [2]string{spec.SchemaRegistry, spec.SchemaTopic}; anew || !wanted || place != f.place ||
		place != [2]string{} && time.Since(f.since) > memoryAge {
		f.theirs, f.place, f.since = schemacopy.Reader{}, place, time.Now()
	}
	if !wanted {
		f.ours, f.settled = schemacopy.Reader{}, [2]*schemacopy.State{}
		f.found.Store(new(Findings))
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	before, began := f.Findings(), time.Now().UTC()
	found, err := f.round(limited, m)
	if err != nil {
		f.settled, found = [2]*schemacopy.State{}, before
		found.Err = fmt.Errorf("copy the source's schemas: %w", err)
		if ctx.Err() != nil {
			return found.Err
		}
	} else if found.Status != nil {
		found.Status = &mirrorjob.SchemaStatus{Versions: found.Status.Versions, Synced: began}
	}
	f.found.Store(&found)
	if found.Err != nil && before.Err == nil {
		m.Logger.Warn("A mirror cannot follow its source, and keeps trying", "what", "schemas", "error", found.Err)
	} else if found.Err == nil && before.Err != nil {
		m.Logger.Info("A mirror follows its source again", "what", "schemas")
	}
	return found.Err
}

func leftAll(reason string) Findings {
	return Findings{LeftOut: []mirrorjob.LeftOut{{Kind: "schema", Name: "all", Reason: reason}}}
}

func (f *Follower) round(ctx context.Context, m *site.Mirror) (Findings, error) {
	from := m.SourceRegistry()
	theirs, err := f.theirs.Read(ctx, from)
	switch unasked := from.OnlyExport && m.Meta().Notes[ownNote] == ""; {
	case unasked && errors.Is(err, schemaclient.ErrUnsupported):
		return Findings{absent: true}, nil
	case unasked && schemacopy.Denied(err):
		found := leftAll("the source does not tell them: the login needs DESCRIBE_CONFIGS on the cluster")
		found.absent = true
		return found, nil
	case err != nil:
		return Findings{}, err
	case strings.Contains(theirs.Followed, fromCluster(m.Image().ClusterID)):
		return Findings{}, nil // the source's is a copy of this one, and one of them must take writes
	case theirs != f.settled[0] && theirs.Versions() == 0:
		return Findings{}, nil // if it has lost its schemas, the copy stays
	}
	here := schemacopy.From{Registry: m.Registry, OnlyExport: true}
	ours, err := f.ours.Read(ctx, here)
	if err != nil || f.settled == [2]*schemacopy.State{theirs, ours} {
		return f.Findings(), err
	}
	if m.Opened().Spec.SchemaRegistry == "" { // nothing is taken from another cluster
		if _, err := m.DescribeOwn(ctx); err != nil {
			return Findings{}, err
		}
	}
	if ours.Followed == "" {
		if conflicts := schemacopy.Compare(theirs.Entries, ours.Entries, schemacopy.Merge).Conflicts(); len(conflicts) > 0 {
			f.settled = [2]*schemacopy.State{theirs, ours}
			return incomplete(m, conflicts, "none is, since this cluster's registry has other schemas with the same ids or versions. "+
				"Delete those permanently"), nil
		}
		if err := m.Note(ctx, map[string]string{ownNote: ""}); err != nil {
			return Findings{}, err
		}
		if err := f.keeper.lock(ctx, m); err != nil {
			return Findings{}, err
		}
		if ours, err = f.ours.Read(ctx, here); err != nil || ours.Followed == "" {
			return Findings{}, err
		}
	}
	found, err := f.write(ctx, m, theirs, ours)
	f.settled = [2]*schemacopy.State{theirs, ours}
	return found, err
}

// write brings a locked registry up to date.
func (f *Follower) write(ctx context.Context, m *site.Mirror, theirs, ours *schemacopy.State) (found Findings, _ error) {
	plan := schemacopy.Compare(theirs.Entries, ours.Entries, schemacopy.Merge)
	if holder := holderOf(ours.Followed); holder != m.Name {
		found = leftAll(fmt.Sprintf("the registry follows the source of mirror %s", holder))
		if other := m.Image().Mirrors.ByName(holder); other == nil || other.SourceID != m.Meta().SourceID {
			found.Err = fmt.Errorf("%w: %s. Promote that mirror first, or run chronik mirror update %s --no-schemas",
				ErrIncomplete, found.LeftOut[0].Reason, m.Name)
		}
		return found, nil
	}
	own := m.Meta().Notes[ownNote]
	if own == "" {
		own = no
		if plan.Own > 0 {
			own = yes
		}
		if err := m.Note(ctx, map[string]string{ownNote: own}); err != nil {
			return found, err
		}
	}
	if own == no {
		plan = schemacopy.Compare(theirs.Entries, ours.Entries, schemacopy.Replicate)
	}
	if err := plan.Write(ctx, schemacopy.Writing{Target: m.Registry}); err != nil {
		return found, err
	}
	versions := theirs.Versions()
	for _, p := range plan.Problems {
		if p.Version > 0 {
			versions--
		}
	}
	if len(plan.Problems) > 0 {
		found = incomplete(m, plan.Problems, "correct that at the source")
	}
	for _, note := range theirs.Notes {
		found.LeftOut = append(found.LeftOut, mirrorjob.LeftOut{Kind: "schema", Name: "some", Reason: note})
	}
	found.Status = &mirrorjob.SchemaStatus{Versions: versions}
	return found, nil
}

func incomplete(m *site.Mirror, problems []schemacopy.Problem, remedy string) (found Findings) {
	for _, p := range problems[:min(len(problems), leftOutMax)] {
		found.LeftOut = append(found.LeftOut, mirrorjob.LeftOut{Kind: "schema", Name: p.Key.String(), Reason: p.Reason})
	}
	found.Err = fmt.Errorf("%w (%d problems, such as %s): %s, or go on without with chronik mirror update %s --no-schemas",
		ErrIncomplete, len(problems), strings.TrimSuffix(problems[0].String(), "."), remedy, m.Name)
	return found
}
