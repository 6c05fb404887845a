// Package manifest reads and writes the YAML files of "chronik plan", "apply" and "export", and reads Strimzi's KafkaTopic
// and KafkaUser resources. Both become Objects, which also describe what a cluster has. It talks to no cluster.
package manifest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/schema/rest"
)

// Kind is what an Object describes.
type Kind string

// The kinds. A user or a group in a file is several Objects, because a cluster keeps its ACLs and quotas separately.
const (
	Topic         Kind = "topic"
	ConsumerGroup Kind = "consumer group" // the settings of a consumer, share or Streams group
	Policy        Kind = "policy"
	Group         Kind = "group" // the members of a principal group
	User          Kind = "user"  // a user's SCRAM credentials
	ACLs          Kind = "acls"  // all ACLs of one principal
	Quota         Kind = "quota" // all quotas of one entity
	Subject       Kind = "subject"
)

// Kinds lists all kinds.
func Kinds() []Kind { return []Kind{Topic, ConsumerGroup, Policy, Group, User, ACLs, Quota, Subject} }

// Section returns the name of the kind's section in a file.
func (k Kind) Section() string {
	return map[Kind]string{
		Topic: "topics", ConsumerGroup: "consumer_groups", Policy: "policies", Group: "groups", User: "users", ACLs: "acls", Quota: "quotas",
		Subject: "schemas",
	}[k]
}

// Key identifies an Object.
type Key struct {
	Kind Kind   `json:"kind"`
	Name string `json:"name"`
}

func (k Key) String() string {
	if k.Kind == ACLs || k.Kind == Quota {
		return fmt.Sprintf("%s of %.300s", k.Kind, k.Name)
	}
	return fmt.Sprintf("%s %.300s", k.Kind, k.Name)
}

// QuotaKey returns the key of an entity's quotas. Names that would make it ambiguous are quoted.
func QuotaKey(e access.Entity) Key {
	e = slices.Clone(e)
	for i, part := range e {
		if strings.ContainsAny(part.Name, `,"`) {
			e[i].Name = fmt.Sprintf("%q", part.Name)
		}
	}
	return Key{Quota, e.String()}
}

// Object is one thing as a file declares it, or as a cluster has it.
type Object struct {
	Key
	At     Position
	Absent bool // it is to be deleted

	// Settings has the settings of a topic or consumer group, the rules of a policy, the quotas of an entity, or the
	// compatibility level of a subject. For a group it has the members, and for a user the mechanisms, whose values mean nothing.
	Settings map[string]string
	// Lines has the line of each setting that is in a file.
	Lines map[string]int

	// A topic's Partitions and Replicas are 0 if the file leaves them open, and Replicas also if its partitions differ.
	Partitions int32
	Replicas   int16

	Bindings []access.Binding // sorted
	Entity   access.Entity
	Password Password
	Login    Login
	// KafkaUser is the name of the resource that declares a user, if that is Strimzi's.
	KafkaUser string
	// Schema is a subject's latest version. A reference without a version stands for the declared, or else the latest one.
	Schema rest.Schema
	// History has a subject's other versions, ascending. They and Schema then have their numbers and ids.
	History []rest.Schema
}

// Owner returns the key of the user or group whose ACLs or quotas the object is, or the zero Key.
func (o *Object) Owner() Key {
	switch kind, name, _ := strings.Cut(o.Name, ":"); {
	case o.Kind == ACLs && kind == "User":
		return Key{User, name}
	case o.Kind == ACLs && kind == "Group":
		return Key{Group, name}
	case o.Kind == Quota && slices.Equal(o.Entity, UserEntity(o.Entity[0].Name)):
		return Key{User, o.Entity[0].Name}
	}
	return Key{}
}

// Compatibility is the one setting of a subject.
const Compatibility = "compatibility"

// Login says whether a user has a password.
type Login int

// The logins.
const (
	ByPassword Login = iota
	// Unstated leaves the passwords as they are.
	Unstated
	WithoutPassword
	// ByCertificate is without a password too. The user's name is the certificate's subject, which the cluster may map to others.
	ByCertificate
)

// Password says where a user's password is. It is read only when it is needed.
type Password struct {
	File, Variable string
	// Text is the value of a Kubernetes Secret among the files.
	Text string
}

// Objects is a set of objects.
type Objects map[Key]*Object

// Of returns the objects of some kinds, or of all, sorted.
func (all Objects) Of(kinds ...Kind) []*Object {
	some := slices.DeleteFunc(slices.Collect(maps.Values(all)), func(o *Object) bool {
		return len(kinds) > 0 && !slices.Contains(kinds, o.Kind)
	})
	slices.SortFunc(some, func(a, b *Object) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) })
	return some
}

// Position is a line of a file.
type Position struct {
	File string
	Line int
}

func (p Position) String() string { return fmt.Sprintf("%s:%d", p.File, p.Line) }

// Problem is a reason to change nothing.
type Problem struct {
	At    Position
	Cause string
}

// Problemf returns a problem of the object. Its line is that of the first setting that the text names, if any.
func (o *Object) Problemf(format string, args ...any) Problem {
	at, cause := o.At, fmt.Sprintf(format, args...)
	for word := range strings.FieldsFuncSeq(cause, func(r rune) bool { return strings.ContainsRune(` :;,='"()`, r) }) {
		if line, ok := o.Lines[strings.TrimSuffix(word, ".")]; ok {
			at.Line = line
			break
		}
	}
	return Problem{at, o.Key.String() + ": " + cause}
}

// problemsShown bounds the text of Problems.
const problemsShown = 20

// Problems is an error with a line for each problem.
type Problems []Problem

// Err returns the problems in the order of the files, or nil if there are none.
func (all Problems) Err() error {
	if len(all) == 0 {
		return nil
	}
	slices.SortStableFunc(all, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.At.File, b.At.File), cmp.Compare(a.At.Line, b.At.Line))
	})
	return slices.Compact(all)
}

func (all Problems) Error() string {
	var lines []string
	for _, p := range all[:min(len(all), problemsShown)] {
		lines = append(lines, p.At.String()+": "+p.Cause)
	}
	if len(all) > problemsShown {
		lines = append(lines, "and more")
	}
	return strings.Join(lines, "\n")
}
