package plan

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/formats"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

// schemaChange names the Change that registers a schema.
const schemaChange = "schema"

// subjects is the state of the declared subjects.
type subjects struct {
	ordered []*subject // each after those that it refers to, unless it is imported
	// byKey has each declared version by its number in the files, if it has one. The latest is there as version 0 too.
	byKey map[stored.Key]*subject
	// notImported says why the versions that have ids are registered like others.
	notImported string
}

// subject is the state of a declared version of a subject.
type subject struct {
	want    *manifest.Object // whose Schema is this version
	level   string           // the subject's own compatibility level, or ""
	version int32            // that has the declared schema in the registry, or 0
	// visited is set when it begins to be read, and ready when what it needs has been read.
	visited, ready bool
	// referenced is set for a version of a history that a latest one needs. previous is the last such version before this one.
	referenced bool
	previous   *subject
	// imports has the subject's versions that the registry lacks, if it takes them with their ids.
	imports []stored.Entry
}

func versionKey(subject string, version int32) stored.Key {
	return stored.Key{Kind: stored.KindSchema, Subject: subject, Version: version}
}

func (all subjects) latest(name string) *subject { return all.byKey[versionKey(name, 0)] }

func (all subjects) of(step *Step) *subject {
	return all.byKey[versionKey(step.Name, step.want.Schema.Version)]
}

// newSubjects indexes the declared versions.
func newSubjects(declared []*manifest.Object) subjects {
	all := subjects{byKey: map[stored.Key]*subject{}}
	for _, want := range declared {
		s := &subject{want: want}
		all.byKey[versionKey(want.Name, 0)], all.byKey[versionKey(want.Name, want.Schema.Version)] = s, s
		for _, version := range want.History {
			earlier := *want
			earlier.Schema, earlier.History = version, nil
			all.byKey[versionKey(want.Name, version.Version)] = &subject{want: &earlier}
		}
	}
	for _, want := range declared {
		all.markReferenced(want)
	}
	for _, want := range declared {
		next := all.latest(want.Name)
		for _, version := range slices.Backward(want.History) {
			if s := all.byKey[versionKey(want.Name, version.Version)]; s.referenced {
				next.previous, next = s, s
			}
		}
	}
	return all
}

func (all subjects) markReferenced(from *manifest.Object) {
	for _, r := range from.Schema.References {
		if s := all.byKey[stored.Target(from.Name, r)]; s != nil && !s.referenced {
			s.referenced = true
			all.markReferenced(s.want)
		}
	}
}

func subjectKey(name string) manifest.Key { return manifest.Key{Kind: manifest.Subject, Name: name} }

func configPath(subject string) string { return "/config/" + url.PathEscape(subject) }

// fetch returns a version of a subject, the latest for 0, or nil if there is none.
func (t *Target) fetch(ctx context.Context, subject string, version int32) (*rest.Schema, error) {
	path := rest.SubjectPath(subject) + "/versions/latest"
	if version != 0 {
		path = fmt.Sprint(rest.SubjectPath(subject), "/versions/", version)
	}
	s, err := rest.Get[rest.Schema](ctx, t.Registry, path)
	if isMissing(err) || err == nil && stored.FoundElsewhere(subject, s.Subject) {
		return nil, nil
	}
	return &s, err
}

// isMissing reports whether a registry has answered that something does not exist. A proxy's 404 does not count.
func isMissing(err error) bool {
	e, ok := errors.AsType[*rest.Error](err)
	return ok && e.Code >= rest.SubjectNotFound && e.Code <= rest.ConfigNotFound
}

// readSubject reads a subject's latest version, and returns its own compatibility level.
func (o observer) readSubject(ctx context.Context, name string) (level string, _ error) {
	latest, err := o.fetch(ctx, name, 0)
	if err != nil {
		return "", &objectError{subjectKey(name), err}
	}
	config, err := rest.Get[struct{ CompatibilityLevel string }](ctx, o.Registry, configPath(name))
	if err != nil && !isMissing(err) {
		return "", &objectError{subjectKey(name), err}
	}
	if latest != nil {
		object := o.object(subjectKey(name))
		object.Schema = *latest
		if config.CompatibilityLevel != "" {
			object.Settings[manifest.Compatibility] = config.CompatibilityLevel
		}
	}
	return config.CompatibilityLevel, nil
}

func (o observer) readDeclaredSubjects(ctx context.Context, declared manifest.Objects) error {
	all := declared.Of(manifest.Subject)
	o.subjects = newSubjects(all)
	if err := o.readImported(ctx, all); err != nil {
		return err
	}
	for _, want := range all {
		if err := o.readDeclared(ctx, o.subjects.latest(want.Name)); err != nil {
			return err
		}
	}
	return nil
}

