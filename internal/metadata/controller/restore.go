package controller

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// AuditTopic is the topic of the audit log. It is the only topic that may be created during a restore, so that no event
// is dropped.
const AuditTopic = "__audit"

// restoredProducerIDGap is the number of producer ids that a restore skips. It exceeds the number that the source
// cluster can have assigned after the restore point, so no id is reused.
const restoredProducerIDGap = 1 << 32

// BeginRestore begins an attempt to restore the cluster, and ends any earlier one. Until the restore is complete or
// cancelled no topic can be created, so clients that connect early wait.
type BeginRestore struct {
	Point meta.RestorePoint
	// NextProducerID is the next unassigned producer id in the restore point's image.
	NextProducerID model.ProducerID
}

// RestoreAdvanced is the result of BeginRestore and ContinueRestore.
type RestoreAdvanced struct{ Attempt uint64 }

// Name implements Command.
func (BeginRestore) Name() string { return "BeginRestore" }

// Decide implements Command.
func (c BeginRestore) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	bucket := image.Bucket
	result := RestoreAdvanced{Attempt: env.Index}
	bucket.Generation++
	bucket.Restore.Attempt = env.Index
	if image.Bucket.Restoring() && bucket.Restore.Point == c.Point { // the same restore goes on
		return []meta.Record{&meta.BucketRecord{Bucket: bucket}}, result, nil
	}
	if len(bucket.Sources) > 0 { // metadata has been restored already, so the point cannot change
		return nil, nil, wire.Errorf(kerr.PolicyViolation, "this cluster has been restored from %s: start nodes with empty directories",
			bucket.Restore.Point.Key)
	}
	used := max(c.NextProducerID, image.NextProducerID)
	if used > math.MaxInt64-restoredProducerIDGap {
		return nil, nil, wire.Errorf(kerr.UnknownServerError, "all producer ids have been handed out")
	}
	first := used + restoredProducerIDGap
	bucket.Restore = meta.Restore{Point: c.Point, Began: model.TimestampOf(env.Now), Attempt: env.Index, FirstProducerID: first}
	return []meta.Record{&meta.BucketRecord{Bucket: bucket}, &meta.ProducerIDsRecord{Next: first, Node: model.NoNode}}, result, nil
}

// restoresBits masks bits 32 to 39 of a producer id. They count the restores, since each restore adds
// restoredProducerIDGap. Skipping producer ids for a mirror does not change these bits.
const restoresBits = producerJumpMin - restoredProducerIDGap

// Restores returns a number that is 0 for a cluster that was never restored, and grows with each of the first 255 restores
// of its data.
func Restores(b *meta.Bucket) int32 {
	return int32(b.Restore.FirstProducerID & restoresBits / restoredProducerIDGap)
}

func errRestoring() *wire.Error {
	return wire.Errorf(kerr.PolicyViolation, "The cluster is being restored. If that was interrupted, "+
		"run chronik cluster restore again, or end it with chronik cluster restore --cancel.")
}

// ContinueRestore commits one part of a restore point's metadata. It never overwrites an existing setting, quota, principal
// group, topic policy, or user with a credential. So a resumed restore can send those records again, and the operator's password stays valid.
type ContinueRestore struct {
	Attempt uint64
	// Brokers has the broker epochs in which the nodes built the logs. The command fails if a node has restarted since,
	// because the node may have lost its logs.
	Brokers map[model.NodeID]model.BrokerEpoch
	// Records is encoded by meta.AppendRecords. The records of one topic, user, principal group or policy are never
	// split across commands.
	Records []byte
	Sources []meta.BucketSource
	// Last completes the restore.
	Last bool
}

// Name implements Command.
func (ContinueRestore) Name() string { return "ContinueRestore" }

// Decide implements Command.
func (c ContinueRestore) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	if c.Attempt == 0 || c.Attempt != image.Bucket.Restore.Attempt {
		return nil, nil, wire.Errorf(kerr.PolicyViolation, "the restore has been cancelled, or begun again")
	}
	for node, epoch := range c.Brokers {
		if b := image.Brokers.ByID(node); b == nil || b.Epoch != epoch || b.Fenced || b.Leaving {
			return nil, nil, wire.Errorf(kerr.BrokerNotAvailable, "a node has stopped or restarted during the restore")
		}
	}
	given, err := meta.DecodeRecords(c.Records)
	if err != nil {
		return nil, nil, wire.Errorf(kerr.InvalidRequest, "%s", err)
	}
	bucket := image.Bucket
	bucket.Generation++
	bucket.Sources = c.Sources
	if c.Last {
		bucket.Restore.Attempt = 0
	}
	records := append(missingRecords(image, env, given), &meta.BucketRecord{Bucket: bucket})
	if _, err := image.After(records, env.Index); err != nil {
		return nil, nil, wire.Errorf(kerr.InvalidRequest, "the restore point does not fit this cluster: %s", err)
	}
	return records, RestoreAdvanced{Attempt: c.Attempt}, nil
}

// AfterRestoring returns an image as ContinueRestore would leave it, for the account of a restore.
func AfterRestoring(image *meta.Image, given []meta.Record) (*meta.Image, error) {
	return image.After(missingRecords(image, Env{NewID: func() model.UUID { return model.UUID{1} }}, given), image.Index+1)
}

// missingRecords returns the given records without the settings, ACLs, quotas and users that the image already has, and
// without record types that are never restored.
func missingRecords(image *meta.Image, env Env, given []meta.Record) []meta.Record {
	var records, credentials []meta.Record
	for _, record := range given {
		missing := false
		switch r := record.(type) {
		case *meta.TopicRecord, *meta.PartitionRecord, *meta.LogStartRecord, *meta.RemoteLogRecord, *meta.UndeleteTopicRecord,
			*meta.TopicMirrorRecord, *meta.MirroredLogRecord:
			missing = true
		case *meta.ConfigRecord:
			values := image.Configs.Of(r.Resource)
			_, set := values[r.Name]
			missing = !set && (len(values) == 0 || !r.Resource.Type.IsWhole())
		case *meta.ACLRecord:
			missing = !image.ACLs.Has(r.Binding)
		case *meta.QuotaRecord:
			missing = int(r.Key) < len(image.Quotas.Get(r.Entity)) && !image.Quotas.Get(r.Entity)[r.Key].Set
		case *meta.CredentialRecord:
			if credentialsOf(image, r.User) == 0 {
				credentials = append(credentials, r)
			}
		}
		if missing {
			records = append(records, record)
		}
	}
	return append(records, withSeed(image, env, credentials)...)
}

// Placer assigns the replicas of restored topics, as CreateTopics would if they were created one after the other.
type Placer struct{ placer *placer }

// NewPlacer returns a placer for the brokers and topics of an image.
func NewPlacer(image *meta.Image) Placer {
	p := newPlacer(image, Env{})
	p.wholePool = true
	return Placer{p}
}

// Place assigns a topic's partitions. It lowers the replication factor to the number of brokers that can take replicas.
func (p Placer) Place(topic string, partitions, factor int) ([]meta.Partition, *wire.Error) {
	room := len(p.placer.ring)
	if isInternal(topic) {
		room += len(p.placer.cordoned)
	}
	placed, err := p.placer.place(nil, partitions, min(factor, max(room, 1)), topic, "", nil)
	if err == nil {
		err = p.placer.limit.take("", placed, true)
	}
	return placed, err
}
