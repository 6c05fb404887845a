package meta

import "github.com/chronik/chronik/internal/kafka/model"

// ReversalNote returns the key of the mirror's note that says how far a topic is on its way back to the source.
func ReversalNote(topic model.TopicID) string { return "reversal/" + topic.String() }

// ReversalDone is the value of that note once the reversal is complete.
const ReversalDone = "done"

// Returned reports whether a topic with the mirror state m, which may be nil, has completed its way back to Kafka. It
// stays closed here, and the source owns it.
func (i *Image) Returned(topic model.TopicID, m *TopicMirror) bool {
	if m == nil || m.Phase != model.MirrorClosed {
		return false
	}
	mirror := i.Mirrors.ByName(m.Name)
	return mirror != nil && mirror.Notes[ReversalNote(topic)] == ReversalDone
}
