package kraft

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
)

// The levels of metadata.version that are understood: 3.3-IV0 to 4.4-IV2.
const (
	metadataVersion = "metadata.version"
	versionMin      = 4
	versionMax      = 33
	releases        = "3.3 to 4.4"
)

// knownFeatures lists the features of Kafka 4.4.
var knownFeatures = [...]string{metadataVersion, "kraft.version", "transaction.version", "group.version",
	"eligible.leader.replicas.version", "share.version", "streams.version"}

// The states of a migration from ZooKeeper in which KRaft alone has the metadata.
const (
	neverMigrated = 0
	migrated      = 3
)

func (s *state) checkVersion() error {
	switch level := s.features[metadataVersion]; {
	case level > versionMax:
		return unsupported("metadata.version has level %d, and Kafka %s has %d to %d", level, releases, versionMin, versionMax)
	case level < versionMin:
		return errors.New("there is no metadata.version of 3.3 or later. If this node has never been part of a running cluster, " +
			"start Kafka once; otherwise raise the version with `kafka-features upgrade`")
	}
	return nil
}

// convert turns the replayed state into a Cluster. Settings, ACLs, users and quotas are validated as chronik's admin
// API would validate them, and each invalid one becomes an entry of Cluster.Refusals.
func (s *state) convert() (*Cluster, error) {
	if err := s.checkVersion(); err != nil {
		return nil, err
	}
	topics, err := s.sortedTopics()
	if err != nil {
		return nil, err
	}
	empty, err := meta.Build()
	if err != nil {
		return nil, err
	}
	c := &Cluster{Position: s.position, MetadataVersion: s.features[metadataVersion], QuorumVoters: s.voters, Topics: topics,
		NextProducerID: s.nextProducerID}
	const finishMigration = "finish the migration from ZooKeeper, or copy the cluster with `chronik mirror`"
	if s.migration != neverMigrated && s.migration != migrated {
		s.refusals.add("the cluster", "", "ZooKeeper still has its metadata; "+finishMigration)
	}
	for _, id := range slices.Sorted(maps.Keys(s.brokers)) {
		c.Brokers = append(c.Brokers, s.brokers[id].Broker)
		if s.brokers[id].inZooKeeper {
			s.refusals.add("broker", strconv.Itoa(int(id)), "it last ran with ZooKeeper; "+finishMigration+
				"; if the broker is gone, remove it with `kafka-cluster unregister`")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.features)) {
		if s.features[name] != 0 && !slices.Contains(knownFeatures[:], name) {
			s.refusals.add("feature", name, "Apache Kafka "+releases+" does not have it; turn it off with `kafka-features disable`, "+
				"or copy the cluster with `chronik mirror`")
		}
	}
	c.Records = slices.Concat(s.settingRecords(empty), s.aclRecords(), s.credentialRecords(empty), s.quotaRecords(empty), s.tokenRecords())
	c.Refusals = s.refusals.lines()
	c.LeftBehind = s.leftBehind.lines()
	return c, nil
}

func (s *state) aclRecords() (records []meta.Record) {
	// Kafka can have one binding under several ids.
	for _, b := range slices.Compact(slices.SortedFunc(maps.Values(s.acls), acl.Compare)) {
		if err := b.Validate(); err != nil {
			s.refusals.add("ACL", b.String(), err.Error()+"; remove it with kafka-acls")
			continue
		}
		records = append(records, &meta.ACLRecord{Binding: b})
	}
	return records
}

// credentialRecords converts the SCRAM credentials. It validates each by running the controller's command on an empty
// image.
func (s *state) credentialRecords(empty *meta.Image) (records []meta.Record) {
	env := controller.Env{NewID: func() model.UUID { return model.UUID{} }} // the command's records are discarded
	for _, key := range slices.SortedFunc(maps.Keys(s.credentials), func(a, b credentialKey) int {
		return cmp.Or(cmp.Compare(a.user, b.user), cmp.Compare(a.mechanism, b.mechanism))
	}) {
		keys := s.credentials[key]
		_, result, err := controller.AlterCredentials{Changes: []controller.CredentialChange{{User: key.user, Mechanism: key.mechanism,
			Salt: keys.Salt, StoredKey: keys.StoredKey, ServerKey: keys.ServerKey, Iterations: int32(keys.Iterations)}}}.Decide(empty, env)
		if altered, ok := result.(controller.CredentialsAltered); ok && altered.Errs[0] != nil {
			err = errors.New(altered.Errs[0].Message)
		}
		if err != nil {
			s.refusals.add("user", key.user, fmt.Sprintf("%v; set its password again with kafka-configs", err))
			continue
		}
		records = append(records, &meta.CredentialRecord{User: key.user, Mechanism: key.mechanism, SCRAM: keys})
	}
	return records
}

// quotaRecords converts and validates the client quotas, by running the controller's command on an empty image.
func (s *state) quotaRecords(empty *meta.Image) (records []meta.Record) {
	for _, name := range slices.Sorted(maps.Keys(s.quotas)) {
		q := s.quotas[name]
		entry := controller.QuotaEntry{Entity: q.entity, Ops: []controller.QuotaOp{{Key: q.key, RateBits: math.Float64bits(q.rate)}}}
		decided, result, err := controller.AlterQuotas{Entries: []controller.QuotaEntry{entry}}.Decide(empty, controller.Env{})
		if altered, ok := result.(controller.QuotasAltered); ok && altered.Errs[0] != nil {
			err = errors.New(altered.Errs[0].Message)
		}
		if err != nil {
			s.refusals.add("quota", name, fmt.Sprintf("change or delete it with kafka-configs: %v", err))
		}
		records = append(records, decided...)
	}
	return records
}

func (s *state) tokenRecords() (records []meta.Record) {
	for _, id := range slices.Sorted(maps.Keys(s.tokens)) {
		token := s.tokens[id]
		token.Expiry = min(token.Expiry, token.Max)
		records = append(records, &meta.TokenRecord{Token: token})
	}
	return records
}
