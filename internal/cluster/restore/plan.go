package restore

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// leaderEpochGap is more leader epochs than a partition can have gone through after its restore point. Clients ignore
// metadata with an epoch below one that they have seen.
const leaderEpochGap = 1 << 20

// logPlan says how one partition comes back. It follows from the point alone, so all nodes agree on it.
// Invariant: start ≤ localStart ≤ cut.
type logPlan struct {
	// start is the log start offset. Replicas have [localStart, cut) on disk.
	start, localStart, cut model.Offset
	// end is where the records end that come back. It is below cut if the partition is outside the cut.
	end    model.Offset
	remote *model.RemoteLog // nil: none
}

func planLog(p *point.Point, t *meta.Topic, n model.Partition) logPlan {
	part, remote := &p.Partitions[t.ID][n], *t.RemoteOf(n)
	l := logPlan{start: t.StartOf(n), localStart: part.From, cut: part.Cut, end: part.Uploaded()}
	switch {
	case part.Coverage != point.Covered && !remote.Exists():
		return logPlan{start: l.cut, localStart: l.cut, cut: l.cut, end: l.cut}
	case !remote.Exists():
		return l
	case remote.Compacted || t.Internal || isCompacted(p.Image, t) && !t.HasRemoteOnly(n):
		l.localStart = max(l.start, remote.LocalStart)
	default:
		remote.LocalStart = remote.End
	}
	l.remote = &remote
	return l
}

func isCompacted(image *meta.Image, t *meta.Topic) bool {
	values, _ := image.TopicLayers(t, model.NoNode, nil).TopicValues() // the replicas report invalid settings
	return values.Compact
}

// topicPlan is a topic of the point, with its name and its replicas in this cluster.
type topicPlan struct {
	source     *meta.Topic
	name       string
	partitions []meta.Partition
}

// plan is the restore of a point into a cluster.
type plan struct {
	point *point.Point
	// image is the point's, with its users unless they are left out.
	image   *meta.Image
	sources []meta.BucketSource
	// topics leaves out those that an earlier attempt has restored.
	topics []topicPlan
}

// nameHere returns the name under which a topic comes back. The old audit log gets one of its own, since this cluster's
// has events that must not be lost either.
func (s *Service) nameHere(t *meta.Topic) string {
	if s.AuditsToTopic && t.Name == controller.AuditTopic {
		return t.Name + "-" + t.ID.String()
	}
	return t.Name
}

// place assigns the replicas of the point's topics that the cluster lacks.
func (s *Service) place(p *point.Point, cluster *meta.Image) (topics []topicPlan, _ error) {
	placer := controller.NewPlacer(cluster)
	for _, t := range p.Image.Topics.Sorted() {
		if cluster.Holds(t.ID) {
			continue
		}
		factor := 1
		for i := range t.Partitions {
			factor = max(factor, len(t.Partitions[i].Target()))
		}
		name := s.nameHere(t)
		partitions, err := placer.Place(name, len(t.Partitions), factor)
		if err != nil {
			return nil, err
		}
		for i := range partitions {
			epoch := t.Partitions[i].LeaderEpoch
			if epoch > math.MaxInt32-2*leaderEpochGap {
				return nil, fmt.Errorf("topic %s has used up its leader epochs", name)
			}
			partitions[i].LeaderEpoch = epoch + leaderEpochGap
		}
		topics = append(topics, topicPlan{source: t, name: name, partitions: partitions})
	}
	return topics, nil
}

// describe says what a plan brings back. cluster is the image before the restore.
func (p *plan) describe(cluster *meta.Image) *bucketjob.Restored {
	r := &bucketjob.Restored{Point: describePoint(p.point.Name), ClusterID: p.image.ClusterID, Topics: []bucketjob.Topic{}}
	var untiered, partial, fewer, mirrored, deleted, kept []string
	for _, t := range p.topics {
		described := p.describeTopic(t)
		switch described.Records {
		case bucketjob.NoRecords:
			untiered = append(untiered, t.name)
		case bucketjob.CopiedRecords:
			partial = append(partial, t.name)
		case bucketjob.AllRecords:
		}
		if described.ReplicationFactor < len(t.source.Partitions[0].Target()) {
			fewer = append(fewer, t.name)
		}
		if t.source.ReadOnly() {
			mirrored = append(mirrored, t.name)
		}
		if t.name != t.source.Name {
			r.Notes = append(r.Notes, fmt.Sprintf("The old audit log comes back as topic %s.", t.name))
		}
		r.Topics = append(r.Topics, described)
	}
	for _, t := range p.image.SoftDeleted.Sorted() {
		deleted = append(deleted, t.Name)
	}
	for _, user := range p.image.Users.Names() {
		if hasUser(cluster, user) {
			kept = append(kept, user)
		}
	}
	for _, unit := range p.settingsAndAccess() {
		switch unit[0].(type) {
		case *meta.ConfigRecord:
			r.Settings++
		case *meta.QuotaRecord:
			r.Quotas++
		}
	}
	r.ACLs, r.Users = p.image.ACLs.Len(), len(p.image.Users.Names())-len(kept)
	r.Notes = appendNote(r.Notes, "These topics were not tiered, and come back empty, at their end offsets", untiered)
	r.Notes = appendNote(r.Notes, "These topics have only what had been copied, and may have parts of transactions", partial)
	r.Notes = appendNote(r.Notes, "These topics have fewer replicas than before, for lack of nodes that are not cordoned", fewer)
	r.Notes = appendNote(r.Notes, "These topics were mirrored, and come back writable, without their mirror; they may have parts of transactions",
		mirrored)
	r.Notes = appendNote(r.Notes, "These topics had been deleted, and come back only with --at before that", deleted)
	r.Notes = appendNote(r.Notes, "These users exist here, and keep their present passwords", kept)
	if p.image.Tokens.Len() > 0 {
		r.Notes = append(r.Notes, "Delegation tokens do not come back.")
	}
	return r
}

func (p *plan) describeTopic(t topicPlan) bucketjob.Topic {
	d := bucketjob.Topic{
		Name: t.name, ID: t.source.ID.String(), Partitions: len(t.partitions), ReplicationFactor: len(t.partitions[0].Replicas),
		Records: bucketjob.AllRecords,
	}
	// A topic keeps its remote logs if only the default of tiering has changed.
	copied := slices.ContainsFunc(t.source.Remotes, func(r *model.RemoteLog) bool { return r != nil && r.Exists() })
	for i, part := range p.point.Partitions[t.source.ID] {
		l := planLog(p.point, t.source, model.Partition(i))
		d.Offsets += int64(l.end - l.start)
		d.LostOffsets += int64(l.cut-t.source.StartOf(model.Partition(i))) - int64(l.end-l.start)
		if part.Coverage == point.Untiered && !copied {
			d.Records = bucketjob.NoRecords
		} else if part.Coverage != point.Covered {
			d.Records = bucketjob.CopiedRecords
		}
	}
	return d
}

func hasUser(image *meta.Image, user string) bool {
	for _, m := range meta.Mechanisms() {
		if _, ok := image.Users.Credential(user, m); ok {
			return true
		}
	}
	return false
}

// appendNote adds a sentence that ends with some names, if there are any.
func appendNote(notes []string, text string, names []string) []string {
	if len(names) == 0 {
		return notes
	}
	return append(notes, text+": "+some(names)+".")
}

// some lists the first names, and counts the rest.
func some(names []string) string {
	const shown = 5
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}