// readDeclared reads a version after those that must be registered before it, and lets the registry look its schema up.
func (o observer) readDeclared(ctx context.Context, s *subject) (err error) {
	switch {
	case s == nil || s.ready:
		return nil
	case s.visited:
		return &objectError{s.want.Key, errors.New("its references lead back to it")}
	}
	s.visited = true
	want, before := s.want, []*subject{s.previous}
	for _, r := range want.Schema.References {
		to := stored.Target(want.Name, r)
		switch target := cmp.Or(o.subjects.byKey[to], o.subjects.latest(to.Subject)); {
		case target == nil || target.want.Name == want.Name && r.Version != 0:
		case target.want.Absent:
			return &objectError{want.Key, fmt.Errorf("it refers to %s, which is declared absent", to.Subject)}
		default:
			before = append(before, target)
		}
	}
	for _, other := range before {
		if err := o.readDeclared(ctx, other); err != nil {
			return err
		}
	}
	s.ready, o.subjects.ordered = true, append(o.subjects.ordered, s)
	if s.level, err = o.readSubject(ctx, want.Name); err != nil || want.Absent || o.objects[want.Key] == nil {
		return err
	}
	request, waits, err := o.resolve(ctx, want)
	if err == nil && !waits {
		s.version, err = o.lookUp(ctx, want.Name, request)
	}
	if err == nil && s.version != 0 && s.previous != nil && s.previous.version == 0 {
		err = fmt.Errorf("a schema refers to version %d of its history, which the registry lacks and would make the latest; "+
			"change that reference, or delete the later versions", s.previous.want.Schema.Version)
	}
	if err != nil {
		return &objectError{want.Key, err}
	}
	return nil
}

// subject adds the step that a declared version needs, if any.
func (c *comparison) subject(s *subject) {
	want, have := s.want, c.have(s.want)
	if want.Absent {
		if !have.Absent {
			c.add(deleteSubjects, want, number("version", have.Schema.Version, 0))
		}
		return
	}
	var changes []Change
	if level := want.Settings[manifest.Compatibility]; level != "" && level != s.level {
		changes = append(changes, Change{manifest.Compatibility, nil, &level})
		if s.level != "" {
			changes[0].From = &s.level
		}
	}
	for _, e := range s.imports {
		changes = append(changes, Change{schemaChange, nil, new(fmt.Sprintf("version %d with id %d", e.Version, e.Schema.ID))})
	}
	registers := s.version == 0 && len(s.imports) == 0
	if registers {
		changes = append(changes, Change{schemaChange, nil, new("a new " + string(want.Schema.Type) + " version")})
	} else if s.version != 0 && s.version != have.Schema.Version && s == c.observed.subjects.latest(want.Name) {
		c.Warnings = append(c.Warnings, fmt.Sprintf("%s: subject %s has this schema as version %d, and its latest is %d. Registering it again "+
			"would not change that; chronik schema delete removes versions.", want.At, want.Name, s.version, have.Schema.Version))
	}
	if step := c.add(registerSchemas, want, changes...); registers && want.Schema.ID != 0 {
		step.Warn(fmt.Sprintf("The files have it as version %d with id %d, but the registry chooses both, and gets of a history only what is "+
			"referred to. The cause: %s.", want.Schema.Version, want.Schema.ID, c.observed.subjects.notImported))
	}
}

// lookUp returns the version of a subject that has a schema, or 0.
func (t *Target) lookUp(ctx context.Context, subject string, s rest.Schema) (int32, error) {
	found, err := rest.Call[rest.Schema](ctx, t.Registry, "POST", rest.SubjectPath(subject), s)
	if isMissing(err) || stored.FoundElsewhere(subject, found.Subject) {
		return 0, nil
	}
	return found.Version, err
}

// pending returns the declared version that a reference names, if its schema is still to be registered.
func (o observer) pending(to stored.Key) *subject {
	s, latest := o.subjects.byKey[to], o.objects[subjectKey(to.Subject)]
	if s == nil && (latest == nil && to.Version == 1 || latest != nil && to.Version == latest.Schema.Version+1) {
		s = o.subjects.latest(to.Subject)
	}
	if s != nil && s.version == 0 {
		return s
	}
	return nil
}

// resolve returns a declared schema with the registry's version in each reference. waits is set if one of those does not exist yet.
func (o observer) resolve(ctx context.Context, want *manifest.Object) (s rest.Schema, waits bool, _ error) {
	s = want.Schema
	s.Version, s.ID, s.GUID, s.Deleted, s.References = 0, 0, "", false, slices.Clone(s.References)
	for i, r := range s.References {
		to := stored.Target(want.Name, r)
		switch declared := o.subjects.byKey[to]; {
		case o.pending(to) != nil:
			waits = true
		case declared != nil:
			s.References[i].Version = declared.version
		case r.Version == 0:
			latest, err := o.fetch(ctx, to.Subject, 0)
			if err != nil {
				return s, false, err
			} else if latest == nil {
				return s, false, fmt.Errorf("it refers to the subject %.300s, which is neither declared nor registered", to.Subject)
			}
			s.References[i].Version = latest.Version
		}
	}
	return s, waits, nil
}

