package site

import (
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// OwnerOf returns the side that takes the writes to one of a mirror's topics. What a drill writes here is discarded, so
// its topics stay the source's.
func OwnerOf(mirror *meta.Mirror, t *meta.Topic) mirrorjob.Owner {
	if Returned(mirror, t) || In(t, mirror.Name, model.MirrorPromoted) && mirror.Drills(t.ID) {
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
