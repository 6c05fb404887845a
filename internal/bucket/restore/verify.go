package restore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/printable"
)

const (
	// logsAtOnce is the number of remote logs that are checked concurrently. With --read-all, downloadsMax applies instead.
	logsAtOnce = 16
	// findingsMax limits the findings in the result. Further findings are only counted.
	findingsMax = 1000
	// roundsMax limits how often a remote log or restore point is checked if the cluster keeps replacing it.
	roundsMax = 4
	// verifyPatience is how long a request that fails is repeated.
	verifyPatience = 10 * time.Second
)

// verification is the state of one `chronik cluster verify` job. It never lists the store, since a listing may be stale.
//
// The cluster keeps committing manifests and deleting objects during the job, so an object may be missing legitimately.
// A fault is reported only if metadata that was read after the fault was seen still refers to the object.
type verification struct {
	*Service
	storeOf  func(key string) objstore.Store
	reader   *tier.Bucket
	readAll  bool
	progress *jobs.Tracker
	// suspected has the offsets that the leaders know to be damaged. They are downloaded even without --read-all.
	suspected map[partitionID][]tiering.Range

	mu     sync.Mutex
	result bucketjob.Verified
	// checked maps each partition to the version of its remote log that was checked.
	checked map[partitionID]*model.RemoteLog
}

