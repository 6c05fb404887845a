// Package check implements "chronik mirror check": it examines a source before a mirror is created, and reports what
// would fail or be left out. It only reads from the source, and changes nothing in this cluster. Only Metadata and
// ApiVersions must succeed: any other request that the source denies or does not support becomes a finding.
//
// Its goroutines end with the call that started them.
package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/security/acl"
)

// The kinds of findings.
const (
	kindCluster  = "cluster"
	kindSize     = "size"
	kindRights   = "rights"
	kindFormat   = "format"
	kindSettings = "settings"
	kindWriters  = "writers"
	kindSchemas  = "schemas"
	kindLeftOut  = "left-out"
	kindAccess   = "access"
)

// Node has what the check needs to know about this cluster, besides its metadata.
type Node struct {
	// Disks returns the free bytes that a node has for new replicas, or a negative number if unknown.
	Disks  func(context.Context, model.NodeID) (int64, error)
	Logins Logins
}

// checker is the state of one check.
type checker struct {
	*site.Mirror
	spec     model.MirrorSpec
	node     Node
	progress func(mirrorjob.Progress)
	admin    *kadm.Client
	result   mirrorjob.CheckResult

	// apis has the versions that the source serves.
	apis *kversion.Versions
	// described is the source's metadata.
	described kadm.Metadata
	// topics are the topics that would be copied, sorted by name. names and partitions are theirs.
	topics     []*topic
	names      []string
	partitions []*partition
	// endsReadAt is when the partitions' end offsets were first read. The write rate is measured from then on.
	endsReadAt time.Time
	acls       acl.Set
}

// topic is a topic of the source, with the results of the check so far.
type topic struct {
	mirrorjob.CheckedTopic
	partitions     []*partition
	tieredAtSource bool
	// here has the settings that the topic would have in this cluster.
	here settings.TopicValues
}

// partition is a partition of the source. start and end are both NoOffset if either is unknown.
type partition struct {
	model.TopicPartition
	leader     int32
	start, end model.Offset
	bytes      int64
	sample
}

// Run checks the source of m, a mirror that need not exist in the metadata. The findings are sorted by severity.
func Run(
	ctx context.Context, m *site.Mirror, request mirrorjob.Check, node Node, progress func(mirrorjob.Progress),
) (*mirrorjob.CheckResult, error) {
	c := &checker{Mirror: m, spec: request.Spec, node: node, progress: progress, admin: kadm.NewClient(m.Source)}
	c.result = mirrorjob.CheckResult{Topics: []mirrorjob.CheckedTopic{}, Findings: []mirrorjob.Finding{}}
	progress(mirrorjob.Progress{Step: "listing the source's topics"})
	if err := c.describe(ctx); err != nil {
		return nil, err
	}
	step := func(name string, parts ...func(context.Context)) {
		progress(mirrorjob.Progress{Step: name})
		for _, part := range parts {
			if ctx.Err() == nil {
				part(ctx)
			}
		}
	}
	step("listing offsets", c.readOffsets)
	step("comparing settings", c.compareTopics, c.compareBrokers)
	step("listing groups", c.checkGroups)
	step("reading ACLs, quotas and users", c.checkACLs, c.checkRights, c.checkUsers, c.checkInventory)
	step("reading records", c.readSamples)
	step("reading schemas", c.compareSchemas)
	step("reading partition sizes", c.readSizes)
	step("looking for producers", c.findWriters)
	step("checking free disk space", c.compareDisks)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	c.estimateTime()
	for _, t := range c.topics {
		c.result.Topics = append(c.result.Topics, t.CheckedTopic)
	}
	for i, f := range c.result.Findings {
		c.result.Findings[i].Names = slices.Compact(slices.Sorted(slices.Values(f.Names)))
	}
	order := []mirrorjob.Severity{mirrorjob.Problem, mirrorjob.Warning, mirrorjob.Note}
	slices.SortStableFunc(c.result.Findings, func(a, b mirrorjob.Finding) int {
		return cmp.Compare(slices.Index(order, a.Severity), slices.Index(order, b.Severity))
	})
	return &c.result, nil
}

// add adds a finding about names. If a finding with the same text exists, the names are added to that finding.
func (c *checker) add(severity mirrorjob.Severity, kind, text, remedy string, names ...string) {
	i := slices.IndexFunc(c.result.Findings, func(f mirrorjob.Finding) bool { return f.Text == text })
	if i < 0 {
		i = len(c.result.Findings)
		c.result.Findings = append(c.result.Findings, mirrorjob.Finding{Severity: severity, Kind: kind, Text: text, Remedy: remedy})
	}
	c.result.Findings[i].Names = append(c.result.Findings[i].Names, names...)
}

