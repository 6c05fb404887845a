package restorepoint

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// unlisted is the coverage of a partition that is not in the newest point. It is never stored.
const unlisted point.Coverage = -1

// inventory is the active controller's record of what is in the store: the newest restore point without its image, plus
// the tail objects that failed rounds have uploaded since. For example, if the newest point has a partition up to 520
// and a failed round has uploaded [520, 530), the next round uploads from 530.
//
// Invariant: every tail object of a committed point either belongs to the previous point too, or was written in a later
// generation than the previous point. So the sweep can delete an older tail object that the oldest kept point does not
// list.
type inventory struct {
	point.Point
	// generation is the meta.Bucket.Generation for which the inventory is valid.
	generation int64
	// digest is the hash of the point's image; see digestOf.
	digest [sha256.Size]byte
	// dirty calls for a new point: a round has reached its upload step or dropped a tail, or a check has found an object lost.
	dirty bool
	// tails has the extent of each of the point's tails. Unlike the runs, it stays when they are dropped to be uploaded anew.
	tails map[partitionID]tailExtent
	// held indexes HeldBack.
	held map[partitionID]*point.HeldBack
	// upToDate is the last time at which the point was known to have all records of its covered partitions.
	upToDate model.Timestamp
}

// isCurrent reports whether the inventory is loaded and valid for the bucket's generation. inv may be nil.
func (inv *inventory) isCurrent(bucket *meta.Bucket) bool {
	return inv != nil && inv.generation == bucket.Generation
}

func inventoryOf(p *point.Point, image *meta.Image, generation int64) *inventory {
	inv := &inventory{Point: *p, generation: generation, digest: digestOf(image), tails: extentsOf(p), upToDate: p.Time}
	inv.Image, inv.held = nil, make(map[partitionID]*point.HeldBack)
	for i, h := range p.HeldBack {
		inv.held[partitionID{h.Topic, h.Partition}] = &p.HeldBack[i]
	}
	return inv
}

// digestOf hashes an image, to detect metadata changes that require a new point. It ignores the fields that committing
// a point changes, and the fields that a point does not store.
func digestOf(image *meta.Image) [sha256.Size]byte {
	rest := *image
	rest.Index = 0
	rest.Bucket.Generation = 1
	rest.Bucket.Newest = meta.RestorePoint{}
	rest.Bucket.Oldest = meta.RestorePoint{}
	rest.Mirrors = nil
	rest.Configs = rest.Configs.WithoutSecrets()
	return sha256.Sum256(meta.EncodeSnapshot(&rest))
}

// loadInventory reads the newest point. If that point is missing or damaged, the inventory is empty, and the next round
// uploads all tails again.
func (s *Service) loadInventory(ctx context.Context, bucket *meta.Bucket) (*inventory, error) {
	empty := &inventory{generation: bucket.Generation}
	empty.Partitions = make(map[model.TopicID][]point.Partition)
	if bucket.Newest.Key == "" {
		return empty, nil
	}
	p, err := s.readPoint(ctx, bucket.ID, bucket.Newest.Key)
	switch {
	case point.IsDamage(err):
		s.Logger.Warn("The newest restore point is missing or damaged; the next one does not build on it", "error", err)
		return empty, nil
	case err != nil:
		return nil, err
	}
	image, err := p.WithSecrets(s.Secret)
	if err != nil {
		image = p.Image // the secret has changed; the differing digest forces a new point, with the new secret
	}
	return inventoryOf(p, image, bucket.Generation), nil
}

func (s *Service) readPoint(ctx context.Context, folder, key string) (*point.Point, error) {
	return point.Read(ctx, s.Store(folder), key)
}

// partitionsOf returns the entries of a topic's partitions, after adding the missing ones as unlisted.
func (inv *inventory) partitionsOf(topic *meta.Topic) []point.Partition {
	for len(inv.Partitions[topic.ID]) < len(topic.Partitions) {
		inv.Partitions[topic.ID] = append(inv.Partitions[topic.ID], point.Partition{Coverage: unlisted})
	}
	return inv.Partitions[topic.ID]
}

// add records an uploaded tail object under the next sequence number, and returns its entry.
func (inv *inventory) add(u *upload, written model.Timestamp) *point.Tail {
	t := point.Tail{Key: u.key, Bytes: u.bytes, Written: written, Small: u.small}
	if n := len(inv.Tails); n > 0 {
		t.Sequence = inv.Tails[n-1].Sequence + 1
	}
	inv.Tails = append(inv.Tails, t)
	return &inv.Tails[len(inv.Tails)-1]
}

// firstWritten returns when the first object of a partition's tail was written. p must have a run.
func (inv *inventory) firstWritten(p *point.Partition) model.Timestamp {
	if i := inv.TailIndex(p.Runs[0].First); i < len(inv.Tails) {
		return inv.Tails[i].Written
	}
	return 0
}

// When copying stops or is delayed, a partition is no longer covered, but new points keep its tail: a setting must not
// make the sweep delete records. A kept tail does not grow. It ends when the log start or the remote log passes it, and
// until then is uploaded anew like any other, if it is old or lost.

// tailExtent describes a tail with the offsets [from, end). epoch is the leader epoch of the last one. runs is nil if
// an object may be lost.
type tailExtent struct {
	from, end model.Offset
	epoch     model.LeaderEpoch
	runs      []point.Run
}

func extentsOf(p *point.Point) map[partitionID]tailExtent {
	extents := make(map[partitionID]tailExtent)
	for topic, partitions := range p.Partitions {
		for n := range partitions {
			if part := &partitions[n]; len(part.Runs) > 0 {
				extents[partitionID{topic, model.Partition(n)}] = tailExtent{part.From, part.Uploaded(), part.Epoch, slices.Clone(part.Runs)}
			}
		}
	}
	return extents
}

// lastTail returns the newest point's tail of a partition, unless that no longer continues its remote log.
func (inv *inventory) lastTail(e *entry) tailExtent {
	if tail := inv.tails[e.id()]; tail.from <= e.stored.From {
		return tail
	}
	return tailExtent{}
}

// dropLost removes a lost tail object, with the tails that may have a piece in it.
func (inv *inventory) dropLost(t *point.Tail) {
	inv.DropTail(t)
	inv.dirty = true
	for id, tail := range inv.tails { // DropTail has also removed the objects that only these runs name
		tail.runs = nil
		inv.tails[id] = tail
	}
}

// lacksKeptTail reports whether the partition's kept tail has to be uploaded anew.
func (e *entry) lacksKeptTail() bool { return e.stored.Uploaded() < e.kept.end }

// dropTail gives up a partition's tail for good.
func (r *round) dropTail(e *entry) {
	r.inventory.dirty = r.inventory.dirty || len(e.stored.Runs) > 0
	e.stored.Runs, e.kept = nil, tailExtent{}
	delete(r.inventory.tails, e.id())
}

// uploadKeptTails is uploadTails for stepUploadKept.
func (s *Service) uploadKeptTails(ctx context.Context, r *request) (resp response) {
	for i := range r.tasks {
		t := &r.tasks[i]
		t.kept = true
		// Offsets above the high watermark would look as if compaction had removed them.
		resp.fail(s.onPartition(t, func(p *partition.Partition) error {
			m, err := highWatermark(p, t)
			if err == nil && m.offset < t.to {
				err = errors.New("the new leader does not know yet how much is committed")
			}
			return err
		}))
	}
	if resp.problem != "" {
		return resp
	}
	return s.uploadTails(ctx, r)
}
