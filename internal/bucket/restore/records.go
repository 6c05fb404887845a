package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
)

const (
	// partBytes is the target size of the records in one ContinueRestore command. It is small because a node opens all
	// logs of one command at once.
	partBytes = 512 << 10
	// partBytesMax is the hard limit for one command, below the maximum size of a metadata log entry. It is enough for
	// a topic of 20,000 partitions.
	partBytesMax = 7 << 20
)

// isNodeSpecific reports whether a setting refers to the source cluster's nodes or reassignments. Such settings are not
// restored.
func isNodeSpecific(setting string) bool {
	return setting == settings.CordonedLogDirs || strings.Contains(setting, ".throttled.") || strings.HasPrefix(setting, "replica.alter.log.dirs.")
}

// settingsAndAccess returns the metadata records for ACLs, quotas, users, and settings other than those of topics. Each
// unit must be committed atomically: it is a single record, a principal group, a policy, or all credentials of one user.
func (p *plan) settingsAndAccess() (units [][]meta.Record) {
	user, whole := "", meta.Resource{}
	for record := range p.image.Records() {
		switch r := record.(type) {
		case *meta.ConfigRecord:
			clusterDefault := r.Resource == meta.Resource{Type: meta.BrokerResource}
			portableDefault := clusterDefault && !isNodeSpecific(r.Name)
			if r.Resource.Type == meta.GroupResource || r.Resource.Type == meta.SubscriptionResource || portableDefault {
				units = append(units, []meta.Record{r})
			} else if r.Resource.Type.IsWhole() {
				if r.Resource != whole {
					units, whole = append(units, nil), r.Resource
				}
				units[len(units)-1] = append(units[len(units)-1], r)
			}
		case *meta.ACLRecord, *meta.QuotaRecord:
			units = append(units, []meta.Record{r})
		case *meta.CredentialRecord:
			if r.User != user {
				units = append(units, nil)
				user = r.User
			}
			units[len(units)-1] = append(units[len(units)-1], r)
		}
	}
	return units
}

// topicRecords returns the records that create a topic.
func (p *plan) topicRecords(t topicPlan) []meta.Record {
	id := t.source.ID
	records := []meta.Record{&meta.TopicRecord{ID: id, Name: t.name, Internal: t.source.Internal, Creator: t.source.Creator}}
	mirror := t.source.Mirror
	if mirror != nil {
		// Mirrors are not restored; mark the topic as promoted, since consumers may still move over from the source.
		records = append(records, &meta.TopicMirrorRecord{
			Topic: id, Phase: model.MirrorPromoted, SourceID: mirror.SourceID, Since: mirror.Since,
		})
	}
	undeleted := &meta.UndeleteTopicRecord{ID: id}
	for i, placed := range t.partitions {
		n := model.Partition(i)
		records = append(records, &meta.PartitionRecord{Topic: id, Index: n, Partition: placed})
		l := p.logOf(t.source, n)
		if l.start > 0 {
			records = append(records, &meta.LogStartRecord{Topic: id, Index: n, Start: l.start})
		}
		// If the disks get all that is left of a damaged remote log, the leader copies that anew.
		if replaced := l.localStart == l.start && p.survey.damagesRemote(partitionID{id, n}, l); l.remote != nil && !replaced {
			records = append(records, &meta.RemoteLogRecord{Topic: id, Index: n, Log: *l.remote})
		}
		if was := t.source.MirroredOf(n); mirror != nil {
			log := model.MirroredLog{Epochs: was.Epochs, Floor: was.Floor, End: l.cut}
			if was.End > 0 || !t.source.ReadOnly() {
				log.End = min(was.End, l.cut)
			}
			records = append(records, &meta.MirroredLogRecord{Topic: id, Index: n, Log: log})
		}
		undeleted.Epochs = append(undeleted.Epochs, placed.LeaderEpoch)
	}
	values, _ := p.defaults.settingsOf(t.source)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if !isNodeSpecific(name) {
			records = append(records, &meta.ConfigRecord{
				Resource: meta.Resource{Type: meta.TopicResource, Name: t.name}, Name: name, Value: values[name],
			})
		}
	}
	return append(records, undeleted)
}

// parts encodes the plan's metadata, one part for each ContinueRestore. The order matters:
//
//   - Defaults and ACLs come before the topics that they apply to.
//   - The coordinators' topics come last, because a coordinator treats a missing topic as deleted.
//   - ACLs on the cluster resource also come last, because they could keep the operator from resuming the restore.
func (p *plan) parts() ([][]byte, error) {
	parts := [][]byte{nil}
	var last []byte
	add := func(unit []meta.Record, atEnd bool) (fits bool) {
		encoded := meta.AppendRecords(nil, unit, meta.Version4)
		if atEnd {
			last = append(last, encoded...)
			return len(last) <= partBytesMax
		}
		if n := len(parts[len(parts)-1]); n > 0 && n+len(encoded) > partBytes {
			parts = append(parts, nil)
		}
		parts[len(parts)-1] = append(parts[len(parts)-1], encoded...)
		return len(encoded) <= partBytesMax
	}
	for _, unit := range p.settingsAndAccess() {
		r, isACL := unit[0].(*meta.ACLRecord)
		add(unit, isACL && r.Binding.Type == acl.Cluster && len(last) < partBytes)
	}
	for _, t := range p.topics {
		if !add(p.topicRecords(t), t.source.Internal) {
			return nil, fmt.Errorf("topic %s has too many partitions: its metadata takes more than %d MiB",
				t.name, partBytesMax>>20)
		}
	}
	return append(parts, last), nil
}
