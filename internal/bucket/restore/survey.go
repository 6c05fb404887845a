package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/printable"
)

// checksMax is the number of remote logs or tail objects that are checked concurrently.
const checksMax = 32

// depth says which objects a survey reads in full. The others only have to exist in full size.
type depth int8

const (
	readNone depth = iota
	// readDownloads reads what the nodes will download. Replicas must skip the same offsets, so they cannot each decide
	// what is damaged.
	readDownloads
	readAll
)

// survey is the check of all objects that a restore point needs. It asks for each object, since a listing may be stale.
type survey struct {
	point    *point.Point
	storeOf  func(key string) objstore.Store
	depth    depth
	progress *jobs.Tracker
	objects  int64 // the number of data and tail objects

	mu sync.Mutex
	// lost has each partition's unreadable offsets, ascending. Adjacent ranges are one, under the first one's key.
	lost map[partitionID][]tier.Damage
	// manifests has a missing or damaged root or page of each partition that has one.
	manifests map[partitionID]string
	// tails has the problem of each unreadable tail object.
	tails map[string]string
}

func newSurvey(p *point.Point, storeOf func(string) objstore.Store, d depth, progress *jobs.Tracker) *survey {
	return &survey{
		point: p, storeOf: storeOf, depth: d, progress: progress,
		lost: make(map[partitionID][]tier.Damage), manifests: make(map[partitionID]string), tails: make(map[string]string),
	}
}

