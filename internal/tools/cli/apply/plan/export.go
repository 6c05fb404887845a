package plan

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

// Selection says what to export.
type Selection struct {
	Kinds []manifest.Kind // all if it is empty
	// Prefix selects topics, consumer groups, policies and subjects by their names.
	Prefix string
}

// Has reports whether a kind is selected.
func (s Selection) Has(kind manifest.Kind) bool {
	return len(s.Kinds) == 0 || slices.Contains(s.Kinds, kind)
}

// Exported is the selected part of a cluster. Applying Objects to an empty cluster reproduces it, except for Omissions.
type Exported struct {
	Objects   manifest.Objects
	Omissions []*Omission
	// Unsupported says for a kind why the cluster cannot have objects of it.
	Unsupported map[manifest.Kind]error
}

// Omission is a kind of thing that a cluster has, or may have, and that its file lacks.
type Omission struct {
	What  string
	Names []string
	// Remedy is a sentence with the command that copies it.
	Remedy string
	// Evident is set if apply itself asks for what is missing, so that the file needs no comment.
	Evident bool
}

// Line describes the omission in one line, with at most some of its names.
func (o *Omission) Line(namesMax int) string {
	line, shown := "Left out: "+o.What, min(len(o.Names), namesMax)
	if shown > 0 {
		line += ": " + strings.Join(o.Names[:shown], ", ")
	}
	if shown < len(o.Names) {
		line += fmt.Sprintf(" and %d more", len(o.Names)-shown)
	}
	return printable.Text(line + ". " + o.Remedy)
}

// exporter is one run of Export.
type exporter struct {
	observer
	Selection
	omissions []*Omission
}

// omit notes that something is left out, and returns the omission, which is one for all names.
func (e *exporter) omit(what, remedy string, names ...string) *Omission {
	i := slices.IndexFunc(e.omissions, func(o *Omission) bool { return o.What == what && o.Remedy == remedy })
	if i < 0 {
		i, e.omissions = len(e.omissions), append(e.omissions, &Omission{What: what, Remedy: remedy})
	}
	e.omissions[i].Names = append(e.omissions[i].Names, names...)
	return e.omissions[i]
}

// Export returns the selected objects that the client may see, and names the rest. Users come with their ACLs and quotas, and
// groups with their ACLs, since a file that names them owns those.
func (t *Target) Export(ctx context.Context, selection Selection) (*Exported, error) {
	e := &exporter{observer: t.observer(t.Cluster), Selection: selection}
	if err := e.readSelected(ctx); err != nil {
		return nil, err
	}
	maps.DeleteFunc(e.objects, func(key manifest.Key, o *manifest.Object) bool {
		switch key.Kind {
		case manifest.Topic, manifest.ConsumerGroup, manifest.Policy:
			return !strings.HasPrefix(key.Name, e.Prefix)
		default:
			return !e.Has(key.Kind) && e.objects[o.Owner()] == nil
		}
	})
	for _, topic := range e.objects.Of(manifest.Topic) {
		if e.topics[topic.Name].IsInternal || topicpolicy.Exempt(topic.Name) {
			e.omitInternal(topic)
		}
	}
	if e.Has(manifest.Subject) {
		if err := e.exportSubjects(ctx); err != nil {
			return nil, fmt.Errorf("read the cluster's schemas: %w", err)
		}
	}
	e.omitUnwritable()
	for _, s := range e.surveys() {
		if !s.selected {
			continue
		}
		bounded, cancel := context.WithTimeout(ctx, t.Timeout)
		if err := s.run(bounded); err != nil {
			e.omit("what could not be read, if there is any", "Export as an administrator, while all nodes run.", fmt.Sprintf("%s (%v)", s.of, err))
		}
		cancel()
	}
	return &Exported{e.objects, e.omissions, e.unsupported}, ctx.Err()
}

// omitUnwritable leaves out the objects that would not be read from a file as they are, such as a name that is not UTF-8. A user or a
// group goes with its ACLs or quotas, since it would declare that there are none.
func (e *exporter) omitUnwritable() {
	for _, o := range e.objects.Of() {
		if readsBack(o) {
			continue
		}
		for _, key := range []manifest.Key{o.Key, o.Owner()} {
			if e.objects[key] != nil {
				delete(e.objects, key)
				e.omit("what a file cannot express", `"chronik backup --users --acls --quotas" and "chronik restore" copy it.`,
					fmt.Sprintf("%s %q", key.Kind, key.Name))
			}
		}
	}
}

func readsBack(o *manifest.Object) bool {
	var file bytes.Buffer
	if manifest.Write(&file, manifest.Objects{o.Key: o}) != nil {
		return false
	}
	all, err := manifest.Read([]string{"-"}, manifest.Options{In: &file, Notef: func(string, ...any) {}})
	read := all[o.Key]
	return err == nil && read != nil && read.Partitions == o.Partitions && read.Replicas == o.Replicas &&
		len(differences(o.Kind, o.Settings, read.Settings)) == 0 && slices.Equal(read.Bindings, o.Bindings) && slices.Equal(read.Entity, o.Entity) &&
		reflect.DeepEqual(versionsOf(read), versionsOf(o))
}
