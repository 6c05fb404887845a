package plan

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/schemaclient"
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
	ordered []*subject // each after those that it refers to
	byName  map[string]*subject
}

// subject is the state of a declared subject.
type subject struct {
	want    *manifest.Object
	level   string // its own compatibility level, or ""
	version int32  // that has the declared schema, or 0
	ready   bool   // false while the subjects that it refers to are read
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

// readAllSubjects reads the latest version of each subject. References to a latest version lose its number, so that they
// also hold in a registry without the earlier ones.
func (o observer) readAllSubjects(ctx context.Context) error {
	names, err := rest.Get[[]string](ctx, o.Registry, "/subjects?subjectPrefix="+url.QueryEscape(":*:"))
	if errors.Is(err, schemaclient.ErrUnsupported) {
		o.unsupported[manifest.Subject] = err
		return nil
	}
	for i := 0; i < len(names) && err == nil; i++ {
		_, err = o.readSubject(ctx, names[i])
	}
	for _, object := range o.objects.Of(manifest.Subject) {
		for i, r := range object.Schema.References {
			if target := o.objects[subjectKey(stored.Qualify(object.Name, r.Subject))]; target != nil && target.Schema.Version == r.Version {
				object.Schema.References[i].Version = 0
			}
		}
	}
	return err
}

func (o observer) readDeclaredSubjects(ctx context.Context, declared manifest.Objects) error {
	o.subjects.byName = map[string]*subject{}
	for _, want := range declared.Of(manifest.Subject) {
		if err := o.readDeclared(ctx, want, declared); err != nil {
			return err
		}
	}
	return nil
}

// readDeclared reads a subject after those that it refers to, and lets the registry look its schema up.
func (o observer) readDeclared(ctx context.Context, want *manifest.Object, declared manifest.Objects) (err error) {
	if s := o.subjects.byName[want.Name]; s != nil && !s.ready {
		return &objectError{want.Key, errors.New("its references lead back to it")}
	} else if s != nil {
		return nil
	}
	s := &subject{want: want}
	o.subjects.byName[want.Name] = s
	for _, r := range want.Schema.References {
		switch target := declared[subjectKey(stored.Qualify(want.Name, r.Subject))]; {
		case target == nil || target == want && r.Version != 0:
		case target.Absent:
			return &objectError{want.Key, fmt.Errorf("it refers to %s, which is declared absent", target.Name)}
		default:
			if err := o.readDeclared(ctx, target, declared); err != nil {
				return err
			}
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
	if err != nil {
		return &objectError{want.Key, err}
	}
	return nil
}

// lookUp returns the version of a subject that has a schema, or 0.
func (t *Target) lookUp(ctx context.Context, subject string, s rest.Schema) (int32, error) {
	found, err := rest.Call[rest.Schema](ctx, t.Registry, "POST", rest.SubjectPath(subject), s)
	if isMissing(err) || stored.FoundElsewhere(subject, found.Subject) {
		return 0, nil
	}
	return found.Version, err
}

// pending returns the declared subject that a reference names, if its schema is still to be registered.
func (o observer) pending(to stored.Key) *subject {
	s, latest := o.subjects.byName[to.Subject], o.objects[subjectKey(to.Subject)]
	if s != nil && s.version == 0 && (to.Version == 0 || latest == nil && to.Version == 1 || latest != nil && to.Version == latest.Schema.Version+1) {
		return s
	}
	return nil
}

// resolve returns a declared schema with a version in each reference. waits is set if one of those does not exist yet.
func (o observer) resolve(ctx context.Context, want *manifest.Object) (s rest.Schema, waits bool, _ error) {
	s = want.Schema
	s.References = slices.Clone(s.References)
	for i, r := range s.References {
		to := stored.Target(want.Name, r)
		switch declared := o.subjects.byName[to.Subject]; {
		case o.pending(to) != nil:
			waits = true
		case r.Version != 0:
		case declared != nil:
			s.References[i].Version = declared.version
		default:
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
	if o.subjects.byName[s.Name].version != 0 {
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
		if s := o.subjects.byName[to.Subject]; s != nil && to.Version == 0 || o.pending(to) != nil {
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

// register sets a subject's level, and then registers its schema.
func (o observer) register(ctx context.Context, s *Step) error {
	if c := s.Changes[0]; c.Name == manifest.Compatibility {
		if _, err := rest.Call[json.RawMessage](ctx, o.Registry, "PUT", configPath(s.Name), map[string]string{c.Name: *c.To}); err != nil {
			return err
		}
	}
	state := o.subjects.byName[s.Name]
	if state.version != 0 {
		return nil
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

// deleteSubject deletes a subject softly, so that records with its schemas stay readable.
func (o observer) deleteSubject(ctx context.Context, s *Step) error {
	if _, err := rest.Call[json.RawMessage](ctx, o.Registry, "DELETE", rest.SubjectPath(s.Name), nil); !isMissing(err) {
		return err
	}
	return nil
}
