package meta

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/quota"
)

// A snapshot is an image encoded as records:
//
//	┌────────────┬───────────────┬─────────────────┐
//	│ format, u8 │ index uvarint │ records, to end │
//	└────────────┴───────────────┴─────────────────┘
//
// Equal images have equal snapshots. The order is: version and cluster, brokers by id with their declared settings, soft-deleted topics by age,
// topics by name with their partitions, settings by resource and name, ACLs, credentials by user, quotas by entity,
// tokens by id, and mirrors by name. A snapshot has no checksum; the file that stores it has one.

const snapshotFormat = 1

// EncodeSnapshot encodes an image.
func EncodeSnapshot(i *Image) []byte {
	b := []byte{snapshotFormat}
	b = binary.AppendUvarint(b, i.Index)
	var body []byte
	for r := range i.Records() {
		b, body = appendRecordIn(b, body, r, i.Version)
	}
	return b
}

// DecodeSnapshot decodes an image, which does not refer to b.
func DecodeSnapshot(b []byte) (*Image, error) {
	d := decoder{b: b}
	format := d.byte()
	index := d.uvarint()
	if d.failed || format != snapshotFormat {
		return nil, fmt.Errorf("decode metadata snapshot: %w: format %d", ErrCorrupt, format)
	}
	image, err := new(Image).afterAll(decodeEach(d.b), index)
	if err != nil {
		return nil, fmt.Errorf("decode metadata snapshot: %w", err)
	}
	return image, nil
}

// Records yields, in a fixed order, records that rebuild the image from the empty one.
func (i *Image) Records() func(yield func(Record) bool) {
	return func(yield func(Record) bool) {
		_ = i.yieldCluster(yield) && i.yieldBrokers(yield) && i.yieldSoftDeleted(yield) &&
			i.yieldTopics(yield) && i.yieldConfigs(yield) && i.yieldSecurity(yield) && i.yieldMirrors(yield)
	}
}

func (i *Image) yieldCluster(yield func(Record) bool) bool {
	if i.Version != 0 && !yield(&VersionRecord{Version: i.Version}) {
		return false
	}
	if i.ClusterID != "" && !yield(&ClusterRecord{ID: i.ClusterID}) {
		return false
	}
	if i.FlushChanged != 0 && !yield(&FlushChangeRecord{Index: i.FlushChanged}) {
		return false
	}
	if i.Bucket.Generation != 0 && !yield(&BucketRecord{i.Bucket}) {
		return false
	}
	return i.NextProducerID == 0 || yield(&ProducerIDsRecord{Next: i.NextProducerID, Node: model.NoNode})
}

func (i *Image) yieldBrokers(yield func(Record) bool) bool {
	for _, b := range i.Brokers.Sorted() {
		if !yield(&RegisterBrokerRecord{Broker: *b}) || b.Settings != nil && !yield(&BrokerSettingsRecord{ID: b.ID, Settings: b.Settings}) {
			return false
		}
	}
	return true
}

func (i *Image) yieldTopics(yield func(Record) bool) bool {
	for _, t := range i.Topics.Sorted() {
		if !t.yieldRecords(yield) {
			return false
		}
	}
	return true
}

func (t *Topic) yieldRecords(yield func(Record) bool) bool {
	if !yield(&TopicRecord{ID: t.ID, Name: t.Name, Internal: t.Internal, Creator: t.Creator}) {
		return false
	}
	if t.FlushChanged != 0 && !yield(&FlushChangeRecord{Topic: t.ID, Index: t.FlushChanged}) {
		return false
	}
	for n, p := range t.Partitions {
		if !yield(&PartitionRecord{Topic: t.ID, Index: model.Partition(n), Partition: p}) {
			return false
		}
	}
	for n, start := range t.Starts {
		if start > 0 && !yield(&LogStartRecord{Topic: t.ID, Index: model.Partition(n), Start: start}) {
			return false
		}
	}
	return t.yieldRemotes(yield) && t.yieldMirror(yield) && t.yieldUnclean(yield) &&
		(len(t.Undeleted) == 0 || yield(&UndeleteTopicRecord{ID: t.ID, Epochs: t.Undeleted}))
}

func (i *Image) yieldConfigs(yield func(Record) bool) bool {
	var resources []Resource
	for r := range i.Configs.All() {
		resources = append(resources, r)
	}
	slices.SortFunc(resources, compareResources)
	for _, r := range resources {
		values := i.Configs.Of(r)
		for _, name := range slices.Sorted(maps.Keys(values)) {
			if !yield(&ConfigRecord{Resource: r, Name: name, Value: values[name]}) {
				return false
			}
		}
	}
	return true
}

func (i *Image) yieldSecurity(yield func(Record) bool) bool {
	if !i.hasSecurityRecords() {
		return true // sorting allocates even for empty sets
	}
	return i.yieldACLs(yield) && i.yieldUsers(yield) && i.yieldQuotas(yield) && i.yieldTokens(yield)
}

func (i *Image) yieldACLs(yield func(Record) bool) bool {
	for b := range i.ACLs.All() {
		if !yield(&ACLRecord{Binding: b}) {
			return false
		}
	}
	return true
}

func (i *Image) yieldUsers(yield func(Record) bool) bool {
	if i.Users.seed != nil && !yield(&SeedRecord{Seed: i.Users.seed}) {
		return false
	}
	for _, user := range i.Users.Names() {
		for _, m := range Mechanisms() {
			if found, ok := i.Users.Credential(user, m); ok && !yield(&CredentialRecord{User: user, Mechanism: m, SCRAM: found}) {
				return false
			}
		}
	}
	return true
}

func (i *Image) yieldQuotas(yield func(Record) bool) bool {
	for entity := range i.Quotas.Having(quota.Entity{}) {
		for key, limit := range i.Quotas.Get(entity) {
			if limit.Set && !yield(&QuotaRecord{Entity: entity, Key: quota.Key(key), Rate: limit.Rate}) {
				return false
			}
		}
	}
	return true
}

func (i *Image) yieldTokens(yield func(Record) bool) bool {
	for token := range i.Tokens.All() {
		if !yield(&TokenRecord{Token: *token}) {
			return false
		}
	}
	return true
}

// Sorted returns all topics, sorted by name.
func (t Topics) Sorted() []*Topic {
	topics := make([]*Topic, 0, t.Len())
	for topic := range t.All() {
		topics = append(topics, topic)
	}
	slices.SortFunc(topics, func(a, b *Topic) int { return strings.Compare(a.Name, b.Name) })
	return topics
}

// Sorted returns all brokers, sorted by id.
func (b Brokers) Sorted() []*Broker {
	return slices.SortedFunc(maps.Values(b.byID), func(x, y *Broker) int { return cmp.Compare(x.ID, y.ID) })
}
