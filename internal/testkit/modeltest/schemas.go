package modeltest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// registryTimeout is how long a node goes on with a request to the registry.
const registryTimeout = 8 * time.Second

// registry is the model of the schema registry.
type registry struct {
	// states has all that the registry has been in, in order, and last the one that a write without an answer may bring.
	states []*schemaState
	// known is the first of them that it may still be in.
	known int
	// unanswered is when a write was sent that may still take effect; zero: none.
	unanswered time.Time
	ids        map[int32]definition // all that an answer has had
}

func newRegistry() *registry {
	return &registry{states: []*schemaState{{levels: map[string]stored.Level{}}}, ids: map[int32]definition{}}
}

func (r *registry) state() *schemaState { return r.states[r.known] }

// callRegistry sends a request to the registry through one node. It fails unless the answer is a success or a refusal.
func callRegistry[T any](w *world, n *node, method, target string, body any) (result T, status int, _ error) {
	result, err := rest.Call[T](context.Background(), schemaclient.Over(nodeRequestor{w, n}), method, target, body)
	if n != nil {
		text, _ := json.Marshal(result) // it was JSON
		w.tracef("    %s %s at node %d: %s, %v", method, target, n.id, text, err)
	}
	switch status = rest.StatusOf(err); {
	case err == nil:
		return result, statusOK, nil
	case status > 0 && status < statusFailed:
		return result, status, nil
	}
	return result, 0, err
}

// chosenNode returns the node that an operation names, or any with node=0.
func (w *world) chosenNode(a arguments) *node {
	if a["node"] == 0 {
		return w.anyNode()
	}
	return w.node(a["node"])
}

// subjectOf returns the subject that an operation names.
func subjectOf(a arguments) string { return fmt.Sprint("s", a["subject"]) }

// changeSchemas sends a write once, and compares its status with that of change. It returns the response if the write is
// acknowledged. The model must be sure of the state before.
func (w *world) changeSchemas(a arguments, method, target string, body any, change func(*schemaState) int) json.RawMessage {
	r := w.registry
	before, after, sent := r.state(), r.state().clone(), time.Now()
	want := change(after)
	answer, status, err := callRegistry[json.RawMessage](w, w.chosenNode(a), method, target, body)
	switch {
	case isAny(err, errNotSent):
	case err != nil:
		r.states, r.unanswered = append(r.states, after), sent
	case status != want:
		w.fail(kindSchemas, "%s %s %+v has the status %d instead of %d, in %s", method, target, body, status, want, before)
	case status == statusOK:
		r.states, r.known = append(r.states, after), len(r.states)
		return answer
	}
	return nil
}

// register registers an Avro record with one string. The name of its field decides what it is compatible with. doc=0
// makes it a new schema, and with refers=1 it wraps the last version of baseSubject.
func (w *world) register(a arguments) bool {
	w.resolveSchemas()
	next, name, fieldType := schemaVersion{subject: subjectOf(a), shape: fmt.Sprint("f", a["field"])}, "Base", "string"
	if a["refers"] == 1 && next.subject != baseSubject {
		next.refers, name, fieldType = 1, "Wrapper", "Base"
		for _, v := range w.registry.state().of(baseSubject) {
			next.refers = v.number
		}
	}
	doc := uint64(a["doc"])
	if doc == 0 {
		doc = 10 + w.nextNumber()
	}
	next.text = avroRecord(name, doc, next.shape, fieldType)
	return w.registerVersion(a, next) && w.readBack(a)
}

// avroRecord returns a schema in the form in which the registry stores it.
func avroRecord(name string, doc uint64, field, fieldType string) string {
	return fmt.Sprintf(`{"type":"record","name":%q,"doc":"%d","fields":[{"name":%q,"type":%q}]}`, name, doc, field, fieldType)
}

