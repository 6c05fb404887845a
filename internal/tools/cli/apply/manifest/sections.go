package manifest

import (
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
	"github.com/chronik/chronik/internal/platform/units"
)

// readSections reads a document of our own format.
func (r *reader) readSections(document node) {
	f := document.fields("topics", "consumer_groups", "policies", "users", "groups", "acls", "quotas", "schemas")
	each := func(section string, read func(node)) {
		for _, n := range f.get(section).named() {
			read(n)
		}
	}
	each("topics", r.readTopic)
	each("consumer_groups", r.readConsumerGroup)
	each("policies", r.readPolicy)
	each("users", r.readUser)
	each("groups", r.readGroup)
	each("acls", r.readPrincipal)
	for _, n := range f.get("schemas").entries() { // a subject may be named like a URL
		r.readSubject(n)
	}
	for _, n := range f.get("quotas").items() {
		r.readQuota(n)
	}
	r.nothingIsMeant = r.nothingIsMeant || !f.get("topics").null()
}

// object begins the object that a node declares, and returns its fields.
func (n node) object(kind Kind, known ...string) (*Object, fields) {
	f := n.fields(append(known, "absent")...)
	o := &Object{Key: Key{kind, n.name}, Absent: f.get("absent").flag()}
	if n.null() && !n.keyNode().quoted() && (n.name == "absent" || slices.Contains(known, n.name)) {
		n.failf("%s is a field, and needs more indent; if it is the name of a %s, put it in quotes", n.name, kind)
	}
	if o.Absent && len(f.all) > 1 {
		n.failf("%s is absent, and so can have no other field", o.Key)
	}
	return o, f
}

func (r *reader) readTopic(n node) {
	o, f := n.object(Topic, "partitions", "replicas", "settings")
	o.readTopic(f, "settings")
	r.declare(n, o)
}

func (o *Object) readTopic(f fields, settings string) {
	o.Partitions, o.Replicas = int32(f.get("partitions").number(math.MaxInt32)), int16(f.get("replicas").number(math.MaxInt16))
	o.readSettings(f.get(settings))
}

func (r *reader) readConsumerGroup(n node) {
	o, f := n.object(ConsumerGroup, "settings")
	o.readSettings(f.get("settings"))
	r.declare(n, o)
}

// readPolicy reads a policy, and gives its rules the form in which the cluster stores them.
func (r *reader) readPolicy(n node) {
	o, f := n.object(Policy, "rules")
	o.readSettings(f.get("rules"))
	r.declare(n, o)
	if policy, err := topicpolicy.Parse(o.Name, o.Settings); err != nil {
		n.fail(o.Problemf("%v", err))
	} else {
		o.Settings = policy.Rules()
	}
}

// readSettings reads settings, with the units of the command line. A list stands for its items with commas between them.
func (o *Object) readSettings(settings node) {
	for _, n := range settings.entries() {
		var items []string
		for _, item := range n.items() {
			items = append(items, item.settingText(o.Kind))
		}
		if n.null() && n.kubernetes {
			continue
		} else if n.null() {
			n.failf("%.100s has no value; leave it out to get the default", n.name)
		}
		value, err := units.Remove(n.name, strings.Join(items, ","))
		if err != nil {
			n.failf("%.100s: %.300v", n.name, err)
		}
		o.set(n, n.name, value)
	}
}

// set adds a setting that a node declares.
func (o *Object) set(n node, name, value string) {
	if o.Settings == nil {
		o.Settings, o.Lines = map[string]string{}, map[string]int{}
	}
	o.Settings[name], o.Lines[name] = value, n.line
}

// path returns the file that a node names, relative to the file that has the node.
func (n node) path() string {
	path := n.text()
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(n.file.path), path)
}
