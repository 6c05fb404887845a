package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/cli/backup/archive"
	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
)

// saving is one run of `chronik backup`.
type saving struct {
	env          *cli.Env
	dir          archive.Dir
	noGroups     bool
	mibPerSecond uint32

	cluster  *client.Cluster
	manifest archive.Manifest
	indexes  map[string]int // into the manifest's topics
}

func (s *saving) run(ctx context.Context, names []string) (err error) {
	if s.cluster, err = s.env.Connect(ctx); err != nil {
		return err
	}
	if err := s.describeTopics(ctx, names); err != nil {
		return err
	}
	// Groups come before the ends of the logs, so that no group has read more than is saved.
	if !s.noGroups {
		if err := s.describeGroups(ctx); err != nil {
			return fmt.Errorf("offsets of groups (--no-groups leaves them out): %w", err)
		}
	}
	ranges, withheld, err := scan.Selection{Topics: slices.Sorted(maps.Keys(s.indexes)), To: new(position.End())}.Ranges(ctx, s.cluster.Client)
	if err != nil {
		return err
	}
	if withheld > 0 {
		s.env.Notef("Open transactions hold back %d offsets, which are not saved.", withheld)
	}
	if err := s.dir.Begin(); err != nil {
		return err
	}
	if err = s.saveRecords(ctx, ranges); err == nil {
		err = s.dir.Finish(s.manifest)
	}
	if err != nil {
		return fmt.Errorf("the backup in %s is unfinished: %w", s.dir, err)
	}
	result := summary{Directory: string(s.dir), Status: "saved", Time: s.manifest.Time}
	for _, t := range s.manifest.Topics {
		result.Topics = append(result.Topics, summaryOf(t))
	}
	return s.env.Print(result, result.page)
}

func (s *saving) describeTopics(ctx context.Context, names []string) error {
	metadata, err := s.cluster.BrokerMetadata(ctx)
	if err != nil {
		return err
	}
	topics, err := s.cluster.ExistingTopics(ctx, names...)
	if err != nil {
		return err
	}
	if len(topics) == 0 {
		return errors.New("the cluster has no topic that this user may see")
	}
	s.manifest, s.indexes = archive.Manifest{ClusterID: metadata.Cluster, Time: time.Now().UTC().Truncate(time.Second)}, map[string]int{}
	for i, t := range topics.Sorted() {
		if t.IsInternal {
			return fmt.Errorf("topic %s is internal, and could not be restored; groups' offsets are saved with their topics", t.Topic)
		}
		settings, err := s.cluster.TopicSettings(ctx, t.Topic)
		if err != nil {
			return err
		}
		saved := archive.Topic{Name: t.Topic, Replicas: math.MaxInt16, Settings: map[string]string{}}
		for _, p := range t.Partitions {
			saved.Replicas = min(saved.Replicas, int16(len(p.Replicas))) // a partition that moves has more
			saved.Partitions = append(saved.Partitions, archive.Partition{Commits: []archive.Commit{}})
		}
		for _, one := range settings {
			// Throttles name this cluster's nodes.
			if one.Source == kmsg.ConfigSourceDynamicTopicConfig && one.Value != nil && !strings.HasSuffix(one.Key, ".throttled.replicas") {
				saved.Settings[one.Key] = *one.Value
			}
		}
		s.manifest.Topics, s.indexes[t.Topic] = append(s.manifest.Topics, saved), i
	}
	return nil
}

// partition is nil if it is not in the backup.
func (s *saving) partition(topic string, p int32) *archive.Partition {
	if i, ok := s.indexes[topic]; ok && p >= 0 && int(p) < len(s.manifest.Topics[i].Partitions) {
		return &s.manifest.Topics[i].Partitions[p]
	}
	return nil
}

func (s *saving) describeGroups(ctx context.Context) error {
	groups, err := listGroups(ctx, s.cluster, s.env.Timeout())
	if err != nil {
		return err
	}
	for _, g := range groups.Sorted() {
		if g.ProtocolType == "share" {
			s.env.Notef("Share group %q is not saved.", g.Group)
			continue
		}
		offsets, err := offsetsOf(ctx, s.cluster, g.Group)
		if err != nil {
			return err
		}
		for _, o := range offsets.Sorted() {
			if p := s.partition(o.Topic, o.Partition); p != nil && o.At >= 0 {
				p.Commits = append(p.Commits, archive.Commit{Group: g.Group, Offset: o.At, Metadata: []byte(o.Metadata)})
			}
		}
	}
	return nil
}

// saveRecords takes one partition after the other: one file is open, however many there are.
func (s *saving) saveRecords(ctx context.Context, ranges []scan.Range) error {
	count := 0
	for _, t := range s.manifest.Topics {
		count += len(t.Partitions)
	}
	if count != len(ranges) || slices.ContainsFunc(ranges, func(r scan.Range) bool { return s.partition(r.Topic, r.Partition) == nil }) {
		return errors.New("the partitions of a topic have just changed; try again")
	}
	progress := s.env.Progress("saving", scan.Offsets(ranges))
	defer progress.Done()
	reader := &scan.Reader{Cluster: s.cluster, BytesPerSecond: int64(s.mibPerSecond) << 20, Patience: s.env.Timeout()}
	for _, r := range ranges {
		if err := s.savePartition(ctx, reader, r, progress); err != nil {
			return err
		}
	}
	return nil
}

func (s *saving) savePartition(ctx context.Context, reader *scan.Reader, r scan.Range, progress *cli.Progress) error {
	file, err := s.dir.Create(s.indexes[r.Topic], int(r.Partition))
	if err != nil {
		return err
	}
	var headers []record.Header
	failure := reader.Read(ctx, []scan.Range{r}, scan.Visitor{
		Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
			headers = headers[:0]
			for _, h := range r.Headers {
				headers = append(headers, record.Header(h))
			}
			return file.Append(record.Record{
				Offset: model.Offset(r.Offset), Timestamp: model.Timestamp(r.Timestamp.UnixMilli()), Key: r.Key, Value: r.Value, Headers: headers,
			})
		},
		Step: func(step scan.Step) error {
			if step.Deleted {
				s.env.Notef("%s were deleted before they were saved.", step.Describe())
			}
			progress.Add(step.To - step.From)
			return nil
		},
	})
	p := s.partition(r.Topic, r.Partition)
	p.StartOffset, p.EndOffset = r.From, r.To
	p.Content, err = file.Close()
	return cmp.Or(failure, err)
}