func (w *world) registerVersion(a arguments, next schemaVersion) bool {
	body := rest.Schema{Text: next.text}
	if next.refers > 0 {
		body.References = []rest.Reference{{Name: "Base", Subject: baseSubject, Version: next.refers}}
	}
	text := w.changeSchemas(a, "POST", rest.SubjectPath(next.subject)+"/versions", body, func(s *schemaState) int { return s.register(next) })
	if text == nil {
		return false
	}
	var answer rest.Schema
	if err := json.Unmarshal(text, &answer); err != nil || answer.ID <= 0 {
		w.fail(kindSchemas, "a registration is answered with %s", text)
	}
	w.learnID(answer.ID, next.definition)
	for _, v := range w.registry.state().where(func(v *schemaVersion) bool { return v.definition == next.definition }) {
		if v.id != 0 && v.id != answer.ID {
			w.fail(kindSchemaID, "%v is registered again, and gets the id %d", *v, answer.ID)
		}
		v.id = answer.ID
	}
	return true
}

// learnID checks that an id has never stood for anything else.
func (w *world) learnID(id int32, d definition) {
	if before, given := w.registry.ids[id]; given && before != d {
		w.fail(kindSchemaID, "the id %d is given to %v, and was that of %v", id, d, before)
	}
	w.registry.ids[id] = d
}

// What deleteSchemas deletes, and how.
const (
	wholeSubject = iota
	lastVersion
	firstVersion
)

const (
	softly = iota
	permanently
	softlyThenPermanently
)

func (w *world) deleteSchemas(a arguments) bool {
	w.resolveSchemas()
	subject, number := subjectOf(a), int32(0)
	target := rest.SubjectPath(subject)
	if versions := w.registry.state().of(subject); len(versions) > 0 && a["which"] != wholeSubject {
		number = versions[0].number
		if a["which"] == lastVersion {
			number = versions[len(versions)-1].number
		}
		target += fmt.Sprint("/versions/", number)
	}
	remove := func(permanent bool) bool {
		return w.changeSchemas(a, "DELETE", fmt.Sprint(target, "?permanent=", permanent), nil,
			func(s *schemaState) int { return s.remove(subject, number, permanent) }) != nil
	}
	return remove(a["how"] == permanently) && (a["how"] != softlyThenPermanently || remove(true)) && w.readBack(a)
}

// setLevel sets the compatibility level of a subject, or with global=1 of the registry.
func (w *world) setLevel(a arguments) bool {
	w.resolveSchemas()
	level, scope, target := []stored.Level{stored.None, stored.Backward, stored.FullTransitive}[a["level"]], "", "/config"
	if a["global"] == 0 {
		scope = subjectOf(a)
		target += "/" + scope
	}
	return w.changeSchemas(a, "PUT", target, map[string]stored.Level{"compatibility": level}, func(s *schemaState) int {
		s.levels[scope] = level
		return statusOK
	}) != nil && w.readBack(a)
}

// trickleLevels changes a level again and again while time passes, so that the registry's log is compacted and loses its
// tombstones.
func (w *world) trickleLevels(a arguments) (written bool) {
	for i := range a["changes"] {
		written = w.setLevel(arguments{"subject": 9, "level": i % 2}) || written
		time.Sleep(a.duration("pause-ms"))
	}
	return written
}

// readBack follows an acknowledged write. With read-back=1 it reads from all nodes, the faulty ones first.
func (w *world) readBack(a arguments) bool {
	if a["read-back"] == 1 {
		for _, n := range slices.Concat(without(w.faulty, w.controllers), w.nodes) {
			_ = w.readSchemasAt(n, a) // a node need not answer
		}
	}
	return true
}

func (w *world) readSchemas(a arguments) bool { return w.readSchemasAt(w.chosenNode(a), a) == nil }

// What readSchemasAt reads.
const (
	everything = iota
	latestVersion
	highestID
)

func (w *world) readSchemasAt(n *node, a arguments) error {
	switch a["read"] {
	case latestVersion:
		return w.readLatest(n, subjectOf(a))
	case highestID:
		return w.readHighestID(n)
	}
	return w.readRegistry(n)
}

// observe requires that an answer fits a state that the registry may be in. It cannot go back to an earlier one then.
func (w *world) observe(n *node, answer any, fits func(*schemaState) bool) {
	r := w.registry
	i := slices.IndexFunc(r.states[r.known:], fits)
	if i < 0 {
		w.fail(kindSchemas, "node %d answers %+v, and the registry has one of %v", n.id, answer, r.states[r.known:])
	}
	r.known += i
}

