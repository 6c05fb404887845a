package registry

import (
	"cmp"
	"context"
	"hash/maphash"
	"slices"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// likeness says how close a version is to a request's schema. Less is closer.
type likeness int

const (
	sameText likeness = iota
	// samePrint differs at most in what the request's schema.Form ignores, such as blanks.
	samePrint
	sameMeaning
	// sameMeaningByOtherReferences refers to other spellings of the same schemas, or to what the request spells out.
	sameMeaningByOtherReferences
	// sameMeaningWithOtherIndexes gives a Protobuf message other indexes than the producer will write.
	sameMeaningWithOtherIndexes
	different
)

// matches returns the versions that mean the same as the request's schema: the live ones first, then the closest, then the
// newest. An import can bring several spellings of one schema, and each producer must keep the id of its own. spelledAlike
// has those of them that are at least samePrint. Versions that are less close than farthest are left out.
func (q *request) matches(ctx context.Context, farthest likeness) (matches, spelledAlike []*version, _ error) {
	invalid := q.parseOwn(ctx)
	if invalid != nil && !isInvalid(invalid) {
		return nil, nil, invalid
	}
	m := matcher{request: q, compared: map[[2]stored.Key]bool{}}
	rank := map[*version]likeness{}
	for _, v := range slices.Backward(q.versions) {
		like, err := m.likeness(ctx, v)
		if err == nil && like != different {
			like, err = m.byIndexes(ctx, v, like)
		}
		if err != nil {
			return nil, nil, err
		} else if like > farthest {
			continue
		}
		if v.deleted {
			like += different
		}
		matches, rank[v] = append(matches, v), like
	}
	if len(matches) == 0 {
		return nil, nil, invalid
	}
	slices.SortStableFunc(matches, func(a, b *version) int { return cmp.Compare(rank[a], rank[b]) })
	return matches, slices.DeleteFunc(slices.Clone(matches), func(v *version) bool { return rank[v]%different > samePrint }), nil
}

// matcher compares versions with a request's schema.
type matcher struct {
	*request
	// hashes caches hashOf for the request's prints.
	hashes [forms]uint64
	// compared has the results of sameTarget.
	compared map[[2]stored.Key]bool
}

func (m *matcher) likeness(ctx context.Context, v *version) (likeness, error) {
	if v.format != m.format {
		return different, nil
	}
	identical := slices.Equal(m.references, v.references) || slices.Equal(qualified(m.subject, m.references), qualified(m.subject, v.references))
	switch {
	case identical && v.text == m.text: // also what only another registry could parse
		return sameText, nil
	case m.parsed == nil:
		return different, nil
	case identical:
		if same, err := m.printsAlike(ctx, v, m.form); same || err != nil {
			return samePrint, err
		}
	}
	switch same, err := m.printsAlike(ctx, v, schema.Canonical); {
	case !same:
		return different, err
	case identical:
		return sameMeaning, nil
	case len(m.references) == 0: // as from Java's Avro serializer, which spells all types out
		return sameMeaningByOtherReferences, nil
	}
	if same, err := m.sameTargets(ctx, m.subject, m.references, v.references); !same {
		return different, err
	}
	return sameMeaningByOtherReferences, nil
}

// byIndexes returns the likeness of a version that matches, or sameMeaningWithOtherIndexes if that is what it is. The text
// that registering would store is never that, or each registration would add a version.
func (m *matcher) byIndexes(ctx context.Context, v *version, like likeness) (likeness, error) {
	if m.parsed == nil || !m.clientNormalizes && (like <= samePrint || m.form == schema.Normalized) {
		return like, nil
	}
	sent, hasIndexes := m.parsed.schema.(schema.Matcher)
	if !hasIndexes || v.text == m.parsed.text(m.form) {
		return like, nil
	}
	kept, err := m.parse(ctx, v.subject, &v.definition)
	if err == nil && !sent.CountsAs(kept.schema, m.clientNormalizes) {
		like = sameMeaningWithOtherIndexes
	}
	return like, err
}

// printsAlike reports whether a version and the request's schema have the same text in a form. It parses a version only
// once, unless they have.
func (m *matcher) printsAlike(ctx context.Context, v *version, form schema.Form) (bool, error) {
	if m.hashes[form] == 0 {
		m.hashes[form] = m.hashOf(m.parsed.text(form))
	}
	if known := v.prints[form].Load(); known != 0 && known != m.hashes[form] {
		return false, nil
	}
	p, err := m.parse(ctx, v.subject, &v.definition)
	switch {
	case err == nil:
		v.prints[form].Store(m.hashOf(p.text(form)))
		return m.alike(m.parsed, p, form), nil
	case !isInvalid(err):
		return false, err
	case len(v.references) == 0: // or else an import may yet bring what it lacks
		v.prints[form].Store(m.hashOf(""))
	}
	return false, nil
}

// alike compares a schema that was sent with one that is stored, by a form.
func (m *matcher) alike(sent, kept *parsed, form schema.Form) bool {
	finer, is := sent.schema.(schema.Matcher)
	return sent.text(form) == kept.text(form) && (!is || form != schema.Canonical || finer.Matches(kept.schema, m.form == schema.Normalized))
}

// hashOf returns a value for content.prints or content.contractHash.
func (q *request) hashOf(printed string) uint64 { return maphash.String(q.parser.seed, printed) | 1 }

// qualified returns a subject's references in one order, and with one spelling of their subjects.
func qualified(subject string, references []rest.Reference) []rest.Reference {
	references = slices.Clone(references)
	for i := range references {
		references[i].Subject = stored.Qualify(subject, references[i].Subject)
	}
	slices.SortStableFunc(references, func(a, b rest.Reference) int { return cmp.Compare(a.Name, b.Name) })
	return references
}

// sameTargets reports whether two lists of a subject's references differ at most in versions that mean the same. A serializer
// looks up what its schema imports first, and may be given another spelling than its old registry has given.
func (m *matcher) sameTargets(ctx context.Context, subject string, a, b []rest.Reference) (bool, error) {
	a, b = qualified(subject, a), qualified(subject, b)
	if !slices.EqualFunc(a, b, func(x, y rest.Reference) bool { return x.Name == y.Name && x.Subject == y.Subject }) {
		return false, nil
	}
	for i := range a {
		pair := [2]stored.Key{versionKey(a[i].Subject, a[i].Version), versionKey(b[i].Subject, b[i].Version)}
		same, known := m.compared[pair]
		if !known {
			var err error
			m.compared[pair] = false // which ends a cycle
			if same, err = m.sameTarget(ctx, pair); err != nil && !isInvalid(err) {
				return false, err
			}
			m.compared[pair] = same
		}
		if !same {
			return false, nil
		}
	}
	return true, nil
}

// sameTarget reports whether two versions of one subject mean the same, and have the same metadata and rules.
func (m *matcher) sameTarget(ctx context.Context, pair [2]stored.Key) (bool, error) {
	if pair[0] == pair[1] {
		return true, nil
	}
	both, err := read(ctx, m.Registry, func(s *state) (both []*definition, _ error) {
		for _, key := range pair {
			if v := s.version(key); v != nil {
				both = append(both, &v.definition)
			}
		}
		return both, nil
	})
	if len(both) < len(pair) || both[0].format != both[1].format || !both[0].sameContract(both[1]) {
		return false, err
	}
	var schemas [2]*parsed
	for i, d := range both {
		if schemas[i], err = m.parse(ctx, pair[i].Subject, d); err != nil {
			return false, err
		}
	}
	if !m.alike(schemas[0], schemas[1], schema.Canonical) {
		return false, nil
	}
	return m.sameTargets(ctx, pair[0].Subject, both[0].references, both[1].references)
}
