package plan

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

// readImported reads the subjects that have ids in the files, if the registry can take all their versions as they are. Otherwise
// it says why not, and leaves them to be registered like the others: such a file also serves a cluster that has given those ids.
func (o observer) readImported(ctx context.Context, declared []*manifest.Object) error {
	numbered := slices.DeleteFunc(slices.Clone(declared), func(want *manifest.Object) bool { return want.Schema.ID == 0 })
	if len(numbered) == 0 {
		return nil
	}
	if o.ExternalRegistry {
		o.subjects.notImported = "the registry is not the cluster's own"
		return nil
	}
	present, err := schemacopy.Read(ctx, schemacopy.From{Registry: o.Registry, Partial: true})
	if err != nil {
		return &objectError{numbered[0].Key, err}
	}
	missing, obstacle := o.subjects.missingVersions(numbered, present.Entries)
	if obstacle == nil && len(missing) > 0 {
		cluster, err := (&kmsg.DescribeClusterRequest{EndpointType: 1, IncludeClusterAuthorizedOperations: true}).RequestWith(ctx, o.Cluster)
		if err != nil {
			return fmt.Errorf("ask for this user's permissions: %w", err)
		} else if !allows(cluster.ClusterAuthorizedOperations, kmsg.ACLOperationAlter) {
			obstacle = errors.New("choosing ids needs the permission ALTER on the cluster")
		} else if len(present.Notes) > 0 {
			obstacle = errors.New(present.Notes[0])
		}
	}
	if obstacle != nil {
		o.subjects.notImported = obstacle.Error()
		return nil //nolint:nilerr // the steps' warnings have it
	}
	for _, want := range numbered {
		s := o.subjects.latest(want.Name)
		if s.level, err = o.readSubject(ctx, want.Name); err != nil {
			return err
		}
		s.imports, o.subjects.ordered = missing[want.Name], append(o.subjects.ordered, s)
		for _, version := range versionsOf(want) {
			state := o.subjects.byKey[versionKey(want.Name, version.Version)]
			state.ready, state.version = true, version.Version
		}
		for _, e := range s.imports {
			o.subjects.byKey[e.Key].version = 0
		}
	}
	return nil
}

// versionsOf returns a subject's history and its latest version.
func versionsOf(o *manifest.Object) []rest.Schema { return append(slices.Clone(o.History), o.Schema) }

// missingVersions returns, by subject, the declared versions that a registry lacks; or why importing them would not do.
func (all subjects) missingVersions(numbered []*manifest.Object, present []stored.Entry) (map[string][]stored.Entry, error) {
	has, latest := make(map[stored.Key]stored.Entry, len(present)), map[string]int32{}
	for _, e := range present {
		has[e.Key] = e
		if e.Schema != nil && !e.Schema.Deleted {
			latest[e.Subject] = max(latest[e.Subject], e.Version)
		}
	}
	var declared []stored.Entry
	for _, want := range numbered {
		if want.Name != stored.Canonical(want.Name) {
			return nil, fmt.Errorf("the registry spells %s as %.300s", want.Key, stored.Canonical(want.Name))
		}
		if e := has[versionKey(want.Name, want.Schema.Version)]; e.Schema != nil && e.Schema.Deleted {
			return nil, fmt.Errorf("%v is deleted", e.Key)
		} else if e.Schema == nil && latest[want.Name] > want.Schema.Version {
			return nil, fmt.Errorf("%s has later versions", want.Key)
		}
		for _, s := range versionsOf(want) {
			s.Subject, s.References = want.Name, slices.Clone(s.References)
			for i, r := range s.References {
				to := stored.Target(want.Name, r)
				if target := all.byKey[to]; target != nil && target.want.Schema.ID != 0 {
					s.References[i].Version = target.want.Schema.Version
				} else if r.Version == 0 || has[to].Schema == nil && !s.Deleted {
					return nil, fmt.Errorf("%s refers to a version of %.300s that has no id in the files", want.Key, to.Subject)
				}
			}
			declared = append(declared, stored.SchemaEntry(s))
		}
	}
	difference := schemacopy.Compare(declared, present, schemacopy.Import)
	if len(difference.Problems) > 0 {
		return nil, errors.New(difference.Problems[0].String())
	}
	missing := map[string][]stored.Entry{}
	for _, e := range difference.Changes {
		within, _ := stored.Split(e.Subject)
		for _, scope := range []string{e.Subject, stored.Join(within, ""), ""} { // an import would not heed the mode
			if m := has[stored.Key{Kind: stored.KindMode, Subject: scope}]; m.Mode == stored.ReadOnly || m.Mode == stored.ReadOnlyOverride {
				return nil, fmt.Errorf("%v is %s", m.Key, m.Mode)
			}
		}
		missing[e.Subject] = append(missing[e.Subject], e)
	}
	return missing, nil
}

// importVersions stores the versions of a subject that are to be imported, if any, or only asks whether the registry would.
func (o observer) importVersions(ctx context.Context, s *subject, dryRun bool) error {
	copying := schemacopy.Plan{Changes: slices.Clone(s.imports)}
	if err := copying.Write(ctx, schemacopy.Writing{Target: o.Registry, DryRun: dryRun}); err != nil {
		return err
	} else if len(copying.Problems) > 0 {
		return errors.New(copying.Problems[0].Reason)
	}
	for _, e := range s.imports {
		if !dryRun {
			o.subjects.byKey[e.Key].version = e.Version
		}
	}
	return nil
}
