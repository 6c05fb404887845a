package restore

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// leaderEpochGap is added to the leader epochs of restored partitions. It exceeds the number of elections that the
// source cluster can have had after the restore point. Clients ignore metadata with a lower epoch than they have seen.
const leaderEpochGap = 1 << 20

// logPlan holds the offsets of one restored partition. It depends only on the restore point, so all nodes compute the
// same plan. Invariant: start ≤ localStart ≤ cut.
//
// For example, a partition has the remote log [100, 500), and its offset in the consistent cut is 520. Then start is
// 100, localStart is 500 (100 if the log is compacted), and cut and end are 520. If the point does not cover the
// partition, end is 500: the records [500, 520) are lost, and new records still start at 520.
type logPlan struct {
	// start is the log start offset, and cut the log end offset. Replicas have [localStart, cut) on disk.
	start, localStart, cut model.Offset
	// end is the offset after the restored records. It can be below cut only if the point does not cover the partition.
	end     model.Offset
	hasTail bool
	remote  *model.RemoteLog // nil if the partition has no remote log
}

// downloads reports whether the replicas need records of the remote log on their disks.
func (l *logPlan) downloads() bool { return l.remote != nil && l.localStart < l.remote.End }

// gapsWith returns the lost ranges, and the offsets after a tail that ends below the cut. Those may have had the markers of
// the tail's open transactions.
func (l *logPlan) gapsWith(lost []gap) []gap {
	if l.hasTail && l.end < l.cut {
		return append(slices.Clip(lost), gap{From: l.end, End: l.cut})
	}
	return lost
}

