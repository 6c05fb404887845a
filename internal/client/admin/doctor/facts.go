// Package doctor checks facts about a cluster and its hosts. It is pure: the same facts give the same report. Package
// gather collects the facts.
//
// A missing fact comes with the reason, and every check that needs it reports "unchecked". A check is ok only if it had
// all its facts.
package doctor

import (
	"errors"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/client/admin/policies"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/schema/rest"
)

// Facts is what was collected about a cluster. Lists are sorted by id or name.
type Facts struct {
	Now time.Time
	// Err is why the cluster was not reached. Nothing else is known then.
	Err error
	*survey.State
	// Nodes are the survey's brokers, and Topics has its partitions, each with what only the doctor asks.
	Nodes  []Node
	Topics []Topic
	// Restricted is set if ACLs may hide topics from the client.
	Restricted bool

	// ACLs is empty if there is no authorizer.
	ACLs    []access.Binding
	ACLsErr error
	// UserGroups has the members of the groups that ACLs can name. It is read only if one does, and nil if groups do not count.
	UserGroups map[string][]string
	// Groups has only the groups whose lag has a cause to report.
	Groups    []*groups.Summary
	GroupsErr error
	// DeadLetters has the share groups whose dead-letter topics do not take their records.
	DeadLetters []nodeinfo.DeadLetterProblem
	// Transactions are the open transactions of the nodes' Probe.Held.
	Transactions    []transactions.OpenTransaction
	TransactionsErr error
	// Schemas is zero unless the cluster has the schema registry's topic.
	Schemas    rest.Usage
	SchemasErr error
	// Policies are the topic policies with their violations. PoliciesUnread lists topics whose settings were not checked.
	Policies       []policies.Policy
	PoliciesUnread []string
	PoliciesErr    error

	// verdict is set by Examine.
	verdict health.Verdict
}

// ErrHostWithheld is the HostErr of a node that was asked over Kafka's protocol, and has left its host out.
var ErrHostWithheld = errors.New("the node has not reported its host")

// FactsOf begins the facts with a survey, which it shares. Without a quorum it drops the partitions, as they may be stale.
func FactsOf(s *survey.State, now time.Time) *Facts {
	f, notReached := &Facts{Now: now, State: s}, errors.New("the node was not reached")
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.Address != "" || n.Replicas > 0 { // Kafka also has nodes that are only controllers
			f.Nodes = append(f.Nodes, Node{Node: n, SettingsErr: notReached, HostErr: notReached})
		}
	}
	if s.Lost != nil {
		s.Partitions = nil
	}
	for i, p := range s.Partitions {
		if i == 0 || p.Name.Topic != s.Partitions[i-1].Name.Topic {
			f.Topics = append(f.Topics, Topic{Name: p.Name.Topic, Internal: p.Internal})
		}
		t := &f.Topics[len(f.Topics)-1]
		t.Partitions = slices.Clip(s.Partitions[i-len(t.Partitions) : i+1])
	}
	return f
}

// Node is a broker. If it was not reached, SettingsErr and HostErr are set too.
type Node struct {
	*survey.Node
	// WrongNode describes who has answered at its address instead.
	WrongNode string
	Probe     Probe
	// Certificates are those of the probe's handshake. With Apache Kafka there is no other source.
	Certificates []host.Certificate

	Settings    Settings
	SettingsErr error

	Host    host.Page
	HostErr error
	// The node read its clock for Host between Asked and Answered, by this machine's clock.
	Asked, Answered time.Time
	// Later is a second reading of Host, if the node NeedsWatching.
	Later    host.Page
	LaterErr error
}

// Probe is the result of asking a node for the end offsets of the partitions that it leads.
type Probe struct {
	Took   time.Duration
	Failed []string // partitions, each with its error
	Err    error
	// Held are the partitions in which a transaction is open.
	Held []transactions.OpenTransaction
}

// Settings are effective values by name. Secrets and settings without a value are empty.
type Settings map[string]string

// Topic is a topic with the settings that TopicSettings lists.
type Topic struct {
	Name        string
	Internal    bool
	Partitions  []survey.Partition
	Settings    Settings
	SettingsErr error
	// Unchecked says which constraints of its schemas are not checked, although it checks payloads.
	Unchecked []string
}

// isChronik tells chronik from Kafka by a setting that only chronik has.
func (f *Facts) isChronik() bool {
	for _, n := range f.Nodes {
		if _, ok := n.Settings["balancer.check.interval.seconds"]; ok {
			return true
		}
	}
	return false
}
