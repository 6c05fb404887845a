// Package plan makes a cluster match what files declare. It keeps no state: each run observes the cluster (observe.go),
// compares (compare.go, which is pure), checks the steps and finds their consequences (check.go), and sends them (apply.go).
//
// Its invariants are:
//
//   - An object that no file declares is never changed, and none is deleted unless a file says that it is absent.
//     A user includes its memberships and tokens (users.go), and a KafkaUser the names of its other logins (principals.go).
//   - A read that is refused or incomplete is an error. It never makes an object count as missing.
//   - Nothing is sent before all steps have passed the checks that can be made beforehand.
//   - Every step can be repeated, and the order of the phases is safe at each point. So a run may be killed at any time,
//     and the next one does the rest.
//
// It uses only Kafka's protocol and the registry's API, and so works against Apache Kafka for all that Kafka has.
package plan

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

// phase is a kind of step. Steps run in the order of their phases.
type phase int

const (
	// Schemas come first, since they are the only ones that cannot always be checked, and topics may require them.
	registerSchemas phase = iota
	// Policies come before the topics that they may allow.
	alterPolicies
	createTopics
	// Replicas are added before the settings change, and removed afterwards, so that min.insync.replicas can always be met.
	addReplicas
	alterSettings
	addPartitions
	removeReplicas
	setQuotas
	// Tokens go while their owner has no password.
	revokeTokens
	// Rights are added before any is removed, so that a client which has a right before and after never lacks it. Denials
	// come before the grants that they limit, and a user gets a password when all of them are in force.
	addDenials
	addMembers
	addGrants
	setPasswords
	deleteCredentials
	deleteTopics
	deleteSubjects
	removeGrants
	removeMembers
	removeDenials
	deleteQuotas
)

// Action is what a Step does to its object.
type Action string

// The actions.
const (
	Create Action = "create"
	Alter  Action = "change"
	Delete Action = "delete"
)

// Consent names a consequence that a plan may have only if the user has allowed it. It is also the name of that flag.
type Consent string

// The consents.
const (
	DataLoss Consent = "allow-data-loss"
	KeyMoves Consent = "allow-key-moves"
	Lockout  Consent = "allow-lockout"
)

// Plan is the steps that make a cluster match the files, in order.
type Plan struct {
	Steps []*Step `json:"steps"`
	// Warnings are about objects that have no step.
	Warnings []string `json:"warnings"`
	// Declared counts the objects that were compared.
	Declared int `json:"declared"`
	// KeptPasswords has the declared users whose passwords exist, and may differ from the declared ones.
	KeptPasswords []*manifest.Object `json:"-"`

	observed *state
}

// Step is a change of one object.
type Step struct {
	Action Action `json:"action"`
	manifest.Key
	Changes []Change `json:"changes"`
	configs.Effect
	// Records counts the offsets whose records the step deletes, and Unread how many of them each group has not committed.
	Records int64    `json:"records_deleted,omitempty"`
	Unread  []Unread `json:"unread,omitempty"`
	Needs   Consent  `json:"needs,omitempty"`
	Done    bool     `json:"done,omitempty"`

	phase phase
	// want is the declared object, and have the observed one, which is empty if it does not exist.
	want, have *manifest.Object
	bindings   []access.Binding // the ACLs to add or remove
	restricts  bool             // it takes a right or dead letters from somebody, or weakens a rule
	err        error            // of the last request
}

// Change is a value that is added (From is nil), changed, or removed (To is nil).
type Change struct {
	Name string  `json:"name"`
	From *string `json:"from"`
	To   *string `json:"to"`
}

// Unread is what a group loses.
type Unread struct {
	Group   string `json:"group"`
	Records int64  `json:"records"`
}

// Removes reports whether a step takes away records, replicas, a setting, a rule or a right, so that the user is to be asked.
func (s *Step) Removes() bool {
	return s.Needs != "" || s.restricts || s.phase == removeReplicas || slices.ContainsFunc(s.bindings, isDenial) ||
		slices.ContainsFunc(s.Changes, func(c Change) bool { return c.To == nil })
}

func isDenial(b access.Binding) bool { return b.Permission == kmsg.ACLPermissionTypeDeny }

// Declared returns the step's object as the files have it.
func (s *Step) Declared() *manifest.Object { return s.want }

// NewPasswords returns the steps that set a password.
func (p *Plan) NewPasswords() []*Step { return p.in(setPasswords) }

// change returns the step's change of a name, or nil.
func (s *Step) change(name string) *Change {
	if i := slices.IndexFunc(s.Changes, func(c Change) bool { return c.Name == name }); i >= 0 {
		return &s.Changes[i]
	}
	return nil
}

// in returns the steps of some phases.
func (p *Plan) in(phases ...phase) []*Step {
	return slices.DeleteFunc(slices.Clone(p.Steps), func(s *Step) bool { return !slices.Contains(phases, s.phase) })
}

// ofKind returns the steps for objects of some kinds.
func (p *Plan) ofKind(kinds ...manifest.Kind) []*Step {
	return slices.DeleteFunc(slices.Clone(p.Steps), func(s *Step) bool { return !slices.Contains(kinds, s.Kind) })
}
