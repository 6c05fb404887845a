package rules

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// The sweep goes by the horizon: a committed image that is not newer than that of any kept restore point. What the horizon
// neither needs nor can come to need, no later image needs. That stays true, so a sweep by an old horizon does no harm.

// LogObject is what the key of a data object or a manifest says.
type LogObject struct {
	Folder    string
	Topic     model.TopicID
	Partition model.Partition
	// Generation is that of the remote log that the object was written for.
	Generation int64
	// LeaderEpoch and Index are those of the uploader's image.
	LeaderEpoch model.LeaderEpoch
	Index       uint64
}

// Folders returns the folders that may be swept.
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

// Settled reports whether no commit after the horizon can add an object to a remote log. A settled object may be deleted,
// unless the manifest of RemoteLog names it.
func Settled(horizon *meta.Image, o LogObject) bool {
	if o.Folder != horizon.Bucket.ID {
		return slices.Contains(Folders(horizon), o.Folder) // this cluster writes nothing there
	}
	switch t := topicOf(horizon, o.Topic); {
	case o.Index >= horizon.Index:
		return false
	case t == nil:
		return true
	case o.Partition < 0 || int(o.Partition) >= len(t.Partitions):
		return false
	default:
		return o.Generation <= t.RemoteOf(o.Partition).Generation || o.LeaderEpoch < t.Partitions[o.Partition].LeaderEpoch
	}
}

// RemoteLog returns the horizon's remote log of an object's partition. A soft-deleted topic still has its remote logs.
func RemoteLog(horizon *meta.Image, o LogObject) *model.RemoteLog {
	if t := topicOf(horizon, o.Topic); t != nil && o.Partition >= 0 {
		return t.RemoteOf(o.Partition)
	}
	return new(model.RemoteLog)
}

func topicOf(image *meta.Image, id model.TopicID) *meta.Topic {
	if deleted := image.SoftDeleted.ByID(id); deleted != nil {
		return &deleted.Topic
	}
	return image.Topics.ByID(id)
}

// RoundSettled is Settled for a restore point or a tail object that was written in a generation of meta.Bucket. It may
// be deleted unless it is the horizon's point, or that point names it.
func RoundSettled(horizon *meta.Image, folder string, generation int64) bool {
	if folder != horizon.Bucket.ID {
		return slices.Contains(Folders(horizon), folder)
	}
	return generation <= horizon.Bucket.Generation
}
