package rules

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// The sweep is the garbage collection of the object store. It decides by the horizon: a committed metadata image that
// is not newer than the image of any kept restore point. If the horizon does not refer to an object, and the object can
// no longer be committed, then no later image refers to it either. So sweeping by an outdated horizon is safe.

// LogObject holds the fields that are encoded in the key of a data object or manifest.
type LogObject struct {
	Folder    string
	Topic     model.TopicID
	Partition model.Partition
	// Generation is the generation of the remote log that the object was written for.
	Generation int64
	// LeaderEpoch is the uploader's leader epoch, and Index the index of the uploader's metadata image.
	LeaderEpoch model.LeaderEpoch
	Index       uint64
}

// Folders returns the folders that may be swept: the cluster's own, and those that it has taken over after a restore.
func Folders(horizon *meta.Image) []string {
	if horizon.Bucket.ID == "" || horizon.Bucket.Restoring() {
		return nil
	}
	folders := []string{horizon.Bucket.ID}
	for _, s := range horizon.Bucket.Sources {
		if s.Owned {
			folders = append(folders, s.ID)
		}
	}
	return folders
}

// Settled reports whether an object can no longer be added to a remote log by a commit after the horizon. A settled
// object may be deleted unless the horizon's manifest refers to it (see RemoteLog).
//
// For example, the horizon has a partition at generation 7 in leader epoch 3. Of the objects uploaded under older
// images, one for generation 7 is settled, and so is one for generation 8 from epoch 2, whose commit the controller
// would skip. An object for generation 8 from epoch 3 may still be committed.
func Settled(horizon *meta.Image, o LogObject) bool {
	if o.Folder != horizon.Bucket.ID {
		return slices.Contains(Folders(horizon), o.Folder) // this cluster writes nothing there
	}
	switch t := TopicOf(horizon, o.Topic); {
	case o.Index >= horizon.Index: // the uploader may know a topic that the horizon does not have yet
		return false
	case t == nil: // the topic was purged
		return true
	case o.Partition < 0 || int(o.Partition) >= len(t.Partitions):
		return false
	default:
		return o.Generation <= t.RemoteOf(o.Partition).Generation || o.LeaderEpoch < t.Partitions[o.Partition].LeaderEpoch
	}
}

// NoteObsolete reports whether a note of damage is about a remote log that is gone, or is in a folder that was taken over.
// The other notes are deleted by their partitions' leaders.
func NoteObsolete(horizon *meta.Image, o LogObject) bool {
	if o.Folder != horizon.Bucket.ID {
		return slices.Contains(Folders(horizon), o.Folder)
	}
	return o.Index < horizon.Index && !RemoteLog(horizon, o).Exists()
}

// Ahead reports whether an object in the cluster's own folder was uploaded under metadata that is neither the given image
// nor an earlier one.
func Ahead(image *meta.Image, o LogObject) bool {
	switch t := TopicOf(image, o.Topic); {
	case o.Index > image.Index:
		return true
	case t == nil || t.Mirror != nil: // a mirror may have copied a purged topic anew, under the same id
		return false
	case o.Partition < 0 || int(o.Partition) >= len(t.Partitions):
		return true
	default:
		return o.Generation > t.RemoteOf(o.Partition).Generation+1 || o.LeaderEpoch > t.Partitions[o.Partition].LeaderEpoch
	}
}

// RemoteLog returns the horizon's remote log of an object's partition. A soft-deleted topic still has its remote logs.
func RemoteLog(horizon *meta.Image, o LogObject) *model.RemoteLog {
	if t := TopicOf(horizon, o.Topic); t != nil && o.Partition >= 0 {
		return t.RemoteOf(o.Partition)
	}
	return new(model.RemoteLog)
}

// TopicOf returns a live or soft-deleted topic, or nil.
func TopicOf(image *meta.Image, id model.TopicID) *meta.Topic {
	if deleted := image.SoftDeleted.ByID(id); deleted != nil {
		return &deleted.Topic
	}
	return image.Topics.ByID(id)
}

// RoundSettled reports whether a restore point or tail object, written in the given generation of meta.Bucket, can no
// longer be newly committed after the horizon's point. Such an object may be deleted, unless it is the horizon's point
// or one of that point's tail objects.
func RoundSettled(horizon *meta.Image, folder string, generation int64) bool {
	if folder != horizon.Bucket.ID {
		return slices.Contains(Folders(horizon), folder)
	}
	return generation <= horizon.Bucket.Generation
}
