package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
)

const (
	// logsAtOnce is the number of remote logs that are checked concurrently. With --read-all, downloadsMax applies instead.
	logsAtOnce = 16
	// findingsMax limits the findings in the result. Further findings are only counted.
	findingsMax = 1000
	// roundsMax limits how often a remote log or restore point is checked if the cluster keeps replacing it.
	roundsMax = 4
)

// verification is the state of one `chronik cluster verify` job.
//
// The cluster keeps committing manifests and deleting objects during the job, so an object may be missing legitimately.
// A fault is reported only if metadata that was read after the fault was seen still refers to the object.
type verification struct {
	*Service
	checker
	progress *jobs.Tracker

	mu     sync.Mutex
	result bucketjob.Verified
	// checked maps each partition to the version of its remote log that was checked.
	checked map[partitionID]*model.RemoteLog
}

// verify checks the remote logs of one topic, or those of all topics and the newest restore point.
func (s *Service) verify(ctx context.Context, progress *jobs.Tracker, q bucketjob.Verify) (*bucketjob.Verified, error) {
	image, err := s.Relay.Newest(ctx)
	if err != nil {
		return nil, err
	}
	storeOf, err := s.route(image.Bucket.Sources)
	if err != nil {
		return nil, err
	}
	v := &verification{
		Service: s, checker: newChecker(storeOf, q.ReadAll), progress: progress, checked: make(map[partitionID]*model.RemoteLog),
		result: bucketjob.Verified{ReadAll: q.ReadAll, Topics: []bucketjob.VerifiedTopic{}, Findings: []bucketjob.Finding{}},
	}
	topics := image.Topics.Sorted()
	for _, deleted := range image.SoftDeleted.Sorted() {
		topics = append(topics, &deleted.Topic)
	}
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
	slices.SortStableFunc(v.result.Findings, func(a, b bucketjob.Finding) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return &v.result, nil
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
				v.mu.Lock()
				defer v.mu.Unlock()
				v.checked[partitionID{t.ID, n}] = log
				v.result.Topics[i].Problems += len(faults)
				for _, f := range faults {
					v.addLocked(bucketjob.Finding{
						Topic: t.Name, Partition: int32(n), Key: f.key, Problem: f.problem, Remedy: remedyFor(image, t, n, f),
					})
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
) (*model.RemoteLog, []fault, error) {
	log := t.RemoteOf(n)
	before := map[string]bool{}
	for round := 1; ; round++ {
		faults, err := v.checkLog(ctx, log, 0, v.progress)
		if err != nil || len(faults) == 0 {
			return log, nil, err
		}
		image, err := v.Relay.Newest(ctx)
		if err != nil {
			return log, nil, err
		}
		now := remoteIn(image, t.ID, n)
		if now.Manifest == log.Manifest {
			return log, faults, nil
		}
		again := slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return !before[f.key] })
		if len(again) == len(faults) || round == roundsMax {
			return log, again, nil
		}
		for _, f := range faults {
			before[f.key] = true
		}
		log = now
	}
}

// remoteIn returns the remote log of a live or soft-deleted topic's partition, or an empty one.
func remoteIn(image *meta.Image, id model.TopicID, n model.Partition) *model.RemoteLog {
	if t := image.Topics.ByID(id); t != nil {
		return t.RemoteOf(n)
	}
	if t := image.SoftDeleted.ByID(id); t != nil {
		return t.RemoteOf(n)
	}
	return new(model.RemoteLog)
}

func (v *verification) addLocked(f bucketjob.Finding) {
	v.result.Problems++
	if len(v.result.Findings) < findingsMax {
		v.result.Findings = append(v.result.Findings, f)
	}
}

const remedyRecover = "Bring the object back from the store's versions, or from a copy of the bucket."

// remedyFor says what an operator can do about a fault in a partition's remote log.
func remedyFor(image *meta.Image, t *meta.Topic, n model.Partition, f fault) string {
	var otherwise string
	switch {
	case image.Topics.ByID(t.ID) == nil:
		otherwise = "Otherwise do not undelete the topic."
	case t.Internal:
		otherwise = "The nodes have these records, but a restore fails until the partition has been compacted and copied again."
	case !hasRemoteOnly(t):
		otherwise = "Otherwise upload the topic again from the nodes: set remote.storage.enable=false and " +
			"remote.log.delete.on.disable=true, and then remote.storage.enable=true."
	default:
		otherwise = fmt.Sprintf("Otherwise save what can still be read, and give up the records below it: "+
			"chronik topic trim %s -p %d --before %d", t.Name, n, f.end)
	}
	if folderOf(f.key) != image.Bucket.ID {
		return "The object is in the folder of the cluster that this one was restored from, which may have deleted it. " +
			remedyRecover + " " + otherwise
	}
	return remedyRecover + " " + otherwise
}

func hasRemoteOnly(t *meta.Topic) bool {
	for n := range model.Partition(len(t.Partitions)) {
		if t.HasRemoteOnly(n) {
			return true
		}
	}
	return false
}
