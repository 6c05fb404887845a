package controller

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

func TestACopyAnewDropsOnlyARemoteLogThatIsAlsoOnDisk(t *testing.T) {
	for _, evicted := range []model.Offset{0, 60} {
		c := newTiered(t, false)
		c.evict(evicted)
		must[MirrorChanged](c.cluster, CreateMirror{Mirror: "m"})
		must[TopicsMirrored](c.cluster, MirrorTopics{Mirror: "m", Topics: []MirrorTopic{{Name: "t", ID: c.id, Partitions: 1, Adopt: true}}})
		accepted := func(change MirroredLogChange) bool {
			change.Topic = c.id
			change.Cut = new(model.Offset(0))
			return must[TopicsMirrored](c.cluster, AlterMirroredLogs{Node: model.NoNode, Changes: []MirroredLogChange{change}}).Errors[0] == nil
		}
		if accepted(MirroredLogChange{}) || accepted(MirroredLogChange{Anew: true, Halt: new("")}) {
			t.Error("a plain cut reaches into the store, or a held partition is cut for an earlier decision")
		}
		if ok := accepted(MirroredLogChange{Anew: true}); ok != (evicted == 0) || c.topic().RemoteOf(0).Exists() == ok {
			t.Errorf("with the local start %d: %v, %+v", evicted, ok, c.topic().RemoteOf(0))
		}
	}
}
