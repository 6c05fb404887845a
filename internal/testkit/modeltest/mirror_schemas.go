package modeltest

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// awaitMirroredSchemas waits until the standby's registry equals the source's, and checks that it takes no new schema.
func (w *world) awaitMirroredSchemas() {
	if w.registry == nil {
		return
	}
	w.resolveSchemas()
	w.expect(kindMirror, func() (err error) {
		var x exported
		w.onStandby(func() { x, err = w.export(w.anyNode()) })
		x.versions = slices.DeleteFunc(x.versions, isKept)
		if err == nil && !x.equals(w.registry.state()) {
			return fmt.Errorf("the mirror's registry has %+v instead of %s", x, w.registry.state())
		}
		return err
	})
	w.onStandby(func() {
		text := avroRecord("Early", w.nextNumber(), "id", "string")
		_, status, _ := callRegistry[rest.Schema](w, w.anyNode(), "POST", "/subjects/early/versions", rest.Schema{Text: text})
		if status == statusOK {
			w.fail(kindReadOnly, "the mirror's registry takes a schema")
		}
	})
}

func isKept(v rest.Schema) bool { return stored.IsKept(v.Version, v.Deleted) }

// deleteKeptSchemas deletes the versions that a mirror has kept although its source had deleted them, as an operator may.
func (w *world) deleteKeptSchemas() {
	if w.mirror == nil {
		return
	}
	w.must("delete the kept schemas", func() error {
		x, err := w.export(w.anyNode())
		kept := slices.DeleteFunc(x.versions, func(v rest.Schema) bool { return !isKept(v) })
		if err != nil || len(kept) == 0 {
			return err
		}
		for _, v := range slices.Backward(kept) { // baseSubject is last
			target := fmt.Sprint(rest.SubjectPath(v.Subject), "/versions/", v.Version, "?permanent=true")
			_, _, _ = callRegistry[any](w, w.anyNode(), "DELETE", target, nil) // the next export shows what is left
		}
		return fmt.Errorf("it had %+v", kept)
	})
}

// emptyRegistry deletes all that a former source's registry has, as an operator must if it conflicts with the copy.
func (w *world) emptyRegistry() {
	if w.registry == nil {
		return
	}
	time.Sleep(lateMax) // for a write that had no answer when the source was lost
	w.must("empty the registry", func() error {
		x, err := w.export(w.anyNode())
		if err != nil || len(x.versions)+len(x.levels) == 0 {
			return err
		}
		var targets []string
		for _, v := range slices.Backward(x.versions) { // baseSubject is last
			targets = append(targets, rest.SubjectPath(v.Subject), rest.SubjectPath(v.Subject)+"?permanent=true")
		}
		for _, scope := range slices.Sorted(maps.Keys(x.levels)) {
			targets = append(targets, "/config/"+scope)
		}
		for _, target := range targets {
			_, _, _ = callRegistry[any](w, w.anyNode(), "DELETE", target, nil) // the next export shows what is left
		}
		return fmt.Errorf("it had %+v", x)
	})
}
