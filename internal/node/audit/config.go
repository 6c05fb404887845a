package audit

import "github.com/chronik/chronik/internal/metadata/controller"

// TopicName is the topic that all nodes write to where the destination is Topic.
const TopicName = controller.AuditTopic

// Config says which events are logged, and where.
type Config struct {
	Destination Destination
	File        string // the path, where the destination is File
	RotateBytes int64  // see FileSink
	Kinds       []Kind
}

// Destination is where events go.
type Destination uint8

// The destinations.
const (
	None Destination = iota
	File
	Topic
)

// Kind is a kind of events.
type Kind uint8

// The kinds.
const (
	Authentication Kind = iota // a login, good or bad
	Denial                     // the ACLs have refused something
	Administration             // a request to change the cluster
	kindsEnd
)

// String is the kind's name in the log and in audit.log.events.
func (k Kind) String() string {
	return [kindsEnd]string{"authentication", "denial", "administration"}[k]
}

// KindOf finds the kind of a name.
func KindOf(name string) (Kind, bool) {
	for k := range kindsEnd {
		if k.String() == name {
			return k, true
		}
	}
	return 0, false
}
