// Package doctor judges facts about a cluster and its machines. It is pure: the same facts give the
// same report. Package gather collects them.
//
// A fact that is missing comes with the reason, and every check that needs it says so. A check is
// ok only if it had all that it looks at.
package doctor

import (
	"time"

	"github.com/chronik/chronik/internal/doctor/host"
)

// Facts are what was found of a cluster. Lists are in the order of ids and names.
type Facts struct {
	Now time.Time
	// Err is why the cluster was not reached. Nothing else is known then.
	Err    error
	Nodes  []Node
	Topics []Topic
	// Restricted is set if ACLs may hide topics from the client.
	Restricted bool
	Quorum     Quorum
}

// Node is a broker. If it was not reached, SettingsErr and HostErr are set too.
type Node struct {
	ID      int32
	Address string // as advertised
	Down    bool   // the cluster knows it, and sends no client there
	// ReachErr is why it did not answer at Address. Stranger names who answered in its place.
	ReachErr error
	Stranger string
	Probe    Probe

	// MetadataVersion is the level in force, and MetadataVersionMax the node's highest; 0: not told.
	MetadataVersion, MetadataVersionMax int16
	// Certificates are those of the probe's handshake.
	Certificates []host.Certificate

	Settings    Settings
	SettingsErr error

	Host    host.Page
	HostErr error
	// The node has read its clock for Host between Asked and Answered.
	Asked, Answered time.Time
}

// Probe is how a node has answered for the ends of the partitions that it leads.
type Probe struct {
	Took   time.Duration
	Failed []string // partitions, each with its error
	Err    error
}

// Settings are values in force, by name. Secrets and settings without a value are empty.
type Settings map[string]string

// Topic has the settings that TopicSettings names.
type Topic struct {
	Name        string
	Partitions  []Partition
	Settings    Settings
	SettingsErr error
}

// Partition is as Metadata tells it.
type Partition struct {
	Index, Leader int32 // Leader is negative if there is none
	Replicas, ISR []int32
}

// Quorum is the metadata quorum.
type Quorum struct {
	Err    error
	Leader int32 // negative: none
	Voters []Voter
}

// Voter is one of the quorum, as its leader sees it.
type Voter struct {
	ID int32
	// Silence is for how long the leader has not heard of it; negative if it never has.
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
