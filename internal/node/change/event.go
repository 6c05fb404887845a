// Package change describes the administrative changes that clients make: a topic deleted, a setting altered, offsets reset.
//
// An Event carries its resource as a type and a name. Which client may see the event is decided from those (visible.go), and
// text is rendered last, for the node's log, the audit log, /debug/changes and the console. Nothing parses that text.
//
// The package starts no goroutines. History has the only lock, and calls nothing while it holds it.
package change

import (
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
)

const (
	// ValueBytesMax is the length at which a value is truncated. Names and settings may have 32 KiB.
	ValueBytesMax = 1 << 10
	// UnknownOutcome explains Event.OutcomeUnknown to the reader.
	UnknownOutcome = "unknown: the controller or the client went away, or time ran out"
)

// Event is one change of one resource.
type Event struct {
	Time     time.Time
	Action   string // such as "Topic deleted"
	Resource Resource
	Details  []Detail
	// OfConfig marks the change of a setting, a log level or a quota. Seeing it takes DESCRIBE_CONFIGS as well as DESCRIBE.
	OfConfig bool
	// OutcomeUnknown means that the change may or may not have happened.
	OutcomeUnknown bool
	// ClientID, Address and Principal identify who sent the request. The last two are empty if there is none.
	ClientID, Address, Principal string
}

// ResourceType is the kind of thing that was changed. Its value is the key under which the resource is logged.
type ResourceType string

// The resource types.
const (
	Topic          ResourceType = "topic"
	Partition      ResourceType = "partition"
	Group          ResourceType = "group"
	Transaction    ResourceType = "transactional_id"
	Token          ResourceType = "token"
	ACL            ResourceType = "acl"
	Cluster        ResourceType = "cluster"
	Broker         ResourceType = "broker"
	Node           ResourceType = "node"
	Feature        ResourceType = "feature"
	User           ResourceType = "user"
	QuotaEntity    ResourceType = "entity"
	Mirror         ResourceType = "mirror"
	Subject        ResourceType = "subject"
	Registry       ResourceType = "registry"
	Subscription   ResourceType = "client_metrics"
	PrincipalGroup ResourceType = "principal_group"
	TopicPolicy    ResourceType = "topic_policy"
)

// Resource is the thing that was changed.
type Resource struct {
	Type ResourceType
	// Name is the topic's name for a Partition, and the name in the resource pattern for an ACL.
	Name string

	partition  model.Partition
	aclType    acl.ResourceType
	aclPattern acl.Pattern
	aclName    string // of a Subject: the Topic resource that has its ACLs
	truncated  bool   // Name has been replaced by the truncated text of the whole resource
}

// Named returns the resource of this type with a name. Partitions, subjects and ACLs have constructors of their own.
func (t ResourceType) Named(name string) Resource { return Resource{Type: t, Name: name} }

// OfPartition returns a partition as a resource.
func OfPartition(p model.TopicPartition) Resource {
	return Resource{Type: Partition, Name: p.Topic, partition: p.Partition}
}

// OfSubject returns a subject of the schema registry as a resource. Its rights are those on a Topic resource.
func OfSubject(subject, topic string) Resource {
	return Resource{Type: Subject, Name: subject, aclName: topic}
}

// OfACL returns the resource pattern of an ACL as a resource.
func OfACL(b acl.Binding) Resource {
	return Resource{Type: ACL, Name: b.Name, aclType: b.Type, aclPattern: b.Pattern}
}

// String renders the resource without its type: "orders", "orders-3" or "TOPIC:LITERAL:orders".
func (r Resource) String() string {
	switch {
	case r.Type == Partition && !r.truncated:
		return model.TopicPartition{Topic: r.Name, Partition: r.partition}.String()
	case r.Type == ACL && !r.truncated:
		return r.aclType.String() + ":" + r.aclPattern.String() + ":" + r.Name
	}
	return r.Name
}

// Detail is a named value that describes a change, such as the old value of a setting.
type Detail struct {
	Name string

	text     string
	offsets  *offsetList // if not nil, the value in place of text
	isConfig bool        // seeing the detail takes DESCRIBE_CONFIGS
	hasNames bool        // see Names
}

// Text returns a detail that is shown to everybody who may see the event.
func Text(name, value string) Detail { return Detail{Name: name, text: value} }

// Number is Text for an integer.
func Number[N ~int | ~int16 | ~int32 | ~int64](name string, value N) Detail {
	return Text(name, strconv.FormatInt(int64(value), 10))
}

// Config returns a detail that is shown only to clients with DESCRIBE_CONFIGS on the resource.
func Config(name, value string) Detail { return Detail{Name: name, text: value, isConfig: true} }

// String renders the detail's value.
func (d Detail) String() string {
	if d.offsets != nil {
		return d.offsets.String()
	}
	return d.text
}

// Facts renders the resource, the details and an unknown outcome, in this order.
func (e *Event) Facts() []nodeinfo.Fact {
	facts := []nodeinfo.Fact{{Name: string(e.Resource.Type), Value: e.Resource.String()}}
	for _, d := range e.Details {
		facts = append(facts, nodeinfo.Fact{Name: d.Name, Value: d.String()})
	}
	if e.OutcomeUnknown {
		facts = append(facts, nodeinfo.Fact{Name: "outcome", Value: UnknownOutcome})
	}
	return facts
}

// Attrs renders the event for a log line: its Facts, and then who sent the request.
func (e *Event) Attrs() (attrs []slog.Attr) {
	for _, f := range e.Facts() {
		attrs = append(attrs, slog.String(f.Name, f.Value))
	}
	attrs = append(attrs, slog.String("client", e.ClientID))
	if e.Address != "" {
		attrs = append(attrs, slog.String("address", e.Address))
	}
	if e.Principal != "" {
		attrs = append(attrs, slog.String("principal", e.Principal))
	}
	return attrs
}

// Truncate shortens a text that a client has chosen to ValueBytesMax, and appends its full length.
func Truncate(text string) string { return truncate(text, len(text)) }

// truncate is Truncate for a text of fullBytes, of which at least the first ValueBytesMax are given.
func truncate(head string, fullBytes int) string {
	if fullBytes <= ValueBytesMax {
		return head
	}
	return fmt.Sprintf("%s… (%d bytes)", strings.ToValidUTF8(head[:ValueBytesMax], ""), fullBytes)
}
