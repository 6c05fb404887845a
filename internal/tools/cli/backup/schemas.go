package backup

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/schema/serde"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

const withoutSchemas = "--no-schemas leaves the schemas out"

// saveSchemas saves the cluster's schema registry. It runs after the consistent cut is found, so the registry contains
// every schema id that a saved record uses.
func (s *saver) saveSchemas(ctx context.Context) error {
	if s.NoSchemas {
		s.manifest.Unsaved.Doubt(loss.KindSchema, withoutSchemas)
		return nil
	}
	progress := s.env.Progress("saving schemas", 0)
	defer progress.Done()
	state, err := schemacopy.Read(ctx, schemacopy.From{
		Registry: schemacopy.OfCluster(s.cluster), Progress: func(_ string, done, total int64) { progress.Set(done, total) },
	})
	progress.Done()
	switch {
	case errors.Is(err, schemaclient.ErrUnsupported):
		return nil
	case err != nil:
		return fmt.Errorf("read the schema registry: %w; %s", err, withoutSchemas)
	}
	for _, note := range state.Notes {
		s.env.Notef("Schemas: %s. DESCRIBE_CONFIGS on the cluster and DESCRIBE on all subjects allow all.", note)
		s.manifest.Unsaved.Doubt(loss.KindSchema, note)
	}
	if len(state.Entries) == 0 {
		return nil
	}
	s.manifest.Schemas = &archive.SchemasFile{Versions: state.Versions(), SomeTopics: len(s.Topics) > 0, Missing: state.Notes}
	s.manifest.Schemas.SHA256, err = s.dir.WriteSchemas(state.Entries)
	return err
}

// schemaUsage determines which saved schemas are needed when only some topics are restored. The subjects' names do not
// suffice for that, because a record may refer to a schema of any subject.
type schemaUsage struct {
	entries []stored.Entry
	// byID and byGUID find the schema versions with an id. They are read-only after construction.
	byID   map[int32][]stored.Key
	byGUID map[stored.GUID][]stored.Key

	mu   sync.Mutex
	used map[stored.Key]bool // the versions that must be restored
}

func newSchemaUsage(entries []stored.Entry) *schemaUsage {
	u := &schemaUsage{
		entries: entries, byID: map[int32][]stored.Key{}, byGUID: map[stored.GUID][]stored.Key{}, used: map[stored.Key]bool{},
	}
	for _, e := range entries {
		if s := e.Schema; s != nil {
			u.byID[s.ID] = append(u.byID[s.ID], e.Key)
			guids, _ := stored.GUIDsOf(s) // none for a schema without a GUID
			for _, guid := range guids {
				u.byGUID[guid] = append(u.byGUID[guid], e.Key)
			}
		}
	}
	return u
}

// addRecord marks the schemas that a record's key, value and headers refer to. It may be called concurrently.
func (u *schemaUsage) addRecord(topic string, r record.Record) {
	u.addID(topic, r.Key)
	u.addID(topic, r.Value)
	for _, h := range r.Headers {
		if h.Key == serde.HeaderName(true) || h.Key == serde.HeaderName(false) {
			u.addID(topic, h.Value)
		}
	}
}

