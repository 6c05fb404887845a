package mirrorjob

import (
	"encoding/json"
	"maps"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Create creates a mirror. It succeeds if the mirror exists with the same spec.
type Create struct {
	Spec model.MirrorSpec `json:"spec"`
}

// CreateResult counts the topics and partitions that a new mirror has started to copy.
type CreateResult struct {
	SourceID   string `json:"source_cluster_id"`
	Topics     int    `json:"topics"`
	Partitions int    `json:"partitions"`
	// Rights is the mirror's.
	Rights model.MirrorRights `json:"rights,omitempty"`
	// LeftOut has the matching topics that are not mirrored.
	LeftOut []loss.Entry `json:"left_out,omitempty"`
}

// Update changes a mirror. A field that is nil stays as it is. Any other replaces the field of model.MirrorSpec with its JSON name.
type Update struct {
	Source            []string  `json:"source,omitempty"`
	Topics            *[]string `json:"topics,omitempty"`
	ExcludedTopics    *[]string `json:"excluded_topics,omitempty"`
	Groups            *[]string `json:"groups,omitempty"`
	ExcludedGroups    *[]string `json:"excluded_groups,omitempty"`
	ReplicationFactor *int16    `json:"replication_factor,omitempty"`
	// Set adds overrides of topic settings, and Unset removes some.
	Set        map[string]string `json:"set,omitempty"`
	Unset      []string          `json:"unset,omitempty"`
	NoACLs     *bool             `json:"no_acls,omitempty"`
	NoQuotas   *bool             `json:"no_quotas,omitempty"`
	SkipGaps   *bool             `json:"skip_gaps,omitempty"`
	Rate       *int64            `json:"rate,omitempty"`
	IntervalMs *int64            `json:"interval_ms,omitempty"`
	Paused     *bool             `json:"paused,omitempty"`
	// Setting one of SchemaRegistry and SchemaTopic clears the other.
	SchemaRegistry *string `json:"schema_registry,omitempty"`
	SchemaTopic    *string `json:"schema_topic,omitempty"`
	NoSchemas      *bool   `json:"no_schemas,omitempty"`
	// Rights must be a value that the operator can choose.
	Rights *model.MirrorRights `json:"rights,omitempty"`
	// NewLogin replaces the stored login with Request.Login.
	NewLogin bool `json:"new_login,omitempty"`
}

// ReplacesLogin reports whether Request.Login replaces the stored login. A new address always replaces it: otherwise a
// user could make the cluster send the stored credentials to a server of their choice.
func (u Update) ReplacesLogin() bool {
	newRegistry := u.SchemaRegistry != nil && *u.SchemaRegistry != ""
	return u.NewLogin || len(u.Source) > 0 || newRegistry
}

// Apply returns the spec with the changes.
func (u Update) Apply(s model.MirrorSpec) (next model.MirrorSpec) {
	if u.SchemaRegistry != nil || u.SchemaTopic != nil {
		s.SchemaRegistry, s.SchemaTopic = "", ""
	}
	// Decoding s too keeps the result from sharing memory with it. Nothing can fail: there are only strings, numbers and bools.
	for _, layer := range []any{s, u} {
		text, _ := json.Marshal(layer)
		_ = json.Unmarshal(text, &next)
	}
	if next.Settings == nil && len(u.Set) > 0 {
		next.Settings = map[string]string{}
	}
	maps.Copy(next.Settings, u.Set)
	for _, name := range u.Unset {
		delete(next.Settings, name)
	}
	return next
}

// Resume resumes a paused mirror, and retries its halted partitions.
type Resume struct {
	// SkipGaps lets each halted partition skip, once, records that the source has deleted before they were copied.
	SkipGaps bool `json:"skip_gaps,omitempty"`
	// Truncate lets each partition that has halted because the source has lost records save its own copies of them, cut
	// them off, and follow again. It does not apply to a later loss.
	Truncate bool `json:"truncate,omitempty"`
	// Recopy lets each partition that has halted because its copy differs from the source's log save all its records, and
	// copy that log anew.
	Recopy bool `json:"recopy,omitempty"`
	// Topics limits the command to the halted partitions of the topics with these names. A paused mirror is resumed as
	// a whole.
	Topics []string `json:"topics,omitempty"`
}

// ResumeResult lists the partitions that were halted, and do not follow the source after a Resume.
type ResumeResult struct {
	// Halted has those that are still halted, or halted again, each with the cause and the remedy.
	Halted []loss.Entry `json:"halted,omitempty"`
	// Retrying has those whose leaders have yet to find out whether they can go on, each with the reason.
	Retrying []loss.Entry `json:"retrying,omitempty"`
}

// Delete deletes a mirror. Its topics stay.
type Delete struct {
	// Accept must cover each stray fence that cannot be lifted.
	Accept loss.Consent `json:"accept,omitempty"`
}