// surveyPoint checks a point. An error means that the store has failed, and says nothing about the point.
func surveyPoint(
	ctx context.Context, p *point.Point, storeOf func(string) objstore.Store, d depth, progress *jobs.Tracker,
) (*survey, error) {
	v := newSurvey(p, storeOf, d, progress)
	err := v.checkLogs(ctx)
	if err == nil {
		err = v.checkTails(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("check the objects of %s: %w", p.Key, err)
	}
	return v, nil
}

func (v *survey) checkLogs(ctx context.Context) error {
	logs := make(map[partitionID]logPlan)
	for id, t := range partitionsOf(v.point.Image.Topics.Sorted()) {
		if l := planLog(v.point, t, id.partition); l.remote != nil {
			logs[id] = l
			v.objects += l.remote.Objects
		}
	}
	v.progress.Set("checking objects", 0, v.objects)
	reader := logReader(v.storeOf)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(checksMax)
	for id, l := range logs {
		group.Go(func() error { return v.logError(id.topic, v.checkLog(ctx, reader, id, l)) })
	}
	return group.Wait()
}

// checkLog checks a remote log. If a manifest is lost, it goes by the data objects that can be found without it.
func (v *survey) checkLog(ctx context.Context, reader *tier.Bucket, id partitionID, l logPlan) error {
	check := tier.Check{
		From: l.start, To: l.remote.End, Deep: v.depth == readAll || v.depth == readDownloads && l.downloads(),
		Checked: func() { v.progress.Add(1) },
	}
	found, err := reader.Examine(ctx, l.remote, v.point.Image.Bucket.Folders(), check)
	v.mu.Lock()
	defer v.mu.Unlock()
	if found.Manifest != "" {
		v.manifests[id] = found.Manifest
	}
	for _, d := range found.Lost {
		v.loseLocked(id, d)
	}
	return err
}

func (v *survey) loseLocked(id partitionID, d tier.Damage) {
	if lost := v.lost[id]; len(lost) > 0 && lost[len(lost)-1].End == d.Start {
		lost[len(lost)-1].End = d.End
		return
	}
	v.lost[id] = append(v.lost[id], d)
}

// checkTails checks the tail objects. A point does not say which offsets a shared object has. So if one is lost, all
// others are read, and the gaps between their pieces are what it had.
func (v *survey) checkTails(ctx context.Context) error {
	store := v.storeOf(v.point.Key)
	tails := v.point.TailsOf(nil)
	v.objects += int64(len(tails))
	if v.depth == readNone {
		if err := v.probeTails(ctx, store, tails); !point.IsDamage(err) {
			return err
		}
	}
	v.progress.Set("reading the newest records", 0, int64(len(tails)))
	reader := point.TailReader{
		Download: func(t *point.Tail) ([]point.Piece, error) {
			defer v.progress.Add(1)
			pieces, err := t.Read(ctx, store)
			if !point.IsDamage(err) {
				return pieces, v.tailError(t, err)
			}
			v.mu.Lock()
			defer v.mu.Unlock()
			v.tails[t.Key] = point.ProblemOf(err)
			return nil, point.ErrSkip
		},
		Take: func(point.Piece) error { return nil },
		Lose: func(p point.Piece, key string) {
			v.mu.Lock()
			defer v.mu.Unlock()
			v.loseLocked(partitionID{p.Topic, p.Partition}, tier.Damage{Key: key, Start: p.From, End: p.End, Problem: v.tails[key]})
		},
	}
	return reader.Read(v.point, func(model.TopicID, model.Partition) *point.TailPosition { return new(point.TailPosition) })
}

// probeTails reads the last byte of each object, and returns the first error.
func (v *survey) probeTails(ctx context.Context, store objstore.Store, tails []point.Tail) error {
	v.progress.Set("checking the newest records", 0, int64(len(tails)))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(checksMax)
	for _, t := range tails {
		group.Go(func() error {
			defer v.progress.Add(1)
			return v.tailError(&t, store.Get(ctx, t.Key, max(t.Bytes-1, 0), make([]byte, 1)))
		})
	}
	return group.Wait()
}

// damagesRemote reports whether a partition's remote log has lost records or a manifest.
func (v *survey) damagesRemote(id partitionID, l logPlan) bool {
	return v.manifests[id] != "" || l.remote != nil && len(v.lost[id]) > 0 && v.lost[id][0].Start < l.remote.End
}

// nameOf returns the name that a partition has in the point.
func (v *survey) nameOf(id partitionID) model.TopicPartition {
	return model.TopicPartition{Topic: v.point.Image.Topics.ByID(id.topic).Name, Partition: id.partition}
}

func (v *survey) compare(a, b partitionID) int {
	return cmp.Or(cmp.Compare(v.nameOf(a).Topic, v.nameOf(b).Topic), cmp.Compare(a.partition, b.partition))
}

// --without-topic is for objects that the store fails to serve, as from an archive class. They may
// be intact, so they do not count as damaged.

// leaveOut validates --without-topic, and removes those topics from the plan's point.
func (p *plan) leaveOut(r bucketjob.Restore, cluster *meta.Image) error {
	for _, name := range r.WithoutTopics {
		switch t := p.point.Image.Topics.ByName(name); {
		case t == nil:
			return fmt.Errorf("the restore point of %s has no topic %.300q: correct --without-topic", formatTime(p.point.Time), name)
		case t.Internal:
			return fmt.Errorf("the internal topic %s cannot be left out, since other topics depend on it: move the objects that cannot "+
				"be read out of the folder, and use --skip-damaged", name)
		case cluster.Holds(t.ID):
			return fmt.Errorf("an earlier run has restored topic %s: finish the restore without %s, and then delete it",
				name, printable.Command("--without-topic %s", name))
		}
	}
	p.without = r.WithoutTopics
	return removeTopics(p.point, p.without)
}

// removeTopics removes those of the named topics that a point has. The coordinators treat them as deleted.
func removeTopics(p *point.Point, names []string) (err error) {
	var removals []meta.Record
	for _, name := range names {
		if t := p.Image.Topics.ByName(name); t != nil {
			removals = append(removals, &meta.RemoveTopicRecord{ID: t.ID})
			delete(p.Partitions, t.ID)
		}
	}
	if len(removals) > 0 {
		p.Image, err = p.Image.After(removals, p.Image.Index)
	}
	return err
}

// unservedError is a failure of the store to serve an object, with the topics that need the object.
type unservedError struct {
	topics []*meta.Topic
	cause  error
}

func (e *unservedError) Error() string {
	return fmt.Sprintf("records of %s: %s", abbreviate(e.names()), e.cause)
}

func (e *unservedError) Unwrap() error { return e.cause }

func (e *unservedError) names() (names []string) {
	for _, t := range e.topics {
		names = append(names, t.Name)
	}
	return names
}

// tailError returns nil or the damage that err shows, and wraps any other error.
func (v *survey) tailError(tail *point.Tail, err error) error {
	if err == nil || point.IsDamage(err) {
		return err
	}
	return &unservedError{cause: err, topics: slices.DeleteFunc(v.point.Image.Topics.Sorted(), func(t *meta.Topic) bool {
		return !slices.ContainsFunc(v.point.Partitions[t.ID], func(p point.Partition) bool { return p.Uses(tail) })
	})}
}

// logError wraps the error of a remote log's check, if there is one.
func (v *survey) logError(topic model.TopicID, err error) error {
	if err == nil {
		return nil
	}
	return &unservedError{cause: err, topics: []*meta.Topic{v.point.Image.Topics.ByID(topic)}}
}

// offerWithout adds to a survey's error the command that restores without the topics that it concerns.
func offerWithout(err error, r bucketjob.Restore, name point.Name) error {
	unserved, ok := errors.AsType[*unservedError](err)
	if !ok || slices.ContainsFunc(unserved.topics, func(t *meta.Topic) bool { return t.Internal }) {
		return err
	}
	r.WithoutTopics = slices.Concat(r.WithoutTopics, unserved.names())
	command := commandFor(r, name)
	if r.SkipDamaged {
		command += " --skip-damaged"
	}
	return fmt.Errorf("%w\nRepeat the command once the store serves the object. If it never will, restore the other topics:\n  %s", err, command)
}