// verify checks the remote logs of one topic, or those of all topics and the newest restore point.
func (s *Service) verify(ctx context.Context, progress *jobs.Tracker, q bucketjob.Verify) (*bucketjob.Verified, error) {
	if len(q.AcceptLoss) > 0 {
		if err := s.acceptLoss(ctx, progress, q.AcceptLoss); err != nil {
			return nil, err
		}
	}
	image, err := s.Relay.Newest(ctx)
	if err != nil {
		return nil, err
	}
	storeOf := s.route(image.Bucket.Sources, verifyPatience)
	v := &verification{
		Service: s, storeOf: storeOf, reader: logReader(storeOf), readAll: q.ReadAll, progress: progress,
		checked:   make(map[partitionID]*model.RemoteLog),
		result:    bucketjob.Verified{ReadAll: q.ReadAll, Topics: []bucketjob.VerifiedTopic{}, Findings: []bucketjob.Finding{}},
		suspected: s.askLeaders(ctx, image),
	}
	v.result.Accepted, v.result.Account = q.AcceptLoss, bucketjob.AccountOf(q.AcceptLoss...)
	topics := heldTopics(image)
	if q.Topic != "" {
		if topics = slices.DeleteFunc(topics, func(t *meta.Topic) bool { return t.Name != q.Topic }); len(topics) == 0 {
			return nil, fmt.Errorf("there is no topic %q", q.Topic)
		}
	}
	if err = v.checkTopics(ctx, image, topics); err == nil && q.Topic == "" {
		err = v.checkNewestPoint(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("the verification has stopped: %w", err)
	}
	v.checkFolder(ctx, image.Bucket.ID)
	slices.SortFunc(v.result.Lost, compareLosses)
	slices.SortStableFunc(v.result.Findings, func(a, b bucketjob.Finding) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return &v.result, nil
}

// checkFolder reports a doubt about the store. Nothing counts as lost then: a mount may be absent.
func (v *verification) checkFolder(ctx context.Context, folder string) {
	_ = v.Folder.Confirm(ctx) // what it finds becomes the doubt
	_, doubt := v.Folder.Doubt()
	if doubt == nil {
		return
	}
	v.result.Lost = nil
	v.result.Problems++
	v.result.Findings = slices.Insert(v.result.Findings, 0, pointFinding(tiering.MarkerKey(folder), doubt.Error(), ""))
	for i := range v.result.Findings {
		v.result.Findings[i].Remedy = "Settle the first problem, and verify again. Until then nothing is repaired, and no record leaves a disk."
	}
}

func (v *verification) newGroup(ctx context.Context) (*errgroup.Group, context.Context) {
	group, ctx := errgroup.WithContext(ctx)
	if v.readAll {
		group.SetLimit(downloadsMax)
	} else {
		group.SetLimit(logsAtOnce)
	}
	return group, ctx
}

func (v *verification) checkTopics(ctx context.Context, image *meta.Image, topics []*meta.Topic) error {
	var objects int64
	topics = slices.DeleteFunc(topics, func(t *meta.Topic) bool {
		row := bucketjob.VerifiedTopic{Name: t.Name, Deleted: image.Topics.ByID(t.ID) == nil}
		for n := range model.Partition(len(t.Partitions)) {
			if log := t.RemoteOf(n); log.Exists() {
				row.Partitions++
				row.Objects += log.Objects
				row.Bytes += log.Bytes
			}
		}
		if row.Partitions > 0 {
			v.result.Topics = append(v.result.Topics, row)
			objects += row.Objects
		}
		return row.Partitions == 0
	})
	v.progress.Set("checking objects", 0, objects)
	group, ctx := v.newGroup(ctx)
	for i, t := range topics {
		for n := range model.Partition(len(t.Partitions)) {
			group.Go(func() error {
				log, faults, err := v.checkPartition(ctx, t, n)
				if len(faults) > 0 {
					v.tellLeader(ctx, t.ID, n, faults)
				}
				name := model.TopicPartition{Topic: t.Name, Partition: n}
				damage := tiering.Classify(name, faults, t.StartOf(n), log.LocalStart)
				v.mu.Lock()
				defer v.mu.Unlock()
				v.checked[partitionID{t.ID, n}] = log
				v.result.Topics[i].Problems += len(damage)
				for _, d := range damage {
					v.addDamageLocked(image, t, d)
				}
				return err
			})
		}
	}
	return group.Wait()
}

// checkPartition checks a partition's remote log, and returns the last checked version and its faults. If there are
// faults and the manifest has changed meanwhile, the new version is checked, and only faults that persist are reported.
func (v *verification) checkPartition(
	ctx context.Context, t *meta.Topic, n model.Partition,
) (*model.RemoteLog, []tier.Damage, error) {
	log := t.RemoteOf(n)
	before := map[string]bool{}
	for round := 1; ; round++ {
		faults, err := v.reader.Check(ctx, log, tier.Check{
			From: t.StartOf(n), To: log.End, Deep: v.readAll, Checked: func() { v.progress.Add(1) },
			Suspect: func(o tier.Object) bool {
				return slices.ContainsFunc(v.suspected[partitionID{t.ID, n}], func(r tiering.Range) bool { return r.From < o.End && o.Start < r.End })
			},
		})
		if err != nil || len(faults) == 0 {
			return log, nil, err
		}
		image, err := v.Relay.Newest(ctx)
		if err != nil {
			return log, nil, err
		}
		now := cmp.Or(rules.TopicOf(image, t.ID), new(meta.Topic)).RemoteOf(n)
		if now.Manifest == log.Manifest {
			return log, faults, nil
		}
		again := slices.DeleteFunc(slices.Clone(faults), func(f tier.Damage) bool { return !before[f.Key] })
		if len(again) == len(faults) || round == roundsMax {
			return log, again, nil
		}
		for _, f := range faults {
			before[f.Key] = true
		}
		log = now
	}
}

// heldTopics returns the live and the soft-deleted topics.
func heldTopics(image *meta.Image) []*meta.Topic {
	topics := image.Topics.Sorted()
	for _, deleted := range image.SoftDeleted.Sorted() {
		topics = append(topics, &deleted.Topic)
	}
	return topics
}

func (v *verification) addLocked(f bucketjob.Finding) {
	v.result.Problems++
	if len(v.result.Findings) < findingsMax {
		v.result.Findings = append(v.result.Findings, f)
	}
}

const remedyRecover = "Bring the object back from the store's versions, or from a copy of the bucket."

// addDamageLocked adds the finding for damage in a partition's remote log, with what an operator can do about it.
func (v *verification) addDamageLocked(image *meta.Image, t *meta.Topic, d tiering.Damage) {
	f := bucketjob.Finding{Topic: t.Name, Partition: int32(d.Partition.Partition), Key: d.Key, Problem: d.String()}
	switch {
	case image.Topics.ByID(t.ID) == nil:
		f.Remedy = "A deleted topic is not repaired. If you undelete it, verify it again."
	case d.Manifest:
		f.Remedy = "The partition's leader rebuilds the manifest. Verify again in a moment, which also checks the objects that it lists."
	case !d.Lost:
		f.Remedy = "The disks have these records, and the partition's leader copies them again. Verify again in a moment."
	default:
		f.Remedy = "No disk has these records, and consumers stop at them. " + remedyRecover +
			" Otherwise give up exactly these offsets: " + printable.Command("chronik cluster verify %s --accept-loss", t.Name)
		if folderOf(d.Key) != image.Bucket.ID {
			f.Remedy = "The object is in the folder of the cluster that this one was restored from, which may have deleted it. " +
				"Check that every node can reach that folder. " + f.Remedy
		}
		v.addLossLocked(bucketjob.Loss{Topic: t.Name, Partition: f.Partition, From: int64(d.Start), End: int64(d.End)})
	}
	v.addLocked(f)
}

func (v *verification) addLossLocked(l bucketjob.Loss) {
	lost := v.result.Lost
	if last := len(lost) - 1; last >= 0 && lost[last].Topic == l.Topic && lost[last].Partition == l.Partition && lost[last].End == l.From {
		lost[last].End = l.End
	} else if len(lost) < findingsMax {
		v.result.Lost = append(lost, l)
	}
}

// remedyNextPoint is the remedy for a damaged restore point.
const remedyNextPoint = "The cluster writes a new restore point within remote.sweep.interval.ms. Until then, restore with --at."

// checkNewestPoint checks the newest restore point, and all objects that a restore from it would need.
func (v *verification) checkNewestPoint(ctx context.Context) error {
	for range roundsMax {
		name, ok := point.ParseKey(v.Relay.Image().Bucket.Newest.Key)
		if !ok {
			return nil
		}
		findings, err := v.checkPoint(ctx, name)
		if err != nil {
			return err
		}
		if len(findings) > 0 {
			image, err := v.Relay.Newest(ctx)
			if err != nil {
				return err
			}
			if oldest, _ := point.ParseKey(image.Bucket.Oldest.Key); oldest.Generation > name.Generation {
				continue // the point has expired during the check, so the sweep may have deleted its objects
			}
		}
		v.mu.Lock()
		defer v.mu.Unlock()
		v.result.Point = new(describePoint(name))
		for _, f := range findings {
			v.addLocked(f)
		}
		return nil
	}
	return nil
}

func pointFinding(key, problem, remedy string) bucketjob.Finding {
	return bucketjob.Finding{Partition: -1, Key: key, Problem: problem, Remedy: remedy}
}

func (v *verification) checkPoint(ctx context.Context, name point.Name) (findings []bucketjob.Finding, _ error) {
	p, err := point.Read(ctx, v.storeOf(name.Key), name.Key)
	if point.IsDamage(err) {
		return []bucketjob.Finding{pointFinding(name.Key, name.Key+" "+point.ProblemOf(err), remedyNextPoint)}, nil
	}
	if err != nil {
		return nil, err
	}
	if _, err := p.WithSecrets(v.Secret); err != nil {
		findings = append(findings, pointFinding(name.Key, fmt.Sprintf("node %d cannot decrypt the users", v.Relay.Node),
			"Give all nodes the same remote.restore.secret.key."))
	}
	ofTails, err := v.checkTails(ctx, p)
	if err != nil {
		return nil, err
	}
	ofLogs, err := v.checkLogsOf(ctx, p)
	return append(append(findings, ofTails...), ofLogs...), err
}

// checkTails checks a point's tail objects as a restore does.
func (v *verification) checkTails(ctx context.Context, p *point.Point) (findings []bucketjob.Finding, _ error) {
	tails := newSurvey(p, v.storeOf, depthOf(bucketjob.Restore{ReadAll: v.readAll}), v.progress)
	err := tails.checkTails(ctx)
	for _, key := range slices.Sorted(maps.Keys(tails.tails)) {
		findings = append(findings, pointFinding(key, "tail "+key+" "+tails.tails[key], remedyNextPoint))
	}
	if point.IsDamage(err) {
		return append(findings, pointFinding(p.Key, err.Error(), remedyNextPoint)), nil
	}
	return findings, err
}

// checkLogsOf checks the remote logs in a point's image, skipping what checkTopics has already checked.
func (v *verification) checkLogsOf(ctx context.Context, p *point.Point) (findings []bucketjob.Finding, _ error) {
	var mu sync.Mutex
	group, ctx := v.newGroup(ctx)
	for id, t := range partitionsOf(p.Image.Topics.Sorted()) {
		log := t.RemoteOf(id.partition)
		from := model.Offset(0)
		accepted := slices.ContainsFunc(v.result.Accepted, func(l bucketjob.Loss) bool { // the point is older than that
			return l.Topic == t.Name && l.Partition == int32(id.partition)
		})
		if known := v.checked[id]; accepted || known != nil && known.Manifest == log.Manifest {
			continue
		} else if known != nil && !log.Compacted {
			from = known.End
		}
		group.Go(func() error {
			faults, err := v.reader.Check(ctx, log, tier.Check{
				From: t.StartOf(id.partition), To: log.End, Deep: v.readAll, Skip: func(o tier.Object) bool { return o.End <= from },
			})
			mu.Lock()
			defer mu.Unlock()
			for _, f := range faults {
				findings = append(findings, pointFinding(f.Key, fmt.Sprintf("%s-%d: %s", t.Name, id.partition, f), remedyNextPoint))
			}
			return err
		})
	}
	err := group.Wait()
	return findings, err
}
