package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/cut"
	"github.com/chronik/chronik/internal/client/cut/search"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

const (
	// defaultWait is longer than the default transaction.timeout.ms of Kafka's clients.
	defaultWait = 90 * time.Second
	// pauseMax caps the exponential backoff between attempts.
	pauseMax = 250 * time.Millisecond
)

// Options say what a backup saves, and how.
type Options struct {
	Parts
	Topics       []string // empty means all non-internal topics
	NoGroups     bool
	MiBPerSecond uint32        // 0: no limit
	Wait         time.Duration // how long to look for a consistent cut after the first pass
}

// saver is one run of "chronik backup".
type saver struct {
	Options
	env     *cli.Env
	cluster *client.Cluster
	dir     archive.Dir
	reader  *scan.Reader

	manifest archive.Manifest
	topics   map[string]*savedTopic
	copies   []*partitionCopy
	search   search.Searcher
	// toldPending is set once the user has been told what the backup is waiting for.
	toldPending bool
}

// savedTopic is what the saver needs to know about a topic besides its manifest entry.
type savedTopic struct {
	index           int // in the manifest
	id              model.TopicID
	compacted       bool
	deleteRetention time.Duration
}

var errTopicGone = errors.New("it was deleted during the backup, or this user may no longer see it")

// Save writes a backup to dir and returns its manifest. env receives notes and progress, and supplies the request
// timeout.
//
// It copies first and chooses the cut last (ADR 30). Compaction and deletion remove a record because of something that
// came later, so they are harmless only if that later event is in the backup too.
func Save(ctx context.Context, env *cli.Env, cluster *client.Cluster, dir archive.Dir, o Options) (archive.Manifest, error) {
	s := saver{
		Options: o, env: env, cluster: cluster, dir: dir, topics: map[string]*savedTopic{},
		reader:   &scan.Reader{Cluster: cluster, BytesPerSecond: int64(o.MiBPerSecond) << 20, RetryTimeout: env.Timeout()},
		manifest: archive.Manifest{Time: time.Now().UTC().Truncate(time.Second)},
	}
	s.search = search.Searcher{Cluster: cluster, Reader: s.reader, Topics: o.Topics, Waiting: s.tellPending}
	if !o.NoGroups {
		s.search.Groups = func(string) bool { return true }
	}
	if err := s.checkTopics(ctx); err != nil {
		return archive.Manifest{}, err
	}
	s.manifest.Unsaved = new(readHoldings(ctx, env, cluster, func(kind string) bool {
		_, saved := s.flagOf(kind)
		return !saved && !s.NoTopics
	}))
	access, err := s.fetchAccess(ctx)
	if err != nil {
		return archive.Manifest{}, err
	}
	if err := dir.Begin(); err != nil {
		return archive.Manifest{}, err
	}
	if err = s.writeAccess(access); err == nil {
		err = withRemedy(s.save(ctx))
	}
	if err != nil {
		return archive.Manifest{}, fmt.Errorf("the backup in %s is unfinished: %w", dir, cmp.Or(context.Cause(ctx), err))
	}
	return s.manifest, nil
}

