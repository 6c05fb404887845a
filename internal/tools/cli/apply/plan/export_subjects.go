package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/formats"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

const byImport = `Copy with "chronik schema import".`

// exportSubjects adds the selected subjects with all their versions, and names what else the registry has.
func (e *exporter) exportSubjects(ctx context.Context) error {
	registry, err := schemacopy.Read(ctx, schemacopy.From{Registry: e.Registry, Partial: true})
	if errors.Is(err, schemaclient.ErrUnsupported) {
		e.unsupported[manifest.Subject] = err
		return nil
	} else if err != nil {
		return err
	}
	for _, note := range registry.Notes {
		e.omit("a part of the registry", asAdministrator, note)
	}
	versions, highest := map[string][]rest.Schema{}, map[string]int32{}
	for _, entry := range registry.Entries {
		if entry.Schema != nil {
			within, _ := stored.Split(entry.Subject)
			versions[entry.Subject], highest[within] = append(versions[entry.Subject], asInFile(*entry.Schema)), max(highest[within], entry.Schema.ID)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		if strings.HasPrefix(name, e.Prefix) {
			e.addSubject(name, versions[name])
		}
	}
	for _, entry := range registry.Entries {
		switch within, name := stored.Split(entry.Subject); {
		case entry.Schema != nil, name != "" && !strings.HasPrefix(entry.Subject, e.Prefix):
		case entry.Kind != stored.KindHighestID:
			e.addRegistrySetting(entry)
		case entry.HighestID > highest[within] && len(registry.Notes) == 0:
			e.omit("that ids without a schema have been given, which a copy would give again", byImport,
				fmt.Sprintf("up to %d in the context %q", entry.HighestID, within))
		}
	}
	subjects := e.objects.Of(manifest.Subject)
	e.linkSubjects(subjects)
	if registrationSuffices(ctx, subjects) {
		for _, o := range subjects {
			o.Schema.Version, o.Schema.ID = 0, 0
		}
	}
	return nil
}

// asInFile returns a version as package manifest reads it: without what follows from the rest, and with one spelling of its contract.
func asInFile(s rest.Schema) rest.Schema {
	if guid, err := stored.GUIDOf(&s); err == nil && guid.String() == s.GUID {
		s.GUID = ""
	}
	if contract, err := stored.ParseContract(s.Metadata, s.RuleSet); err == nil {
		s.Metadata, s.RuleSet = contract.JSON()
	}
	s.Subject, s.Type, s.References = "", s.Format(), append([]rest.Reference(nil), s.References...)
	return s
}

func (e *exporter) addSubject(name string, versions []rest.Schema) {
	slices.SortFunc(versions, func(a, b rest.Schema) int { return cmp.Compare(a.Version, b.Version) })
	for i, s := range slices.Backward(versions) {
		if !s.Deleted {
			o := e.object(subjectKey(name))
			o.Schema, o.History = s, slices.Delete(versions, i, i+1)
			return
		}
	}
	e.omit("deleted subjects, whose ids can still be read", byImport, strconv.Quote(name))
}

// addRegistrySetting adds a subject's compatibility level. It names all other entries, also of kinds that it does not know.
func (e *exporter) addRegistrySetting(entry stored.Entry) {
	if entry.Config != nil {
		others := *entry.Config
		if o := e.objects[subjectKey(entry.Subject)]; o != nil && others.Level != "" {
			o.Settings[manifest.Compatibility], others.Level = string(others.Level), ""
		} else if entry.Subject == "" && others.Level == stored.Backward {
			others.Level = ""
		}
		if reflect.ValueOf(others).IsZero() {
			return
		}
	}
	if entry.Key != (stored.Key{Kind: stored.KindMode}) {
		e.omit("the registry's modes, aliases and configs, such as its default compatibility", byImport, entry.String())
	} else if entry.Mode != stored.ReadWrite {
		e.omit("the mode of the registry", `Set it with "chronik schema mode --set".`, string(entry.Mode))
	}
}

// linkSubjects takes the number from a latest version's references to others, so that they follow later edits of the file. It names
// the references to versions that the file lacks.
func (e *exporter) linkSubjects(subjects []*manifest.Object) {
	declared := newSubjects(subjects)
	for _, o := range subjects {
		for _, s := range versionsOf(o) {
			for i, r := range s.References {
				switch to := stored.Target(o.Name, r); {
				case declared.byKey[to] == nil && !s.Deleted:
					e.omit("versions that the file's schemas refer to", "Export and apply their subjects first.",
						fmt.Sprintf("%v for %q", to, o.Name))
				case s.Version == o.Schema.Version && declared.byKey[to] == declared.latest(to.Subject):
					s.References[i].Version = 0
				}
			}
		}
	}
}

// registrationSuffices reports whether subjects get their versions, ids and texts just by being registered in an empty registry, in
// the order of readDeclared. The file then needs no numbers.
func registrationSuffices(ctx context.Context, subjects []*manifest.Object) bool {
	declared, given := newSubjects(subjects), map[string]int32{}
	var keeps func(s *subject) bool
	keeps = func(s *subject) bool {
		if s == nil || s.visited {
			return s != nil && s.ready
		}
		s.visited = true
		o := s.want
		if slices.ContainsFunc(o.Schema.References, func(r rest.Reference) bool { return !keeps(declared.byKey[stored.Target(o.Name, r)]) }) {
			return false
		}
		within, _ := stored.Split(o.Name)
		given[within]++
		s.ready = o.Schema.ID == given[within] && o.Schema.Version == 1 &&
			len(o.History)+len(o.Schema.GUID)+len(o.Schema.Metadata)+len(o.Schema.RuleSet) == 0 && declared.keepsText(ctx, o)
		return s.ready
	}
	return !slices.ContainsFunc(subjects, func(o *manifest.Object) bool { return !keeps(declared.latest(o.Name)) })
}

// keepsText reports whether a registry would take a schema whose references are all declared, and store its very text. It may
// have been imported from another.
func (all subjects) keepsText(ctx context.Context, o *manifest.Object) bool {
	imports, err := stored.Imports(o.Name, o.Schema.Type, o.Schema.References, func(to stored.Key) *rest.Schema { return &all.byKey[to].want.Schema })
	if err != nil {
		return false
	}
	parsed, err := formats.Parse(ctx, schema.Source{Format: o.Schema.Type, Text: o.Schema.Text, Imports: imports})
	if checker, is := parsed.(schema.DefaultsChecker); is && err == nil {
		err = checker.CheckDefaults()
	}
	return err == nil && parsed.Print(schema.Stored) == o.Schema.Text
}
