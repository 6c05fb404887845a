package settings

import (
	"slices"
	"sort"
	"strings"
)

// Type is the type of a setting's value; the numbers are Kafka's in
// DescribeConfigs.
type Type int8

// The types, with Kafka's wire numbers.
const (
	Boolean  Type = 1
	String   Type = 2
	Int      Type = 3
	Short    Type = 4
	Long     Type = 5
	Double   Type = 6
	List     Type = 7
	Class    Type = 8
	Password Type = 9
)

// String is Kafka's name for the type.
func (t Type) String() string {
	if t < Boolean || t > Password {
		return "unknown"
	}
	return [...]string{"boolean", "string", "int", "short", "long", "double", "list", "class", "password"}[t-Boolean]
}

// Scope is what a setting belongs to.
type Scope int8

// The scopes.
const (
	TopicScope   Scope = iota + 1 // a topic's settings
	BrokerScope                   // a broker's settings, including the defaults for topics and groups
	GroupScope                    // a group's settings
	ProcessScope                  // the process's settings, which clients never see
	// SubscriptionScope has the settings of a subscription to clients' metrics, Kafka's resource type CLIENT_METRICS.
	SubscriptionScope
)

// Update is how a broker's setting may change while the broker runs. Topic and
// group settings may always change.
type Update int8

// The update modes, as Kafka names them.
const (
	ReadOnly    Update = iota // from the file, the environment or flags, at startup
	ClusterWide               // also through IncrementalAlterConfigs, for all brokers or for one
	DynamicOnly               // only through IncrementalAlterConfigs, for all brokers or for one
	PerBroker                 // at startup, and through IncrementalAlterConfigs for one broker
)

// String is the mode as Kafka's documentation writes it.
func (u Update) String() string {
	switch u {
	case ReadOnly:
		return "read-only"
	case ClusterWide:
		return "cluster-wide"
	case DynamicOnly:
		return "cluster-wide, and only while the broker runs"
	case PerBroker:
		return "per-broker"
	}
	return "unknown"
}

// Definition describes one setting.
type Definition struct {
	Name  string
	Type  Type
	Scope Scope
	// Default is the value if nothing sets one. It is meaningless if Null is set.
	Default string
	// Null marks a setting whose default is Kafka's null: no value at all.
	Null      bool
	Update    Update
	Sensitive bool
	// Own marks a topic setting that Kafka lacks. It is described only where it is set or asked for by name, so that tools
	// that copy all settings of a topic keep working, also towards Kafka and older releases.
	Own bool
	// PerListener marks a setting that can be overridden for one listener, as listener.name.<listener in lower case>.<Name>.
	PerListener bool
	// PerMechanism marks a setting that can be overridden for one SASL mechanism of a listener, as
	// listener.name.<listener>.<mechanism>.<Name>, both in lower case.
	PerMechanism bool
	// Doc says in a sentence or two what the setting does.
	Doc string
	// Fallbacks are the broker settings that give the value if Name itself is not set, in order of precedence.
	Fallbacks []string
	// Least and Most name the broker settings that hold the minimum and maximum of a group setting, or are "".
	Least, Most string

	rule rule
}

// inScope sets the scope of every row of a table.
func inScope(scope Scope, table []Definition) []Definition {
	for i := range table {
		table[i].Scope = scope
	}
	return table
}

// Topic lists the topic settings, sorted by name. The caller may change the slice, but not what its elements point to.
func Topic() []Definition { return slices.Clone(topicTable) }

// Broker lists the settings of brokers, sorted by name.
func Broker() []Definition { return slices.Clone(brokerTable) }

// Group lists the group settings, sorted by name. All are for consumer, share and streams groups; members of classic
// groups bring their own timeouts.
func Group() []Definition { return slices.Clone(groupTable) }

// Process lists chronik's own settings. They are given at startup like broker settings, but are not shown to clients.
func Process() []Definition { return slices.Clone(processTable) }

// LookupTopic finds a topic's setting.
func LookupTopic(name string) (*Definition, bool) { return find(topicTable, name) }

// LookupBroker finds a broker's setting.
func LookupBroker(name string) (*Definition, bool) { return find(brokerTable, name) }

// LookupGroup finds a group's setting.
func LookupGroup(name string) (*Definition, bool) { return find(groupTable, name) }

// listenerPrefix begins the names of settings of a single listener.
const listenerPrefix = "listener.name."

// ListenerName returns the name that overrides a setting for one listener, in Kafka's form.
func ListenerName(listener, setting string) string {
	return listenerPrefix + strings.ToLower(listener) + "." + setting
}

// LookupListener finds the setting behind a name such as listener.name.internal.ssl.client.auth. The result's Name is
// the full name.
func LookupListener(name string) (*Definition, bool) {
	_, of, ok := CutListener(name)
	if !ok {
		return nil, false
	}
	d := *of
	d.Name = name
	return &d, true
}

// CutListener splits a per-listener name into the setting and its owner, which is "listener" or "listener.mechanism".
func CutListener(name string) (owner string, d *Definition, ok bool) {
	return cutListener(brokerTable, name)
}

func cutListener(table []Definition, name string) (owner string, d *Definition, ok bool) {
	rest, ok := strings.CutPrefix(name, listenerPrefix)
	for i := 1; ok && i < len(rest); i++ {
		if rest[i] != '.' {
			continue
		}
		if d, found := find(table, rest[i+1:]); found && d.PerListener {
			return rest[:i], d, true
		}
	}
	return "", nil, false
}

// LookupProcess finds a setting of the process.
func LookupProcess(name string) (*Definition, bool) { return find(processTable, name) }

// find looks a name up in a table, which must be sorted by name. A test checks that.
func find(table []Definition, name string) (*Definition, bool) {
	i, ok := sort.Find(len(table), func(i int) int { return strings.Compare(name, table[i].Name) }) // copies no Definition
	if !ok {
		return nil, false
	}
	return &table[i], true
}
