package meta

import "github.com/chronik/chronik/internal/kafka/model"

// HasDrills reports whether every node protects the topics of a drill.
func (v Version) HasDrills() bool { return v >= Version5 }

// DrillNote returns the key of the mirror's note that exists while a topic is in a drill. It is written before the
// topic fails over, and removed after it follows again.
func DrillNote(topic model.TopicID) string { return "drill/" + topic.String() }

// Drills reports whether a topic is in a drill of the mirror, which may be nil. Such a topic is writable for a while,
// but still belongs to the source: its records below MirroredLog.End must stay as they are, and the rest is discarded.
func (m *Mirror) Drills(topic model.TopicID) bool { return m != nil && m.Notes[DrillNote(topic)] != "" }

// InDrill reports whether a topic is in a drill of its mirror.
func (i *Image) InDrill(t *Topic) bool {
	return t.Mirror != nil && i.Mirrors.ByName(t.Mirror.Name).Drills(t.ID)
}