// planLog returns the plan for partition n of a topic in the restore point.
func planLog(p *point.Point, t *meta.Topic, n model.Partition) logPlan {
	part := &p.Partitions[t.ID][n]
	remote := *t.RemoteOf(n)
	l := logPlan{start: t.StartOf(n), localStart: part.From, cut: part.Cut, end: part.Uploaded(), hasTail: len(part.Runs) > 0}
	switch {
	case part.Coverage != point.Covered && !remote.Exists() && len(part.Runs) == 0: // no records were saved: an empty log at the cut
		return logPlan{start: l.cut, localStart: l.cut, cut: l.cut, end: l.cut}
	case !remote.Exists():
		return l
	case remote.Compacted, t.Internal, isCompacted(p.Image, t) && !t.HasRemoteOnly(n):
		// The cleaner and the coordinators need the log on disk.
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

// plan describes how a restore point is restored into this cluster.
type plan struct {
	point *point.Point
	// image is the point's metadata image, including the users unless --without-users is given.
	image *meta.Image
	chain
	// without names the topics that were removed from the point.
	without []string
	// topics lists the topics to restore. It excludes those that an earlier attempt has restored.
	topics   []topicPlan
	survey   *survey
	defaults *defaults
	// amendments and their account are empty if the point covers all partitions.
	amendments   map[partitionID]*amendment
	ofAmendments loss.Account
	// aborted is known once the nodes have built their logs.
	aborted abortedLogs
}

// logOf returns the plan of a partition as the metadata will have it.
func (p *plan) logOf(t *meta.Topic, n model.Partition) logPlan {
	a := p.amendments[partitionID{t.ID, n}]
	l := a.applyTo(planLog(p.point, t, n))
	if a != nil && a.DownloadFrom != nil {
		l.remote = a.remote
	}
	return l
}

// restoredName returns a topic's name after the restore. Only the source's audit topic is renamed, if this cluster
// writes its own, so that the events of both are kept.
func (s *Service) restoredName(t *meta.Topic) string {
	if s.AuditsToTopic && t.Name == controller.AuditTopic {
		return t.Name + "-" + t.ID.String()
	}
	return t.Name
}

// place assigns replicas and leader epochs to the point's topics that are not restored yet.
func (s *Service) place(p *point.Point, cluster *meta.Image) (topics []topicPlan, _ error) {
	placer, spellings := controller.NewPlacer(cluster), controller.NewSpellings(cluster)
	for _, t := range p.Image.Topics.Sorted() {
		if cluster.Holds(t.ID) {
			continue
		}
		factor := 1
		for i := range t.Partitions {
			factor = max(factor, len(t.Partitions[i].Target()))
		}
		name := s.restoredName(t)
		if err := spellings.Check(name); err != nil {
			return nil, fmt.Errorf("%s: leave one out with --without-topic, or delete the one that is here already", err.Message)
		}
		spellings.Add(name)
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

// describe summarizes the plan for the operator. cluster is the image before the restore.
func (p *plan) describe(cluster *meta.Image) *bucketjob.Restored {
	r := &bucketjob.Restored{Point: describePoint(p.point.Name), ClusterID: p.image.ClusterID, Topics: []bucketjob.Topic{}}
	var untiered, partial, fewer, mirrored, kept []string
	for _, t := range p.topics {
		described := p.describeTopic(t)
		switch described.Records {
		case bucketjob.NoRecords:
			untiered = append(untiered, t.name)
		case bucketjob.CopiedRecords:
			if p.isPartlyCopied(t.source) {
				partial = append(partial, t.name)
			}
		case bucketjob.AllRecords, bucketjob.IntactRecords:
		}
		if described.ReplicationFactor < len(t.source.Partitions[0].Target()) {
			fewer = append(fewer, t.name)
		}
		if t.source.ReadOnly() {
			mirrored = append(mirrored, t.name)
		}
		if t.name != t.source.Name {
			r.Notes = append(r.Notes, fmt.Sprintf("The old audit log is restored as topic %s.", t.name))
		}
		r.Topics = append(r.Topics, described)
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
	r.ACLs = p.image.ACLs.Len()
	r.Users = len(p.image.Users.Names()) - len(kept)
	r.Notes = appendNote(r.Notes, "These topics were not tiered, and are restored empty, at their end offsets", untiered)
	r.Notes = appendNote(r.Notes, "These topics have only what had been copied, and may have parts of transactions", partial)
	r.Notes = appendNote(r.Notes, "These topics have fewer replicas than before, for lack of nodes that are not cordoned",
		fewer)
	r.Notes = appendNote(r.Notes, "These topics were mirrored, and are restored writable, without their mirror; they may have parts of transactions",
		mirrored)
	r.Notes = appendNote(r.Notes, "These users exist here, and keep their present passwords", kept)
	r.WithoutTopics = p.without
	r.Checked = p.survey.objects
	r.ReadAll = p.survey.depth == readAll
	r.Notes = slices.Concat(r.Notes, p.gone, p.denied, p.defaults.notes(p.topics), p.survey.notes())
	r.Lost = p.survey.losses()
	return r
}

// isPartlyCopied reports whether a topic has a partition that the point neither covers nor holds back.
func (p *plan) isPartlyCopied(t *meta.Topic) bool {
	uncovered := slices.DeleteFunc(slices.Clone(p.point.Partitions[t.ID]), func(part point.Partition) bool { return part.Coverage == point.Covered })
	return len(uncovered) > p.heldBackIn(t)
}

// heldBackIn counts the partitions of a topic that the point holds back.
func (p *plan) heldBackIn(t *meta.Topic) (count int) {
	for _, h := range p.point.HeldBack {
		if h.Topic == t.ID {
			count++
		}
	}
	return count
}

func (p *plan) describeTopic(t topicPlan) bucketjob.Topic {
	d := bucketjob.Topic{
		Name: t.name, ID: t.source.ID.String(), Partitions: len(t.partitions), ReplicationFactor: len(t.partitions[0].Replicas),
		Records: bucketjob.AllRecords, LostUnknown: p.heldBackIn(t.source) > 0,
	}
	for i, part := range p.point.Partitions[t.source.ID] {
		start, end := savedIn(p.point, t.source.ID, model.Partition(i))
		d.Offsets += int64(end - start)
		d.LostOffsets += int64(part.Cut - end)
		if part.Coverage != point.Covered {
			d.Records = bucketjob.CopiedRecords
		}
		if a := p.amendments[partitionID{t.source.ID, model.Partition(i)}]; a != nil {
			d.Offsets, d.LostOffsets = d.Offsets-a.aborted, d.LostOffsets+a.aborted
		}
		for _, lost := range p.survey.lost[partitionID{t.source.ID, model.Partition(i)}] {
			d.Offsets -= int64(lost.End - lost.Start)
			d.LostOffsets += int64(lost.End - lost.Start)
			if d.Records == bucketjob.AllRecords {
				d.Records = bucketjob.IntactRecords
			}
		}
	}
	// An untiered topic can still have records in the store, if tiering was switched off only through the cluster's default.
	if d.Offsets == 0 && p.point.Partitions[t.source.ID][0].Coverage == point.Untiered {
		d.Records = bucketjob.NoRecords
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

// appendNote appends the note "text: names." unless names is empty.
func appendNote(notes []string, text string, names []string) []string {
	if len(names) == 0 {
		return notes
	}
	return append(notes, text+": "+abbreviate(names)+".")
}

// abbreviate joins the first five names, and adds the number of the remaining ones.
func abbreviate(names []string) string {
	const shown = 5
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}