func (w *world) readLatest(n *node, subject string) error {
	got, status, err := callRegistry[rest.Schema](w, n, "GET", rest.SubjectPath(subject)+"/versions/latest", nil)
	if err != nil {
		return err
	}
	w.observe(n, got, func(s *schemaState) bool {
		if live := s.live(subject); len(live) > 0 {
			return live[len(live)-1].is(&got)
		}
		return status == statusNotFound
	})
	return nil
}

// readHighestID looks up the highest id that was given. A deposed leader may still find one that is deleted.
func (w *world) readHighestID(n *node) error {
	id := int32(1)
	for given := range w.registry.ids {
		id = max(id, given)
	}
	got, status, err := callRegistry[rest.Schema](w, n, "GET", fmt.Sprint("/schemas/ids/", id), nil)
	if status == statusOK {
		w.learnID(id, definitionOf(&got))
	} else if err == nil {
		w.observe(n, fmt.Sprintf("%d for the id %d", status, id), func(s *schemaState) bool { return !s.has(id) })
	}
	return err
}

func (w *world) export(n *node) (exported, error) {
	page, status, err := callRegistry[stored.Page](w, n, "GET", "/chronik/export", nil)
	if err == nil && (status != statusOK || page.Next != "") {
		w.fail(kindSchemas, "node %d answers an export with %d, and the cursor %q", n.id, status, page.Next)
	}
	return exportedOf(page.Entries), err
}

// readRegistry compares all of the registry with the model, which learns the ids that it lacks.
func (w *world) readRegistry(n *node) error {
	x, err := w.export(n)
	if err != nil {
		return err
	}
	w.observe(n, x, x.equals)
	for i, v := range x.versions {
		w.learnID(v.ID, definitionOf(&v))
		w.registry.state().versions[i].id = v.ID
	}
	return nil
}

// checkSchemas reads the registry through each node of a healthy cluster.
func (w *world) checkSchemas() {
	if w.registry == nil {
		return
	}
	for _, n := range w.nodes {
		w.must("read the registry", func() error { return w.readRegistry(n) })
	}
}

// resolveSchemas heals the cluster if a write has had no answer, waits until that can no longer take effect, and learns
// whether it has.
func (w *world) resolveSchemas() {
	r := w.registry
	if r == nil || r.unanswered.IsZero() {
		return
	}
	w.heal()
	time.Sleep(max(lateMax, time.Until(r.unanswered.Add(registryTimeout))))
	w.must("read the registry", func() error { return w.readRegistry(w.anyNode()) })
	r.states, r.unanswered = r.states[:r.known+1], time.Time{}
}

// takeBackSchemas learns what a restore, a promotion or a failover has left of the registry. That is one of the states that it has been
// in, and in a calm the last. Its ids stay given.
func (w *world) takeBackSchemas(calm bool) {
	r := w.registry
	if r == nil {
		return
	}
	if !calm {
		r.known = 0
	}
	w.deleteKeptSchemas()
	w.must("read the registry", func() error { return w.readRegistry(w.anyNode()) })
	r.states, r.unanswered = r.states[:r.known+1], time.Time{}
	w.checkRecordSchemas()
	w.provideRecordSchemas()
}

// registryTopic is the value of the parameter internal that names the registry's topic.
const registryTopic = 2

// onRegistry returns an operation that is aimed at the registry's topic, and a fault at its leader.
func onRegistry(o *operation) *operation {
	parameters := slices.DeleteFunc(slices.Clone(o.parameters), func(p parameter) bool { return p.name == "internal" || p.name == "partition" })
	isFault := len(parameters) == len(o.parameters)
	if isFault {
		parameters = slices.DeleteFunc(parameters, func(p parameter) bool { return p.name == "node" })
	}
	return row("registry-"+o.name, o.share, o.weight, func(w *world, a arguments) bool {
		a = maps.Clone(a)
		a["internal"] = registryTopic
		p, found := w.place(a)
		if isFault {
			a["node"] = 1 + slices.IndexFunc(w.nodes, func(n *node) bool { return n.id == int(p.Leader) })
		}
		return found && o.run(w, a)
	}, parameters...)
}
