package registry

import (
	"cmp"
	"context"
	"slices"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// snapshot is a copy of a subject, for work outside the shard's lock.
type snapshot struct {
	subject  string
	versions []*version // copies
	config   stored.Config
	mode     stored.Mode
	// unwritable is why users cannot write to the subject, or nil.
	unwritable error
	// next is the number of a new version. It is negative if none is left.
	next int32
	// targets are the versions that the request's references name.
	targets []*version // copies

	life     string
	revision uint64
}

func (r *Registry) snapshot(ctx context.Context, subject string, references ...rest.Reference) (*snapshot, error) {
	subject = stored.Canonical(subject)
	return read(ctx, r, func(s *state) (*snapshot, error) {
		snap := &snapshot{
			subject: subject, config: s.config(subject), mode: s.mode(subject), unwritable: s.checkWritable(subject),
			next: s.nextVersion(subject), life: s.life,
		}
		if sub := s.subjects[subject]; sub != nil {
			copies := make([]version, len(sub.versions))
			snap.versions, snap.revision = make([]*version, len(copies)), sub.revision
			for i, v := range sub.versions {
				copies[i], snap.versions[i] = *v, &copies[i]
			}
		}
		for _, reference := range references {
			target := stored.Target(subject, reference)
			v, err := s.find(target.Subject, target.Version, target.Version != Latest)
			if err != nil {
				return nil, stored.NoTarget(reference.Name, target)
			}
			snap.targets = append(snap.targets, new(*v))
		}
		return snap, nil
	})
}

// nextVersion counts past soft-deleted versions, and past missing ones that an imported schema refers to. Kept
// versions count only if they are in the way.
func (s *state) nextVersion(subject string) int32 {
	next := int32(1)
	for _, v := range slices.Backward(s.versionsOf(subject)) {
		if !stored.IsKept(v.number, v.deleted) {
			next = v.number + 1
			break
		}
	}
	for next > 0 && (s.referrers[versionKey(subject, next)] != nil || s.version(versionKey(subject, next)) != nil) {
		next++
	}
	return next
}

// request is a schema that a user has sent for a subject.
type request struct {
	*Registry
	*snapshot
	// definition is as it was sent, but with the numbers of its references, and one spelling of its metadata and rules.
	definition
	given  stored.Contract
	form   schema.Form
	parsed *parsed // nil until it is needed
	// clientNormalizes says that a producer has asked for the form Normalized, and not only the config or an import.
	clientNormalizes bool
}

func (r *Registry) newRequest(ctx context.Context, subject string, s *rest.Schema, normalize bool) (*request, error) {
	if err := checkSchema(s); err != nil {
		return nil, err
	}
	given, err := parseContract(s.Metadata, s.RuleSet)
	if err != nil {
		return nil, err
	}
	snap, err := r.snapshot(ctx, subject, s.References...)
	if err != nil {
		return nil, err
	}
	q := &request{Registry: r, snapshot: snap, definition: definitionOf(s), given: given, clientNormalizes: normalize && s.ID <= 0}
	q.metadata, q.ruleSet = given.JSON()
	q.references = slices.Clone(q.references)
	for i, target := range snap.targets {
		q.references[i].Version = target.number
	}
	if normalize || snap.config.Normalize != nil && *snap.config.Normalize {
		q.form = schema.Normalized
		slices.SortStableFunc(q.references, func(a, b rest.Reference) int { return cmp.Compare(a.Name, b.Name) })
	}
	if q.text == "" { // new metadata or rules for the latest text
		last := latest(snap.versions, false)
		if last == nil || given == (stored.Contract{}) {
			return nil, rest.Errorf(rest.InvalidSchema, `Invalid schema: the field "schema" is empty.`)
		}
		q.format, q.text, q.references = last.format, last.text, last.references
	}
	return q, nil
}

// parseOwn parses the request's schema.
func (q *request) parseOwn(ctx context.Context) (err error) {
	if q.parsed == nil {
		q.parsed, err = q.parse(ctx, q.subject, &q.definition)
	}
	return err
}

// merged returns the metadata and the rules that a new version would get: the request's, or else the latest version's,
// over the config's defaults and under its overrides.
func (q *request) merged() stored.Contract {
	c := q.given
	if last := latest(q.versions, false); last != nil {
		before := last.contract()
		c = stored.Contract{Metadata: cmp.Or(c.Metadata, before.Metadata), RuleSet: cmp.Or(c.RuleSet, before.RuleSet)}
	}
	return contractOf(q.config.DefaultMetadata, q.config.DefaultRuleSet).Merge(c).
		Merge(contractOf(q.config.OverrideMetadata, q.config.OverrideRuleSet))
}

// with returns the request's definition with other metadata and rules.
func (q *request) with(c stored.Contract) *definition {
	d := q.definition
	d.metadata, d.ruleSet = c.JSON()
	return &d
}

// findByContract returns the first of some versions that has the metadata and the rules of one of the definitions, or nil. An
// earlier definition is preferred. The definitions have the spelling of Contract.JSON.
func (q *request) findByContract(versions []*version, includeDeleted bool, definitions ...*definition) *version {
	hashOf := func(metadata, ruleSet []byte) uint64 { return q.hashOf(string(metadata) + "\n" + string(ruleSet)) }
	for _, d := range definitions {
		hash := hashOf(d.metadata, d.ruleSet)
		for _, v := range versions {
			if v.contractHash.Load() == 0 {
				v.contractHash.Store(hashOf(v.contract().JSON()))
			}
			if (includeDeleted || !v.deleted) && v.contractHash.Load() == hash && v.sameContract(d) {
				return v
			}
		}
	}
	return nil
}

// Lookup returns the subject's version that equals s. A serializer knows no metadata and no rules, so a request
// without them finds a version that has some, if it finds no other.
func (r *Registry) Lookup(ctx context.Context, subject string, s rest.Schema, normalize, deleted bool) (rest.Schema, error) {
	ctx, cancel := bounded(ctx)
	defer cancel()
	q, err := r.newRequest(ctx, subject, &s, normalize)
	if err != nil {
		return rest.Schema{}, err
	}
	if latest(q.versions, deleted) == nil {
		return rest.Schema{}, errNoSubject(q.subject)
	}
	matches, _, err := q.matches(ctx, sameMeaningWithOtherIndexes)
	if err != nil {
		return rest.Schema{}, err
	}
	matches = slices.DeleteFunc(matches, func(v *version) bool { return v.deleted && !deleted })
	if v := q.findByContract(matches, deleted, &q.definition, q.with(q.merged())); v != nil {
		return v.schema(), nil
	}
	if len(matches) > 0 && q.given == (stored.Contract{}) {
		return matches[0].schema(), nil
	}
	return rest.Schema{}, errNoSchema()
}
