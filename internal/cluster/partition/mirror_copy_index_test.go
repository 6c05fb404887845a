package partition

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// unseen returns the image after some records, which no node applies.
func unseen(t *testing.T, image *meta.Image, records ...meta.Record) *meta.Image {
	t.Helper()
	next, _, err := image.Apply(records, image.Index+1)
	require.NoError(t, err)
	return next
}

// copyRecords create topic t as a mirror does. Without a copy index, they are those of release 0.4.
func copyRecords(image *meta.Image, copyIndex bool) []meta.Record {
	only := []model.NodeID{self}
	records := []meta.Record{
		&meta.TopicRecord{ID: topicID, Name: "t"},
		&meta.PartitionRecord{Topic: topicID, Replicas: only, ISR: only, Leader: self},
		&meta.TopicMirrorRecord{Topic: topicID, Mirror: "m", Phase: model.MirrorFollowing, Since: model.Timestamp(image.Index)},
		mirroredLog(model.MirroredLog{Floor: controller.EpochJump}),
	}
	if copyIndex {
		records = append(records, &meta.CopyIndexRecord{Topic: topicID, CopyIndex: image.Index + 1})
	}
	return records
}

func (n *node) restartWith(t *testing.T, image *meta.Image) *node {
	t.Helper()
	require.NoError(t, n.set.Close())
	n.stop()
	next := newNode(t, n.fs)
	require.NoError(t, next.set.normalEpochs.load(next.set.Dirs.heldPartitions))
	next.image = image
	next.set.Apply(meta.Diff(nil, image), image)
	next.startDisk()
	return next
}

func TestANodeThatHasMissedTheEndOfACopyUsesNoneOfItsRecords(t *testing.T) {
	for _, name := range []string{"down", "cut off", "created by an earlier release", "created here", "down after the deletion"} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, vfs.NewMem())
			n.startDisk()
			n.apply(&meta.VersionRecord{Version: meta.Newest}, &meta.MirrorRecord{Name: "m"})
			if name == "created here" {
				n.create(self)
				n.commit("a")
			} else {
				n.apply(copyRecords(n.image, name != "created by an earlier release")...)
				n.mirror(n.partition(), sourceBatch(0, 1, nil))
			}
			wantEnd := func(want model.Offset) {
				t.Helper()
				if end := n.partition().log().EndOffset(); end != want || len(n.set.Dirs.softDeleted.byTopic) > 0 {
					t.Fatalf("the log ends at %d, want %d; soft-deleted: %v", end, want, n.set.Dirs.softDeleted.byTopic)
				}
			}
			n = n.restartWith(t, n.image)
			wantEnd(1)

			var end meta.Record = &meta.RemoveTopicRecord{ID: topicID}
			if name == "down after the deletion" {
				n.apply(&meta.SoftDeleteTopicRecord{ID: topicID})
				end = &meta.PurgeTopicRecord{ID: topicID}
			}
			image := unseen(t, n.image, end)
			image = unseen(t, image, copyRecords(image, true)...)
			if name == "cut off" {
				n.set.Apply(meta.Diff(n.image, image), image)
				n.image = image
			} else {
				n = n.restartWith(t, image)
			}
			wantEnd(0)

			n.mirror(n.partition(), sourceBatch(0, 2, nil))
			n = n.restartWith(t, n.image)
			wantEnd(2)
			// Neither a missing file nor a missing note is a reason to give the log up.
			require.NoError(t, n.fs.Remove("data/t-0/mirror-incarnation"))
			n = n.restartWith(t, n.image)
			wantEnd(2)
			n = n.restartWith(t, unseen(t, n.image, phase(model.MirrorPromoted), &meta.MirrorRecord{Name: "m", Remove: true}))
			wantEnd(2)
		})
	}
}
