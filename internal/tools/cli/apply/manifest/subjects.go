package manifest

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/bounded"
	"github.com/chronik/chronik/internal/platform/plaintext"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/formats"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// versionFields returns the fields of one version of a subject, and some more.
func versionFields(more ...string) []string {
	return append([]string{"file", "text", "type", "references", "metadata", "rule_set", "version", "id", "guid"}, more...)
}

func (r *reader) readSubject(n node) {
	o, f := n.object(Subject, versionFields(Compatibility, "history")...)
	if level := f.get(Compatibility); level.given() {
		o.set(level, Compatibility, strings.ToUpper(level.oneOf(
			"backward", "backward_transitive", "forward", "forward_transitive", "full", "full_transitive", "none")))
	}
	if !o.Absent {
		o.Schema = o.readVersion(f)
	}
	numbers := map[int32]bool{o.Schema.Version: true}
	for _, item := range f.get("history").items() {
		of := item.fields(versionFields("deleted")...)
		s := o.readVersion(of)
		s.Deleted = of.get("deleted").flag()
		switch {
		case s.Version == 0 || o.Schema.Version == 0:
			item.failf("%s has a history, so it and each version there need version and id", o.Key)
		case numbers[s.Version]:
			item.failf("%s has version %d twice", o.Key, s.Version)
		case s.Version > o.Schema.Version && !s.Deleted:
			item.failf("%s has version %d as its latest, so its history cannot have version %d", o.Key, o.Schema.Version, s.Version)
		}
		numbers[s.Version], o.History = true, append(o.History, s)
	}
	slices.SortFunc(o.History, func(a, b rest.Schema) int { return cmp.Compare(a.Version, b.Version) })
	r.declare(n, o)
}

func (o *Object) readVersion(f fields) rest.Schema {
	s := rest.Schema{
		Version: int32(f.get("version").number(math.MaxInt32)), ID: int32(f.get("id").number(math.MaxInt32)), GUID: f.get("guid").text(),
		References: f.get("references").references(),
	}
	if f.get("version").given() != f.get("id").given() || s.GUID != "" && s.ID == 0 {
		f.failf("%s needs both version and id, or none of version, id and guid", o.Key)
	}
	contract, err := stored.ParseContract([]byte(f.get("metadata").text()), []byte(f.get("rule_set").text()))
	if err != nil {
		f.failf("%s: %.300v", o.Key, err)
	}
	s.Metadata, s.RuleSet = contract.JSON()
	if f.get("file").given() == f.get("text").given() {
		f.failf("%s needs either file or text", o.Key)
		return s
	}
	path, text := f.get("file").path(), []byte(f.get("text").text())
	if path != "" {
		if text, err = bounded.ReadFile(path, formats.FileBytesMax); err == nil {
			text, err = plaintext.Decode(text)
		}
		if err != nil {
			f.get("file").failf("%v", err)
			return s
		}
	}
	s.Text = string(text)
	if format := f.get("type"); format.given() {
		s.Type = schema.Format(strings.ToUpper(format.oneOf("avro", "protobuf", "json")))
	} else if s.Type, err = formats.Detect(path, text); err != nil {
		f.failf("%s: %v; correct it, or give its type: avro, protobuf or json", o.Key, err)
	}
	return s
}

func (n node) references() (all []rest.Reference) {
	for _, item := range n.items() {
		ref := item.fields("name", "subject", "version")
		name := ref.need("name").text()
		if slices.ContainsFunc(all, func(other rest.Reference) bool { return other.Name == name }) {
			item.failf("the reference %.100q is given twice", name)
		}
		all = append(all, rest.Reference{
			Name: name, Subject: cmp.Or(ref.get("subject").text(), name), Version: int32(ref.get("version").number(math.MaxInt32)),
		})
		if len(all) > schema.ImportsMax {
			item.failf("a schema may have %d references", schema.ImportsMax)
			break
		}
	}
	return all
}
