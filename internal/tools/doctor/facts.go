// Package doctor checks facts about a cluster and its hosts. It is pure: the same facts give the same report. Package
// gather collects the facts.
//
// A missing fact comes with the reason, and every check that needs it reports "unchecked". A check is ok only if it had
// all its facts.
package doctor

import (
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/client/admin/policies"
	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/schema/rest"
)

// Facts is what was collected about a cluster. Lists are sorted by id or name.
type Facts struct {
	Now time.Time
	// Err is why the cluster was not reached. Nothing else is known then.
	Err    error
	Nodes  []Node
	Topics []Topic
	// Restricted is set if ACLs may hide topics from the client.
	Restricted bool
	Quorum     Quorum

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
	Mirrors         []mirrorjob.MirrorStatus
	MirrorsErr      error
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

// Node is a broker. If it was not reached, SettingsErr and HostErr are set too.
type Node struct {
	ID      int32
	Address string // as advertised
	Rack    string // empty: none, or not known
	Down    bool   // fenced, so that the metadata does not offer it to clients; without a quorum, silent
	// ReachErr is why it did not answer at Address. WrongNode describes who answered there instead.
	ReachErr  error
	WrongNode string
	Probe     Probe
	// Report is its answer to survey.Question. It is nil from Kafka and from releases before 0.4.
	Report    *nodeinfo.Report
	ReportErr error

	// MetadataVersion is the finalized level, and MetadataVersionMax the highest that the node supports; 0 if not reported.
	MetadataVersion, MetadataVersionMax int16
	// Certificates are those of the probe's handshake.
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
	Partitions  []Partition
	Settings    Settings
	SettingsErr error
	// Unchecked says which constraints of its schemas are not checked, although it checks payloads.
	Unchecked []string
}

// Partition is a partition with its replicas.
type Partition struct {
	Index, Leader int32 // Leader is negative if there is none
	Replicas, ISR []int32
	// Lost, Adding and Refuses are as in survey.Partition.
	Lost, Adding []int32
	Refuses      bool
}

// Quorum is the metadata quorum.
type Quorum struct {
	// Lost is set if the node that was asked has been without a quorum for longer than an election. Its metadata may be
	// stale, so Facts has no topics then.
	Lost   *client.NoQuorumError
	Err    error
	Leader int32 // negative: none
	Voters []Voter
}

// Voter is a voter of the quorum, as the quorum's leader sees it.
type Voter struct {
	ID int32
	// Silence is the time since the leader last heard from it, or negative if it never has.
	Silence time.Duration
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
