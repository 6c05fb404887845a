// Package check says what a mirror would need, before there is one. It sends the source only requests that read, and
// submits no command. Only Metadata must be answered: whatever else the source lacks or refuses becomes a finding.
//
// Its goroutines end with the call that started them.
package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/site"
)

// The kinds of findings.
const (
	ofCluster  = "cluster"
	ofSize     = "size"
	ofRights   = "rights"
	ofFormat   = "format"
	ofSettings = "settings"
	ofWriters  = "writers"
	ofSchemas  = "schemas"
	leftOut    = "left-out"
)

// Disks returns how many bytes a node of this cluster has for new replicas; negative if it does not know.
type Disks func(context.Context, model.NodeID) (int64, error)

// checker is the state of one check.
type checker struct {
	*site.Mirror
	spec     model.MirrorSpec
	disks    Disks
	progress func(mirrorjob.Progress)
	admin    *kadm.Client
	result   mirrorjob.CheckResult
	// found has the index in result.Findings for each text.
	found map[string]int

	// apis has the newest version of each API that the source serves.
	apis map[int16]int16
	// broker is one of the source's.
	broker int32
	// topics are those that would be copied, by name.
	topics []*topic
	// hasSchemasTopic is set if the source has usualSchemasTopic.
	hasSchemasTopic bool
	// began is when the partitions' ends were read.
	began time.Time
	acls  []kmsg.DescribeACLsResponseResource
}

// topic is a topic of the source, with what the check has learned of it.
type topic struct {
	mirrorjob.CheckedTopic
	partitions []*partition
	// tieredThere and tieredHere say where its old records are in an object store.
	tieredThere, tieredHere bool
}

// partition is a partition of the source. Its offsets are equal if they are not known.
type partition struct {
	model.TopicPartition
	leader     int32
	start, end model.Offset
	bytes      int64
	sample
}

// Run checks a mirror, which need not exist.
func Run(ctx context.Context, m *site.Mirror, q mirrorjob.Check, disks Disks, progress func(mirrorjob.Progress)) (*mirrorjob.CheckResult, error) {
	c := &checker{Mirror: m, spec: q.Spec, disks: disks, progress: progress, admin: kadm.NewClient(m.Source), found: map[string]int{}}
	c.result.Topics, c.result.Findings = []mirrorjob.CheckedTopic{}, []mirrorjob.Finding{}
	progress(mirrorjob.Progress{Step: "asking the source for its topics"})
	if err := c.describe(ctx); err != nil {
		return nil, err
	}
	for _, step := range []struct {
		name string
		run  func(context.Context)
	}{
		{"asking for offsets", c.readOffsets}, {"comparing settings", c.compareTopics}, {"comparing settings", c.compareBrokers},
		{"asking for groups", c.checkGroups}, {"asking for ACLs, quotas and users", c.checkAccess}, {"reading records", c.readSamples},
		{"reading schemas", c.compareSchemas},
		{"asking for sizes", c.readSizes}, {"looking for writers", c.findWriters}, {"asking this cluster's nodes", c.compareDisks},
	} {
		progress(mirrorjob.Progress{Step: step.name})
		step.run(ctx)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	c.estimateTime()
	for _, t := range c.topics {
		c.result.Topics = append(c.result.Topics, t.CheckedTopic)
	}
	for i := range c.result.Findings {
		names := &c.result.Findings[i].Names
		slices.Sort(*names)
		*names = slices.Compact(*names)
	}
	order := []mirrorjob.Severity{mirrorjob.Problem, mirrorjob.Warning, mirrorjob.Note}
	slices.SortStableFunc(c.result.Findings, func(a, b mirrorjob.Finding) int {
		return cmp.Compare(slices.Index(order, a.Severity), slices.Index(order, b.Severity))
	})
	return &c.result, nil
}

// add adds a finding, or adds the names to the one with the same text.
func (c *checker) add(severity mirrorjob.Severity, kind, text, remedy string, names ...string) {
	i, ok := c.found[text]
	if !ok {
		i, c.found[text] = len(c.result.Findings), len(c.result.Findings)
		c.result.Findings = append(c.result.Findings, mirrorjob.Finding{Severity: severity, Kind: kind, Text: text, Remedy: remedy})
	}
	c.result.Findings[i].Names = append(c.result.Findings[i].Names, names...)
}

// need is something that the check or the mirror asks the source for.
type need struct {
	what, right string
	// severity is that of a missing right.
	severity mirrorjob.Severity
	// otherwise says what happens without it.
	otherwise string
}

// failed reports whether there is an error, and adds a finding for it.
func (c *checker) failed(err error, n need, names ...string) bool {
	is := func(codes ...error) bool {
		return slices.ContainsFunc(codes, func(code error) bool { return errors.Is(err, code) })
	}
	if denied, ok := errors.AsType[*kadm.AuthError](err); ok {
		err = denied.Err
	}
	switch {
	case err == nil:
		return false
	case is(kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed):
		c.add(n.severity, ofRights, fmt.Sprintf("The login may not read %s, so %s", n.what, n.otherwise), "grant it "+n.right+" at the source", names...)
	case is(kerr.UnsupportedVersion):
		severity := n.severity
		if severity == mirrorjob.Problem { // nothing can be done about it
			severity = mirrorjob.Warning
		}
		c.add(severity, ofCluster, fmt.Sprintf("The source has no API for %s, so %s", n.what, n.otherwise), "", names...)
	default:
		c.add(mirrorjob.Warning, ofCluster, fmt.Sprintf("The source has not told %s (%.300s)", n.what, err), "run the check again", names...)
	}
	return true
}

// serves returns kerr.UnsupportedVersion if the source lacks an API.
func (c *checker) serves(key kmsg.Key) error {
	if _, ok := c.apis[key.Int16()]; !ok {
		return kerr.UnsupportedVersion
	}
	return nil
}

func (c *checker) topicNames() (names []string) {
	for _, t := range c.topics {
		names = append(names, t.Name)
	}
	return names
}

func (c *checker) partitions() (all []*partition) {
	for _, t := range c.topics {
		all = append(all, t.partitions...)
	}
	return all
}

// offsets returns a bound of all partitions whose leaders tell it.
func (c *checker) offsets(ctx context.Context, bound site.Bound) site.Offsets {
	var names []model.TopicPartition
	for _, p := range c.partitions() {
		names = append(names, p.TopicPartition)
	}
	found, err := c.Offsets(ctx, names, bound)
	c.failed(err, need{"offsets", "DESCRIBE on the topics", mirrorjob.Problem, "sizes and writers are not known"})
	return found
}

func (c *checker) readOffsets(ctx context.Context) {
	starts, ends := c.offsets(ctx, site.Start), c.offsets(ctx, site.End)
	c.began = time.Now()
	for _, t := range c.topics {
		for _, p := range t.partitions {
			start, hasStart := starts[p.TopicPartition]
			if end, hasEnd := ends[p.TopicPartition]; hasStart && hasEnd {
				p.start, p.end = start, max(start, end)
			} else {
				p.start, p.end = model.NoOffset, model.NoOffset
			}
			t.Offsets += int64(p.end - p.start)
		}
	}
}