// addID marks the schema that data refers to in Confluent's wire format: the byte 0 and a 4-byte id, or the byte 1 and
// a GUID. Other data is ignored.
func (u *schemaUsage) addID(topic string, data []byte) {
	var keys []stored.Key
	switch {
	case len(data) > 4 && data[0] == 0:
		keys = u.byID[int32(binary.BigEndian.Uint32(data[1:]))]
	case len(data) > len(stored.GUID{}) && data[0] == 1:
		keys = u.byGUID[stored.GUID(data[1:])]
	}
	if len(keys) == 0 || slices.ContainsFunc(keys, func(k stored.Key) bool { return topicOf(k.Subject) == topic }) {
		return // the topic's own subjects are restored anyway
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, key := range keys {
		u.used[key] = true
	}
}

// topicOf returns the topic that a subject is named after, or "".
func topicOf(subject string) string {
	_, name := stored.Split(subject)
	for _, suffix := range []string{"-key", "-value"} {
		if topic, ok := strings.CutSuffix(name, suffix); ok {
			return topic
		}
	}
	return ""
}

// needed returns the registry entries to restore: the topics' own subjects, the versions that their records use, all
// versions that those refer to, and the highest allocated ids. topics maps saved topic names to restored names.
func (u *schemaUsage) needed(topics map[string]string) []stored.Entry {
	subjects := map[string]bool{}
	for _, e := range slices.Backward(u.entries) { // visits a version before the versions that it refers to
		s := e.Schema
		if s == nil {
			continue
		}
		if u.used[e.Key] || topics[topicOf(e.Subject)] != "" {
			u.used[e.Key] = true
			subjects[e.Subject] = true
			for _, r := range s.References {
				u.used[stored.Target(e.Subject, r)] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(u.entries), func(e stored.Entry) bool {
		describesUsedSubject := e.Schema == nil && subjects[e.Subject]
		keep := e.Kind == stored.KindHighestID || u.used[e.Key] || describesUsedSubject
		return !keep
	})
}

// readSchemas reads the backup's schemas, unless a flag excludes them. topicsNamed is set if the command names topics.
func (r *restorer) readSchemas(m archive.Manifest, topicsNamed bool) (err error) {
	if m.Schemas == nil || r.NoSchemas || r.NoTopics {
		return nil
	}
	for _, note := range m.Schemas.Missing {
		r.env.Notef("The backup's schemas are incomplete: %s.", note)
	}
	onlySomeTopics := topicsNamed || m.Schemas.SomeTopics
	if r.schemas, err = r.dir.ReadSchemas(*m.Schemas); err == nil && onlySomeTopics {
		r.usage = newSchemaUsage(r.schemas)
	}
	return err
}

// chosenSchemas returns the registry entries to restore. The subjects of a renamed topic are restored under both names.
func (r *restorer) chosenSchemas() []stored.Entry {
	topics := map[string]string{}
	entries := r.schemas
	for _, t := range r.targets {
		topics[t.savedName] = t.Name
	}
	if r.usage != nil {
		entries = r.usage.needed(topics)
	}
	for _, e := range slices.Clone(entries) {
		if old := topicOf(e.Subject); topics[old] != "" && topics[old] != old {
			context, name := stored.Split(e.Subject)
			e.Subject = stored.Join(context, topics[old]+name[len(old):])
			if e.Schema != nil {
				e.Schema = new(*e.Schema)
				e.Schema.Subject = e.Subject
			}
			entries = append(entries, e)
		}
	}
	stored.Sort(entries)
	return entries
}

// planSchemas returns a plan that adds the missing schemas to the cluster's registry, after a dry run of that plan. It
// returns nil if there are no saved schemas to restore, or the cluster has no registry.
func (r *restorer) planSchemas(ctx context.Context) (*schemacopy.Plan, error) {
	if r.schemas == nil {
		return nil, nil
	}
	progress := r.env.Progress("comparing schemas", 0)
	defer progress.Done()
	registry := schemacopy.OfCluster(r.cluster)
	existing, err := schemacopy.Read(ctx, schemacopy.From{Registry: registry, OnlyExport: true})
	if errors.Is(err, schemaclient.ErrUnsupported) {
		r.env.Notef("The cluster has no schema registry of its own, so the backup's schemas are not restored.")
		r.schemas = nil
		return nil, nil
	}
	var plan *schemacopy.Plan
	if err == nil {
		plan = schemacopy.Compare(r.chosenSchemas(), existing.Entries, schemacopy.Restore)
		err = plan.Write(ctx, schemacopy.Writing{Target: registry, DryRun: true, Progress: progress.Set})
	}
	if err == nil {
		err = problemsOf(plan)
	}
	if err != nil {
		return nil, fmt.Errorf("the schemas cannot be restored: %w; %s", err, withoutSchemas)
	}
	return plan, nil
}

// restoreSchemas writes the planned schemas. It runs before the records are restored, since consumers need the schemas
// to decode them.
func (r *restorer) restoreSchemas(ctx context.Context, plan *schemacopy.Plan) error {
	if plan == nil {
		return nil
	}
	progress := r.env.Progress("restoring schemas", 0)
	defer progress.Done()
	err := plan.Write(ctx, schemacopy.Writing{Target: schemacopy.OfCluster(r.cluster), Progress: progress.Set})
	if err == nil {
		err = problemsOf(plan)
	}
	if err != nil {
		return fmt.Errorf("not all schemas are restored, and no topic is; run the command again: %w", err)
	}
	return nil
}

func problemsOf(plan *schemacopy.Plan) error {
	var texts []string
	for _, p := range plan.Problems {
		texts = append(texts, "("+p.String()+")")
	}
	if len(texts) == 0 {
		return nil
	}
	return errors.New(firstOf(texts))
}
