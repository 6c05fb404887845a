package controller

import (
	"encoding/binary"
	"maps"
	"math"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// The limits of mirrors, which keep the metadata small.
const (
	mirrorsMax = 64
	// MirrorNotesBytesMax bounds the keys and values of one mirror's notes, and CheckpointBytesMax a checkpoint's Detail.
	MirrorNotesBytesMax = 8 << 20
	CheckpointBytesMax  = 4 << 20
)

// Mirrored batches keep the source's producer ids. To avoid collisions, a cluster that creates a mirror raises its own
// producer ids by a distance between these bounds. The distance is random, because the source may be a chronik cluster
// that has raised its ids too.
const (
	producerJumpMin = meta.ProducerJumpMin
	producerJumpMax = 1 << 52
)

var mirrorName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}$`)

// MirrorChanged is the result of the commands that change a mirror as a whole.
type MirrorChanged struct{}

// findMirror returns a mirror, or an error for the client.
func findMirror(image *meta.Image, name string) (*meta.Mirror, error) {
	if m := image.Mirrors.ByName(name); m != nil {
		return m, nil
	}
	return nil, wire.Errorf(kerr.ResourceNotFound, "there is no mirror %q; chronik mirror list shows the existing mirrors", name)
}

// CreateMirror creates a mirror without topics.
type CreateMirror struct {
	Mirror   string
	Spec     model.MirrorSpec
	SourceID string
	Login    []byte
}

// Name implements Command.
func (CreateMirror) Name() string { return "CreateMirror" }

// Decide implements Command.
func (c CreateMirror) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	switch {
	case image.Bucket.Restoring():
		return nil, nil, errRestoring()
	case !mirrorName.MatchString(c.Mirror):
		return nil, nil, wire.Errorf(kerr.InvalidRequest,
			"%.80q cannot name a mirror: use up to 64 letters, digits, '.', '_' and '-', and begin with a letter or a digit",
			c.Mirror)
	case image.Mirrors.ByName(c.Mirror) != nil:
		return nil, nil, wire.Errorf(kerr.DuplicateResource,
			"there is a mirror %q already; change it with chronik mirror update", c.Mirror)
	case image.Mirrors.Len() >= mirrorsMax:
		return nil, nil, wire.Errorf(kerr.PolicyViolation, "a cluster has at most %d mirrors; delete one", mirrorsMax)
	case c.SourceID != "" && c.SourceID == image.ClusterID:
		return nil, nil, wire.Errorf(kerr.InvalidRequest,
			"the source has this cluster's own id, %s: give the address of the other cluster", c.SourceID)
	}
	records, err := jumpProducerIDs(image, env, 0)
	if err != nil {
		return nil, nil, err
	}
	created := &meta.MirrorRecord{
		Name: c.Mirror, Spec: c.Spec, SourceID: c.SourceID, Login: c.Login, Created: model.TimestampOf(env.Now),
	}
	return append(records, created), MirrorChanged{}, nil
}

// RaiseProducerIDs moves the cluster's producer ids far above one that a source has used.
type RaiseProducerIDs struct{ Above model.ProducerID }

// Name implements Command.
func (RaiseProducerIDs) Name() string { return "RaiseProducerIDs" }

// Decide implements Command.
func (c RaiseProducerIDs) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	if image.Mirrors == nil || c.Above < image.Mirrors.Producers().First {
		return nil, MirrorChanged{}, nil
	}
	records, err := jumpProducerIDs(image, env, c.Above)
	if err != nil {
		return nil, nil, err
	}
	return records, MirrorChanged{}, nil
}

// jumpProducerIDs returns the records that start a new range of producer ids, at a random distance beyond both the
// allocated ids and above.
func jumpProducerIDs(image *meta.Image, env Env, above model.ProducerID) ([]meta.Record, error) {
	used := max(image.NextProducerID, above)
	if used > math.MaxInt64-2*producerJumpMax {
		return nil, wire.Errorf(kerr.UnknownServerError, "all producer ids have been handed out")
	}
	random := env.NewID()
	own := image.Mirrors.Producers()
	if own.First == 0 {
		own.Earlier = image.NextProducerID
	}
	// The bits that count restores must keep their value. Copying them changes first by less than producerJumpMin in
	// either direction, so the random distance leaves that margin at both ends.
	first := used + 2*producerJumpMin + model.ProducerID(binary.BigEndian.Uint64(random[8:])%(producerJumpMax-3*producerJumpMin))
	own.First = first&^restoresBits | image.NextProducerID&restoresBits
	return []meta.Record{&meta.ProducerRangeRecord{ProducerRange: own}, &meta.ProducerIDsRecord{Next: own.First, Node: model.NoNode}}, nil
}

// AlterMirror replaces a mirror's spec, and its login if SetLogin is set.
type AlterMirror struct {
	Mirror   string
	Spec     model.MirrorSpec
	SetLogin bool
	Login    []byte
}

// Name implements Command.
func (AlterMirror) Name() string { return "AlterMirror" }

// Decide implements Command.
func (c AlterMirror) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	m, err := findMirror(image, c.Mirror)
	if err != nil {
		return nil, nil, err
	}
	record := m.Record()
	record.Spec = c.Spec
	if c.SetLogin {
		record.Login = c.Login
	}
	return []meta.Record{record}, MirrorChanged{}, nil
}

// NoteMirror changes a mirror's notes. Of several changes to one note, the last counts.
type NoteMirror struct {
	Mirror string
	Notes  []meta.NoteChange
}

// Name implements Command.
func (NoteMirror) Name() string { return "NoteMirror" }

// Decide implements Command.
func (c NoteMirror) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	m, err := findMirror(image, c.Mirror)
	if err != nil {
		return nil, nil, err
	}
	values := make(map[string]string, len(c.Notes))
	for _, change := range c.Notes {
		values[change.RawKey] = change.Value
	}
	var records []meta.Record
	growth := 0
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if value := values[key]; value != m.RawNotes[key] {
			records = append(records, &meta.MirrorNoteRecord{Mirror: m.Name, Key: key, Value: value})
			growth += noteBytes(key, value) - noteBytes(key, m.RawNotes[key])
		}
	}
	if growth > 0 && MirrorNotesBytes(m)+growth > MirrorNotesBytesMax {
		return nil, nil, wire.Errorf(kerr.PolicyViolation,
			"mirror %q would have to remember more than %d bytes about groups, ACLs and quotas; split it into several",
			m.Name, MirrorNotesBytesMax)
	}
	return records, MirrorChanged{}, nil
}

// MirrorNotesBytes returns the size of a mirror's notes, which MirrorNotesBytesMax limits.
func MirrorNotesBytes(m *meta.Mirror) (size int) {
	for key, value := range m.RawNotes {
		size += noteBytes(key, value)
	}
	return size
}

func noteBytes(key, value string) int {
	if value == "" {
		return 0
	}
	return len(key) + len(value)
}

// DeleteMirror deletes a mirror whose topics are all promoted or deleted.
type DeleteMirror struct{ Mirror string }

// Name implements Command.
func (DeleteMirror) Name() string { return "DeleteMirror" }

// Decide implements Command.
func (c DeleteMirror) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	m, err := findMirror(image, c.Mirror)
	if err != nil {
		return nil, nil, err
	}
	var records []meta.Record
	for _, t := range image.Topics.OfMirror(m.Name) {
		if t.ReadOnly() {
			return nil, nil, wire.Errorf(kerr.PolicyViolation,
				"topic %q still belongs to mirror %q: promote the mirror, fail it over, "+
					"or pause it and delete its topics", t.Name, m.Name)
		}
		record := t.Mirror.Record(t.ID)
		record.Mirror = ""
		records = append(records, record)
	}
	return append(records, &meta.MirrorRecord{Name: m.Name, Remove: true}), MirrorChanged{}, nil
}

// SetMirrorCheckpoint replaces a mirror's checkpoint, or removes it if Checkpoint is nil. A checkpoint is rejected if
// it is older than the stored one, covers a topic that is no longer following, or was made for other held topics. So a
// failover that has held its topics finds the same state for them when it is repeated.
type SetMirrorCheckpoint struct {
	Mirror     string
	Checkpoint *model.MirrorCheckpoint
	// Held has the result of HeldInCheckpoint. These topics keep their offsets from the stored checkpoint.
	Held []model.TopicID
}

// HeldInCheckpoint returns the topics that get no new checkpoints but may still need the stored one, sorted by name:
// those that are held, and those that have failed over in a drill.
func HeldInCheckpoint(image *meta.Image, mirror string) []*meta.Topic {
	return slices.DeleteFunc(image.Topics.OfMirror(mirror), func(t *meta.Topic) bool {
		return t.Mirror.Phase == model.MirrorFollowing || t.Mirror.Phase != model.MirrorHeld && !image.StateOf(t).InDrill()
	})
}

// Name implements Command.
func (SetMirrorCheckpoint) Name() string { return "SetMirrorCheckpoint" }

// Decide implements Command.
func (c SetMirrorCheckpoint) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	m, err := findMirror(image, c.Mirror)
	if err != nil {
		return nil, nil, err
	}
	record := &meta.MirrorCheckpointRecord{Mirror: m.Name, Checkpoint: c.Checkpoint}
	if c.Checkpoint == nil {
		return []meta.Record{record}, MirrorChanged{}, nil
	}
	if err := c.check(image, m); err != nil {
		return nil, nil, err
	}
	if len(c.Held) > 0 && m.Checkpoint != nil {
		record.Checkpoint = &model.MirrorCheckpoint{Time: c.Checkpoint.Time, Detail: c.Checkpoint.Detail, Topics: model.MirrorCheckpointTopics{}}
		maps.Copy(record.Checkpoint.Topics, c.Checkpoint.Topics)
		for _, id := range c.Held {
			if t, ok := m.Checkpoint.Topics[id]; ok {
				record.Checkpoint.Topics[id] = t
			}
		}
	}
	return []meta.Record{record}, MirrorChanged{}, nil
}

func (c SetMirrorCheckpoint) check(image *meta.Image, m *meta.Mirror) error {
	next := c.Checkpoint
	outdated := m.Checkpoint != nil && next.Time < m.Checkpoint.Time
	if len(next.Detail) > CheckpointBytesMax || outdated {
		return wire.Errorf(kerr.InvalidRequest, "the checkpoint is outdated, or has more than %d bytes", CheckpointBytesMax)
	}
	for id, t := range next.Topics {
		topic := image.Topics.ByID(id)
		deleted := topic == nil
		following := !deleted && topic.MirroredBy(m.Name) && topic.Mirror.Phase == model.MirrorFollowing
		noLongerCopied := !deleted && !following
		if len(t.Starts) != len(t.Ends) || noLongerCopied {
			return wire.Errorf(kerr.InvalidRequest, "the checkpoint is malformed, or has a topic that is no longer copied")
		}
	}
	sameID := func(t *meta.Topic, id model.TopicID) bool { return t.ID == id }
	if !slices.EqualFunc(HeldInCheckpoint(image, m.Name), c.Held, sameID) {
		return wire.Errorf(kerr.InvalidRequest, "other topics are held than when the checkpoint was taken")
	}
	return nil
}