// requirement describes information that is read from the source, in the words for a finding if that fails.
type requirement struct {
	// subject is what is read, such as "quotas". permission is what that takes, such as "DESCRIBE on the cluster".
	subject, permission string
	// severity is the finding's severity if the permission is missing.
	severity mirrorjob.Severity
	// consequence says what happens without the information, such as "they are not copied".
	consequence string
}

// reportFailure adds a finding for the error of a request to the source, and returns true. For nil it returns false.
func (c *checker) reportFailure(err error, n requirement, names ...string) bool {
	is := func(codes ...error) bool {
		return slices.ContainsFunc(codes, func(code error) bool { return errors.Is(err, code) })
	}
	switch {
	case err == nil:
		return false
	case is(kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed):
		c.add(n.severity, kindRights, fmt.Sprintf("The login may not read %s, so %s", n.subject, n.consequence),
			"grant it "+n.permission+" at the source", names...)
	case is(kerr.UnsupportedVersion):
		severity := n.severity
		if severity == mirrorjob.Problem { // the operator cannot fix a missing API
			severity = mirrorjob.Warning
		}
		c.add(severity, kindCluster, fmt.Sprintf("The source has no API for %s, so %s", n.subject, n.consequence), "", names...)
	default:
		c.add(mirrorjob.Warning, kindCluster, fmt.Sprintf("Cannot read %s from the source (%.300s)", n.subject, err),
			"run the check again", names...)
	}
	return true
}

// offsets lists the log start, log end or last stable offset of every partition. Partitions that fail are missing from
// the result, and reported.
func (c *checker) offsets(ctx context.Context, bound site.Bound) site.Offsets {
	var names []model.TopicPartition
	for _, p := range c.partitions {
		names = append(names, p.TopicPartition)
	}
	found, err := c.Offsets(ctx, names, bound)
	c.reportFailure(err, requirement{"offsets", "DESCRIBE on the topics", mirrorjob.Problem, "sizes and writers are not known"})
	return found
}

// readOffsets sets each partition's start and end offsets.
func (c *checker) readOffsets(ctx context.Context) {
	starts := c.offsets(ctx, site.Start)
	ends := c.offsets(ctx, site.End)
	c.endsReadAt = time.Now()
	for _, t := range c.topics {
		for _, p := range t.partitions {
			start, hasStart := starts[p.TopicPartition]
			if end, hasEnd := ends[p.TopicPartition]; hasStart && hasEnd {
				p.start, p.end = start, max(start, end)
			}
			t.Offsets += int64(p.end - p.start)
		}
	}
}

// fetchOfKafka21 is the newest version of Fetch in the oldest release that can be a source.
const fetchOfKafka21 = 10

// describe reads the source's API versions and topics, and compares them with this cluster's.
func (c *checker) describe(ctx context.Context) error {
	described, err := c.admin.Metadata(ctx)
	if err != nil {
		return fmt.Errorf("list the source's topics: %w", err)
	}
	served, err := client.APIVersions(ctx, c.Source)
	if err != nil {
		return fmt.Errorf("read the source's API versions: %w", err)
	}
	c.described, c.result.SourceID, c.result.Brokers = described, described.Cluster, len(described.Brokers)
	c.compareAPIs(served)
	c.selectTopics(described.Topics)
	return nil
}

// compareAPIs guesses the source's release, and reports identity, version and feature problems of the two clusters.
func (c *checker) compareAPIs(served *kmsg.ApiVersionsResponse) {
	c.apis = kversion.FromApiVersionsResponse(served)
	guess := c.apis.VersionGuess()
	c.result.Release = "the APIs of Kafka " + strings.ReplaceAll(strings.TrimPrefix(guess, "unknown custom version "), " v", " ")
	c.result.Release = strings.Replace(c.result.Release, "Kafka v", "Kafka ", 1)
	if c.result.SourceID == c.Image().ClusterID {
		c.add(mirrorjob.Problem, kindCluster, "The source has this cluster's own id", "give the address of the other cluster")
	}
	if newest, _ := c.apis.LookupMaxKeyVersion(kmsg.Fetch.Int16()); newest < fetchOfKafka21 {
		c.add(mirrorjob.Warning, kindCluster, "The source is older than Kafka 2.1, the oldest supported version",
			"upgrade it first")
	}
	if !c.apis.HasKey(kmsg.OffsetForLeaderEpoch.Int16()) {
		c.add(mirrorjob.Note, kindCluster,
			"The source has no API for leader epochs, so a truncation is noticed only by comparing records", "")
	}
	for _, f := range served.FinalizedFeatures {
		if ours, ok := meta.LookupDerivedFeature(f.Name); ok && ours.Level < f.MaxVersionLevel {
			c.add(mirrorjob.Warning, kindCluster, "Features have a higher level at the source", "see whether clients need it",
				fmt.Sprintf("%s (%d there, %d here)", f.Name, f.MaxVersionLevel, ours.Level))
		}
	}
}