// checkSchema lets the registry check a new version. It can do that only by the level that is in force, and with references
// that exist. Otherwise the schema is at least parsed here.
func (o observer) checkSchema(ctx context.Context, s *Step) error {
	state := o.subjects.of(s)
	if err := o.importVersions(ctx, state, true); err != nil || state.version != 0 {
		return err
	}
	if len(state.imports) > 0 && s.have.Absent { // a copy, which may have what only another registry can parse
		if err := o.parse(ctx, s.want); err != nil {
			s.Warn(fmt.Sprintf("It is stored as it is, although it cannot be parsed: %.500v", err))
		}
		return nil
	}
	request, waits, err := o.resolve(ctx, s.want)
	if err != nil {
		return err
	}
	const later = "Its compatibility can be checked only when %s. If it fails then, no step after it is made."
	if waits {
		if !s.have.Absent {
			s.Warn(fmt.Sprintf(later, "its references are registered"))
		}
		return o.parse(ctx, s.want)
	}
	answer, err := rest.Call[struct {
		Compatible bool     `json:"is_compatible"`
		Messages   []string `json:"messages"`
	}](ctx, o.Registry, "POST", "/compatibility"+rest.SubjectPath(s.Name)+"/versions?verbose=true", request)
	switch {
	case isMissing(err): // a registry that checks nothing for a new subject
		return o.parse(ctx, s.want)
	case err != nil || answer.Compatible:
		return err
	case s.Changes[0].Name != manifest.Compatibility || s.have.Absent:
		return fmt.Errorf("the schema is not compatible: %s", strings.Join(answer.Messages, " "))
	case *s.Changes[0].To != string(stored.None):
		s.Warn("It is not compatible by the present level. " + fmt.Sprintf(later, "the new level is set"))
	}
	return nil
}

// parse parses a declared schema with its references, declared or registered.
func (o observer) parse(ctx context.Context, want *manifest.Object) error {
	var failure error
	imports, err := stored.Imports(want.Name, want.Schema.Type, want.Schema.References, func(to stored.Key) *rest.Schema {
		if s := cmp.Or(o.subjects.byKey[to], o.pending(to)); s != nil {
			return &s.want.Schema
		}
		found, err := o.fetch(ctx, to.Subject, to.Version)
		failure = errors.Join(failure, err)
		return found
	})
	if failure != nil || err != nil {
		return errors.Join(failure, err)
	}
	_, err = formats.Parse(ctx, schema.Source{Format: want.Schema.Type, Text: want.Schema.Text, Imports: imports})
	return err
}

// register sets a subject's level, and then imports its versions or registers its schema.
func (o observer) register(ctx context.Context, s *Step) error {
	if c := s.Changes[0]; c.Name == manifest.Compatibility {
		if _, err := rest.Call[json.RawMessage](ctx, o.Registry, "PUT", configPath(s.Name), map[string]string{c.Name: *c.To}); err != nil {
			return err
		}
	}
	state := o.subjects.of(s)
	if err := o.importVersions(ctx, state, false); err != nil || state.version != 0 {
		return err
	}
	request, _, err := o.resolve(ctx, s.want)
	if err == nil {
		_, err = rest.Call[rest.Schema](ctx, o.Registry, "POST", rest.SubjectPath(s.Name)+"/versions", request)
	}
	if err == nil {
		state.version, err = o.lookUp(ctx, s.Name, request) // older registries answer a registration with the id alone
	}
	return err
}

// sortDeletions puts each subject before those that its latest version refers to. Otherwise the newer comes first, since an
// earlier version of it may refer to the older.
func sortDeletions(steps []*Step) {
	references := map[string][]rest.Reference{}
	for _, s := range steps {
		references[s.Name] = slices.DeleteFunc(slices.Clone(s.have.Schema.References), func(r rest.Reference) bool {
			return stored.Qualify(s.Name, r.Subject) == s.Name
		})
	}
	order := stored.NewOrder(func(k stored.Key) []rest.Reference { return references[k.Subject] })
	slices.SortStableFunc(steps, func(a, b *Step) int {
		return cmp.Or(order.Of(versionKey(b.Name, 0)).Rank-order.Of(versionKey(a.Name, 0)).Rank, cmp.Compare(b.have.Schema.ID, a.have.Schema.ID))
	})
}

// deleteSubject deletes a subject softly, so that records with its schemas stay readable.
func (o observer) deleteSubject(ctx context.Context, s *Step) error {
	if _, err := rest.Call[json.RawMessage](ctx, o.Registry, "DELETE", rest.SubjectPath(s.Name), nil); !isMissing(err) {
		return err
	}
	return nil
}
