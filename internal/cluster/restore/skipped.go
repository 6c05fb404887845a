package restore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// skippedBytesMax limits the download of the object at skippedKey.
const skippedBytesMax = 256 << 20

func skippedKey(folder string) string { return folder + "/skipped" }

// skipped is what a restore goes on without. It is stored as JSON in the cluster's folder before the metadata is committed,
// because the repairs come after that. A later run can then report the same losses, and give up exactly those.
type skipped struct {
	// Point is the key of the restore point. The object may be left from a restore that was cancelled.
	Point string `json:"point"`
	// Topics names the topics that are left out altogether.
	Topics  []string         `json:"topics,omitempty"`
	Lost    []bucketjob.Loss `json:"lost"`
	Repairs []repair         `json:"repairs"`
}

// repair is damage in a remote log that stays in the store. The restored leader has to rebuild its manifests, and give up
// these offsets, so that consumers pass over them. A lost manifest is an empty range.
type repair struct {
	Topic     model.TopicID   `json:"topic"`
	Partition model.Partition `json:"partition"`
	gap
}

// skipped covers all topics of the point, also those that an earlier attempt has restored.
func (p *plan) skipped() skipped {
	lost := p.survey.losses()
	listed := bucketjob.Restored{Lost: lost[:min(len(lost), lossesMax)]}
	p.aborted.addTo(&listed)
	k := skipped{Point: p.point.Key, Topics: p.without, Lost: listed.Lost}
	for _, t := range p.point.Image.Topics.Sorted() {
		for n := range model.Partition(len(t.Partitions)) {
			id, l := partitionID{t.ID, n}, planLog(p.point, t, n)
			if l.localStart == l.start {
				continue // see topicRecords
			}
			if p.survey.manifests[id] != "" {
				k.Repairs = append(k.Repairs, repair{Topic: t.ID, Partition: n})
			}
			for _, d := range p.survey.lost[id] {
				if d.Start < l.localStart {
					k.Repairs = append(k.Repairs, repair{t.ID, n, gap{From: d.Start, End: min(d.End, l.localStart)}})
				}
			}
		}
	}
	return k
}

// repairsIn returns the repairs of the topics that an image still has.
func (k skipped) repairsIn(image *meta.Image) (all []bucketjob.Loss) {
	for _, r := range k.Repairs {
		if t := image.Topics.ByID(r.Topic); t != nil {
			all = append(all, bucketjob.Loss{Topic: t.Name, Partition: int32(r.Partition), From: int64(r.From), End: int64(r.End)})
		}
	}
	return all
}

// writeSkipped stores k, unless it is empty and no earlier attempt has stored anything else.
func (s *Service) writeSkipped(ctx context.Context, k skipped) error {
	if len(k.Topics)+len(k.Lost)+len(k.Repairs) == 0 {
		if earlier, err := s.readSkipped(ctx, k.Point); err != nil || earlier.Point == "" {
			return err
		}
	}
	folder, err := s.Folder.ID(ctx)
	if err != nil {
		return err
	}
	store, err := s.openRetrying(s.URL)
	if err != nil {
		return err
	}
	data, _ := json.Marshal(k) // cannot fail for these field types
	if err := store.Put(ctx, skippedKey(folder), data); err != nil && !errors.Is(err, objstore.ErrImmutable) {
		return fmt.Errorf("write %s: %w", skippedKey(folder), err)
	}
	return nil
}

// readSkipped returns what the restore of a point has skipped. It is zero if the object is missing or damaged, which leaves
// the damage to chronik cluster verify.
func (s *Service) readSkipped(ctx context.Context, point string) (k skipped, _ error) {
	folder := s.Relay.Image().Bucket.ID
	store, err := s.openRetrying(s.URL)
	if err != nil || folder == "" {
		return skipped{}, err
	}
	data, err := store.GetAll(ctx, skippedKey(folder), skippedBytesMax)
	if err != nil && !isDamage(err) {
		return skipped{}, fmt.Errorf("read %s: %w", skippedKey(folder), err)
	}
	if readable := json.Unmarshal(data, &k) == nil; !readable || k.Point != point {
		return skipped{}, nil
	}
	return k, nil
}
