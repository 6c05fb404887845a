package stored

import (
	"encoding/json"
	"fmt"

	"github.com/chronik/chronik/internal/schema/rest"
)

// Kind says what an Entry holds.
type Kind string

// The kinds. The last two are our own.
const (
	KindSchema Kind = "SCHEMA"
	KindConfig Kind = "CONFIG"
	KindMode   Kind = "MODE"
	// KindHighestID keeps a context from giving an id again whose versions are gone. It is never lowered or removed.
	KindHighestID Kind = "HIGHEST_ID"
	// KindFollowed says that a scope is a copy of another registry, so that users must not write to it.
	KindFollowed Kind = "FOLLOWED"
)

// Key names an Entry.
type Key struct {
	Kind Kind `json:"kind"`
	// Subject is a subject, or for other kinds than KindSchema also a context (":.name:") or the whole registry ("").
	Subject string `json:"subject,omitempty"`
	Version int32  `json:"version,omitempty"`
}

// String describes the entry for a message.
func (k Key) String() string {
	switch {
	case k.Kind == KindSchema:
		return fmt.Sprintf("version %d of subject %.300q", k.Version, k.Subject)
	case k.Subject == "":
		return fmt.Sprintf("the registry's %.20s", k.Kind)
	}
	return fmt.Sprintf("the %.20s of %.300q", k.Kind, k.Subject)
}

// Entry is one piece of a registry's state, and one record of its topic. It has the field that its kind names, or is Removed.
type Entry struct {
	Key
	Schema    *rest.Schema `json:"schema,omitempty"`
	Config    *Config      `json:"config,omitempty"`
	Mode      Mode         `json:"mode,omitempty"`
	HighestID int32        `json:"highestId,omitempty"`
	// Restores is how many restores from a bucket HighestID has left room for. It is neither exported nor imported.
	Restores int32 `json:"-"`
	// Seed is the cluster's seed for which HighestID has left room for other registries, or 0. It is neither exported nor
	// imported.
	Seed uint64 `json:"-"`
	// Followed tells a user whose write is refused who keeps the copy, and how that ends.
	Followed string `json:"followed,omitempty"`
	Removed  bool   `json:"removed,omitempty"`
}

// SchemaEntry returns the entry of a version.
func SchemaEntry(s rest.Schema) Entry {
	return Entry{Kind: KindSchema, Subject: s.Subject, Version: s.Version, Schema: &s}
}

// KeptAbove is below the numbers of kept versions, and far above those that a registry gives.
const KeptAbove = 2_000_000_000

// IsKept reports whether a version is a kept one: a mirror's source has deleted it permanently, and it only keeps its id
// readable. It is soft-deleted, and does not count for the number of its subject's next version.
func IsKept(number int32, deleted bool) bool { return deleted && number > KeptAbove }

// Target returns the key of the version that a reference of one of parent's versions names.
func Target(parent string, r rest.Reference) Key {
	return Key{Kind: KindSchema, Subject: Qualify(parent, r.Subject), Version: r.Version}
}

// Level says which versions a new one must be compatible with, and in which direction.
type Level string

// The levels.
const (
	None               Level = "NONE"
	Backward           Level = "BACKWARD"
	BackwardTransitive Level = "BACKWARD_TRANSITIVE"
	Forward            Level = "FORWARD"
	ForwardTransitive  Level = "FORWARD_TRANSITIVE"
	Full               Level = "FULL"
	FullTransitive     Level = "FULL_TRANSITIVE"
)

// Mode says which writes a scope takes.
type Mode string

// The modes. ReadOnlyOverride, on a context or the registry, holds whatever the modes of its subjects are.
const (
	ReadWrite        Mode = "READWRITE"
	ReadOnly         Mode = "READONLY"
	ReadOnlyOverride Mode = "READONLY_OVERRIDE"
	Importing        Mode = "IMPORT"
)

// Lenient is the policy by which optional properties may be added and removed, whether an object is open or closed.
const Lenient = "LENIENT"

// Config is the settings of a scope, as a GET returns them. A field that is not set is inherited.
type Config struct {
	Level Level `json:"compatibilityLevel,omitempty"`
	// Alias is the subject that this one stands for. It is not inherited.
	Alias     string `json:"alias,omitempty"`
	Normalize *bool  `json:"normalize,omitempty"`
	// ValidateFields keeps the fields that a version's metadata reserves out of its schema, and reserved in later versions.
	ValidateFields *bool `json:"validateFields,omitempty"`
	// ValidateNewSchemas refuses a new Avro schema with an invalid default. It counts as true unless it is set.
	ValidateNewSchemas *bool `json:"validateNewSchemas,omitempty"`
	// Policy is Lenient, or else counts as STRICT. It matters only for JSON Schema.
	Policy string `json:"compatibilityPolicy,omitempty"`
	// Group is a property of the metadata. Only versions that agree in it are compared.
	Group            string          `json:"compatibilityGroup,omitempty"`
	DefaultMetadata  json.RawMessage `json:"defaultMetadata,omitempty"`
	OverrideMetadata json.RawMessage `json:"overrideMetadata,omitempty"`
	DefaultRuleSet   json.RawMessage `json:"defaultRuleSet,omitempty"`
	OverrideRuleSet  json.RawMessage `json:"overrideRuleSet,omitempty"`
}
