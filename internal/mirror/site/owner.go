package site

import (
	"strconv"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// TakenBackNotes is the key prefix of the notes that TakenBackNote returns.
const TakenBackNotes = "taken-back/"

// OwnerOf returns the side that takes the writes to one of a mirror's topics. What a drill writes here is discarded, so
// its topics stay the source's.
func OwnerOf(mirror *meta.Mirror, t *meta.Topic) mirrorjob.Owner {
	if Returned(mirror, t) || TakenBack(mirror, t) || In(t, mirror.Name, model.MirrorPromoted) && mirror.Drills(t.ID) {
		return mirrorjob.OwnerSource
	}
	switch t.Mirror.Phase {
	case model.MirrorFollowing:
		return mirrorjob.OwnerSource
	case model.MirrorPromoted:
		return mirrorjob.OwnerHere
	default:
		return mirrorjob.OwnerNobody
	}
}

// HandedToMirror reports whether a promoted topic has been reversed to a chronik source. The source's own mirror then
// decides who owns it.
func HandedToMirror(mirror *meta.Mirror, t *meta.Topic) bool {
	return In(t, mirror.Name, model.MirrorPromoted) && ReversalOf(mirror, t) == Reversed
}

// TakenBackNote returns the note that makes TakenBack true. A later promotion here makes it obsolete.
func TakenBackNote(t *meta.Topic) (key, value string) {
	return TakenBackNotes + t.ID.String(), strconv.FormatInt(int64(t.Mirror.Since), 10)
}

// TakenBack reports whether the source was last seen to own a topic that is HandedToMirror.
func TakenBack(mirror *meta.Mirror, t *meta.Topic) bool {
	if !HandedToMirror(mirror, t) {
		return false
	}
	key, value := TakenBackNote(t)
	return mirror.Notes[key] == value
}

// FullyPromoted reports whether the mirror was promoted, and has no topic left that follows, is held, or is to be
// mirrored anew. Such a mirror copies nothing.
func (m *Mirror) FullyPromoted() bool {
	return len(m.Topics(model.MirrorFollowing, model.MirrorHeld)) == 0 && AnyPromoted(m.Meta()) && !AwaitsReturned(m.Image(), m.Meta())
}