// selectTopics fills c.topics with the topics that the mirror would copy, and reports clashing names, and patterns that match nothing.
func (c *checker) selectTopics(all kadm.TopicDetails) {
	everything, _ := site.NewFilter(model.MirrorSpec{})
	for _, d := range all.Sorted() {
		switch candidate := (site.Topic{Name: d.Topic, Internal: d.IsInternal}); {
		case !everything.Topic(candidate): // an internal topic, which no mirror copies
		case !c.Filter.Topic(candidate):
			c.add(mirrorjob.Note, kindLeftOut, "The patterns leave out topics", "", d.Topic)
		case !c.reportFailure(d.Err, requirement{"topics", "DESCRIBE on them", mirrorjob.Problem, "they are not copied"}, d.Topic):
			c.addTopic(d)
		}
	}
	spellings := controller.NewSpellings(c.Image())
	for _, t := range c.topics {
		if spellings.Check(t.Name) == nil {
			spellings.Add(t.Name)
			continue
		}
		c.add(mirrorjob.Problem, kindCluster, "Topics differ from others only in case, which a disk here ignores, and would not be copied",
			"name them in --exclude-topics, or delete the others here", t.Name)
	}
	for _, pattern := range c.spec.Topics {
		one, err := site.NewFilter(model.MirrorSpec{Topics: []string{pattern}})
		if err == nil && !slices.ContainsFunc(all.Names(), func(name string) bool { return one.Topic(site.Topic{Name: name}) }) {
			c.add(mirrorjob.Warning, kindRights, "Patterns match no topic that the login may describe",
				"a pattern must match a whole name; grant the login DESCRIBE on the topics", pattern)
		}
	}
	if len(c.topics) == 0 {
		c.add(mirrorjob.Warning, kindCluster, "No topic would be copied", "check the patterns, and the login's permissions")
	}
}

// addTopic adds a topic to c.topics, and reports offline partitions, lost replicas and conflicts with local topics.
func (c *checker) addTopic(d kadm.TopicDetail) {
	t := &topic{Name: d.Topic, Partitions: len(d.Partitions)}
	image := c.Image()
	replicas := 0
	for _, p := range d.Partitions.Sorted() {
		name := model.TopicPartition{Topic: d.Topic, Partition: model.Partition(p.Partition)}
		t.partitions = append(t.partitions, &partition{TopicPartition: name, leader: p.Leader, start: model.NoOffset, end: model.NoOffset})
		replicas = min(cmp.Or(replicas, len(p.Replicas)), len(p.Replicas))
		if p.Leader < 0 {
			c.add(mirrorjob.Warning, kindCluster, "Partitions have no leader at the source", "bring their brokers back",
				name.String())
		}
	}
	t.ReplicationFactor = cmp.Or(int(c.spec.ReplicationFactor), max(min(replicas, image.Brokers.WithoutControllers().Len()), 1))
	c.topics, c.names = append(c.topics, t), append(c.names, t.Name)
	c.partitions = append(c.partitions, t.partitions...)
	if t.ReplicationFactor < replicas {
		c.add(mirrorjob.Warning, kindSettings,
			fmt.Sprintf("Topics with %d replicas get %d here", replicas, t.ReplicationFactor), "", d.Topic)
	}
	switch here := image.Topics.ByName(d.Topic); {
	case here != nil && here.ReadOnly():
		c.add(mirrorjob.Warning, kindCluster, "Topics belong to a mirror already, and a second one would leave them out", "",
			d.Topic)
	case here != nil || image.Topics.Colliding(d.Topic) != nil:
		c.add(mirrorjob.Problem, kindCluster, "Topics exist here already, and would not be copied",
			"delete them here, or name them in --exclude-topics", d.Topic)
	case d.ID == kadm.TopicID{}:
		c.add(mirrorjob.Note, kindCluster, "The source has no topic ids, so topics get new ones", "")
	case image.Holds(model.TopicID(d.ID)):
		c.add(mirrorjob.Problem, kindCluster, "Deleted topics here still have the ids of the source's",
			"purge them with chronik topic delete", d.Topic)
	}
}