// checkTopics detects a wrong topic name or a missing ACL before the directory is created.
func (s *saver) checkTopics(ctx context.Context) error {
	if s.NoTopics {
		return nil
	}
	topics, err := s.cluster.ExistingTopics(ctx, s.Topics...)
	if err != nil {
		return err
	}
	if len(topics) == 0 && !s.hasAccess() {
		return errors.New("the cluster has no topic that this user may see")
	}
	for _, t := range topics.Sorted() {
		if t.IsInternal {
			return fmt.Errorf("topic %s is internal, and could not be restored; "+
				"groups' offsets are saved with their topics", t.Topic)
		}
		if err := s.addTopic(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// addTopic adds a topic and its settings to the manifest.
func (s *saver) addTopic(ctx context.Context, t kadm.TopicDetail) error {
	settings, err := s.cluster.TopicSettings(ctx, t.Topic)
	if err != nil {
		return err
	}
	saved := archive.Topic{Name: t.Topic, Replicas: math.MaxInt16, Settings: map[string]string{}, Inherited: map[string]string{}}
	for _, p := range t.Partitions {
		saved.Replicas = min(saved.Replicas, int16(len(p.Replicas))) // a partition has more during a reassignment
	}
	topic := &savedTopic{index: len(s.manifest.Topics), id: model.TopicID(t.ID)}
	for _, one := range settings {
		// Replication throttles refer to this cluster's node ids, so they are not saved.
		if one.Source == kmsg.ConfigSourceDynamicTopicConfig && one.Value != nil && !strings.HasSuffix(one.Key, ".throttled.replicas") {
			saved.Settings[one.Key] = *one.Value
		} else if one.Value != nil && slices.Contains(loss.Settings(), one.Key) {
			saved.Inherited[one.Key] = *one.Value
		}
		switch one.Key {
		case "cleanup.policy":
			topic.compacted = model.CleanupPolicy(one.MaybeValue()).Compacts()
		case "delete.retention.ms":
			millis, _ := strconv.ParseInt(one.MaybeValue(), 10, 64) // 0 on error is the safe choice
			topic.deleteRetention = time.Duration(min(millis, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
		}
	}
	s.manifest.Topics = append(s.manifest.Topics, saved)
	s.topics[t.Topic] = topic
	return nil
}

// refresh fetches the current leaders, and adds new topics and partitions, because transactions may write to them.
func (s *saver) refresh(ctx context.Context) (err error) {
	if s.search.Layout, err = s.search.FetchLayout(ctx, s.cluster); err != nil {
		return err
	}
	s.manifest.ClusterID = s.search.Layout.ClusterID
	if err := s.checkSaved(s.search.Layout); err != nil {
		return err
	}
	for _, t := range s.search.Layout.Topics.Sorted() {
		if t.IsInternal {
			continue
		}
		if s.topics[t.Topic] == nil {
			if err := s.addTopic(ctx, t); err != nil {
				return err
			}
		}
		topic := s.topics[t.Topic]
		for saved := &s.manifest.Topics[topic.index]; len(saved.Partitions) < len(t.Partitions); {
			file, err := s.dir.Create(topic.index, len(saved.Partitions))
			if err != nil {
				return err
			}
			name := model.TopicPartition{Topic: t.Topic, Partition: model.Partition(len(saved.Partitions))}
			s.copies = append(s.copies, &partitionCopy{name: name, topic: topic, file: file, start: model.NoOffset})
			saved.Partitions = append(saved.Partitions, archive.Partition{Commits: []archive.Commit{}})
		}
	}
	return s.search.Layout.CheckLeaders()
}

// checkSaved fails if a saved topic is missing from l, or has been replaced by another of the same name.
func (s *saver) checkSaved(l search.Layout) error {
	for _, saved := range s.manifest.Topics {
		if t, ok := l.Topics[saved.Name]; !ok || model.TopicID(t.ID) != s.topics[saved.Name].id {
			return fmt.Errorf("topic %s: %w", saved.Name, errTopicGone)
		}
	}
	return nil
}

// partition returns a partition's manifest entry, or nil if it is not in the backup.
func (s *saver) partition(name model.TopicPartition) *archive.Partition {
	if t := s.topics[name.Topic]; t != nil && name.Partition >= 0 && int(name.Partition) < len(s.manifest.Topics[t.index].Partitions) {
		return &s.manifest.Topics[t.index].Partitions[name.Partition]
	}
	return nil
}

// save alternates between catching up and trying to cut, until an attempt succeeds or Wait has passed.
func (s *saver) save(ctx context.Context) error {
	if len(s.topics) == 0 {
		m, err := s.cluster.BrokerMetadata(ctx)
		if err != nil {
			return err
		}
		s.manifest.ClusterID = m.Cluster
		return s.finish(ctx, search.Result{})
	}
	if _, _, err := s.awaitStable(ctx); err != nil { // fail sooner than Wait if a partition is offline
		return err
	}
	var waiting *cli.Progress
	for pause := time.Millisecond; ; pause = min(2*pause, pauseMax) {
		err := s.catchUp(ctx)
		if waiting == nil {
			s.search.Deadline = time.Now().Add(s.Wait)
			waiting = s.env.Progress("waiting for a consistent cut", 0)
			defer waiting.Done()
		}
		var end search.Result
		if err == nil {
			end, err = s.findEnd(ctx)
		}
		if err == nil {
			err = s.copyRest(ctx, end)
		}
		switch {
		case err == nil:
			waiting.Done()
			if err := s.saveSchemas(ctx); err != nil {
				return err
			}
			if len(end.Groups.Offsets) > 0 {
				_, s.manifest.OffsetsRetentionMinutes = readNodeSettings(ctx, s.cluster).bounds(offsetsRetention)
			}
			return s.finish(ctx, end)
		case !errors.As(err, new(search.TransientError)):
			return err
		case !time.Now().Before(s.search.Deadline):
			return fmt.Errorf("no consistent cut within --wait %s: %w", s.Wait, err)
		}
		if retry.Sleep(ctx, pause) != nil {
			return context.Cause(ctx)
		}
	}
}

// finish fsyncs the files, and writes the manifest with the group offsets.
func (s *saver) finish(ctx context.Context, end search.Result) error {
	byGroup := func(a, b cut.GroupPartition) int { return strings.Compare(a.Group, b.Group) }
	for _, key := range slices.SortedFunc(maps.Keys(end.Groups.Offsets), byGroup) {
		p := s.partition(key.TopicPartition)
		o := end.Groups.Offsets[key]
		p.Commits = append(p.Commits, archive.Commit{Group: key.Group, Offset: int64(o.Offset), Metadata: []byte(o.Metadata)})
	}
	for _, key := range slices.SortedFunc(maps.Keys(end.Groups.Starts), byGroup) {
		p := s.partition(key.TopicPartition)
		p.Queues = append(p.Queues, archive.Commit{Group: key.Group, Offset: int64(min(end.Groups.Starts[key], end.Cut.Partitions[key.TopicPartition].End))})
	}
	unsaved := s.manifest.Unsaved
	for _, id := range slices.Sorted(maps.Keys(end.Groups.Unread)) {
		unsaved.Doubt(loss.KindQueue, fmt.Sprintf("share group %q: %v", id, end.Groups.Unread[id]))
	}
	if s.NoGroups && len(s.topics) > 0 {
		addPositions(ctx, s.cluster, unsaved)
	}
	progress := s.env.Progress("syncing", int64(len(s.copies)))
	defer progress.Done()
	var withheld int64
	for _, c := range s.copies {
		content, err := c.file.Close()
		if err != nil {
			return err
		}
		p := s.partition(c.name)
		bound := end.Cut.Partitions[c.name]
		p.StartOffset = int64(c.start)
		p.EndOffset = int64(bound.End)
		p.Content = content
		withheld += bound.Withheld
		if bound.Withheld > 0 {
			unsaved.Add(loss.KindTransaction, c.name.Topic, "")
		}
		progress.Add(1)
	}
	scopeOf(s.Parts, s.manifest.Topics, len(s.Topics) > 0).narrow(*unsaved)
	addDeadLetterTopics(unsaved, func(topic string) bool {
		if s.topics[topic] != nil {
			return false
		}
		found, err := s.cluster.ListTopics(ctx, topic)
		return err != nil || found.Has(topic)
	})
	if !s.NoGroups {
		s.manifest.GroupSettings = groupSettingsIn(*unsaved)
		delete(unsaved.Items, loss.KindGroupSetting)
	}
	if withheld > 0 {
		s.env.Notef("Open transactions hold back %d offsets, which are not saved.", withheld)
	}
	return s.dir.Finish(s.manifest)
}
