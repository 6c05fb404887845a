package restore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// The objects that a restore writes below this cluster's folder if it goes on without records, and the limit of their download.
const (
	skippedObject = "/skipped"
	// leftOutObject lists the topics that lose records, one in a line. No metadata names their objects, so a take-over would let
	// the sweep delete them.
	leftOutObject   = "/left-out"
	skippedBytesMax = 256 << 20
)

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
	for id, t := range partitionsOf(p.point.Image.Topics.Sorted()) {
		l := p.logOf(t, id.partition)
		if l.localStart == l.start {
			continue // see topicRecords
		}
		if p.survey.manifests[id] != "" {
			k.Repairs = append(k.Repairs, repair{Topic: t.ID, Partition: id.partition})
		}
		for _, d := range p.survey.lost[id] {
			if d.Start < l.localStart {
				k.Repairs = append(k.Repairs, repair{t.ID, id.partition, gap{From: d.Start, End: min(d.End, l.localStart)}})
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

// writeSkipped stores what a plan skips, unless that is nothing and no earlier attempt has stored anything else.
func (s *Service) writeSkipped(ctx context.Context, p *plan) error {
	if topics := slices.Concat(p.without, p.survey.damagedTopics()); len(topics) > 0 {
		if err := s.putOwn(ctx, leftOutObject, []byte(strings.Join(topics, "\n")+"\n")); err != nil {
			return err
		}
	}
	k := p.skipped()
	if len(k.Topics)+len(k.Lost)+len(k.Repairs) == 0 {
		if earlier, err := s.readSkipped(ctx, k.Point); err != nil || earlier.Point == "" {
			return err
		}
	}
	data, _ := json.Marshal(k) // cannot fail for these field types
	return s.putOwn(ctx, skippedObject, data)
}

// putOwn writes an object below this cluster's folder. If the store forbids overwriting, that of an earlier attempt stays.
func (s *Service) putOwn(ctx context.Context, object string, data []byte) error {
	folder, err := s.Folder.ID(ctx)
	if err != nil {
		return err
	}
	if err := s.ownStore().Put(ctx, folder+object, data); err != nil && !errors.Is(err, objstore.ErrImmutable) {
		return fmt.Errorf("write %s: %w", folder+object, err)
	}
	return nil
}

// readSkipped returns what the restore of a point has skipped. It is zero if the object is missing or damaged, which leaves
// the damage to chronik cluster verify.
func (s *Service) readSkipped(ctx context.Context, key string) (k skipped, _ error) {
	folder := s.Relay.Image().Bucket.ID
	if folder == "" {
		return skipped{}, nil
	}
	data, err := s.ownStore().GetAll(ctx, folder+skippedObject, skippedBytesMax)
	if err != nil && !point.IsDamage(err) {
		return skipped{}, fmt.Errorf("read %s: %w", folder+skippedObject, err)
	}
	if readable := json.Unmarshal(data, &k) == nil; !readable || k.Point != key {
		return skipped{}, nil
	}
	return k, nil
}

// readLeftOut returns the topics of which a later restore of the chain has left records in a folder that is taken for the first time.
func (s *Service) readLeftOut(ctx context.Context, p *takeOverPlan) (topics []string, _ error) {
	storeOf := s.route(p.sources, outageMax)
	unread := slices.DeleteFunc([]string{p.own}, func(folder string) bool { return folder == "" })
	for _, source := range p.sources {
		if f := findFolder(p.taken, source.ID); f != nil && !source.Owned && !slices.ContainsFunc(p.ownersOf(f), p.isOurs) {
			for _, folder := range unread {
				data, err := storeOf(folder).GetAll(ctx, folder+leftOutObject, skippedBytesMax)
				if err != nil && !errors.Is(err, objstore.ErrNotFound) {
					return nil, fmt.Errorf("read %s: %w", folder+leftOutObject, err)
				}
				topics = append(topics, strings.Fields(string(data))...)
			}
			unread = nil
		}
		unread = append(unread, source.ID)
	}
	return slices.Compact(slices.Sorted(slices.Values(topics))), nil
}
