package kraft

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/credential"
)

// The types of records that state.replay handles itself.
const (
	noOpType  = 20
	beginType = 23
	endType   = 24
	abortType = 25
)

// recordType is one of the schemas in common/metadata of Kafka's kafka-metadata.jar.
type recordType struct {
	name       string
	versionMax uint32
	// replay decodes the record's fields and applies them to the state. It need not check for decoding errors: the
	// caller does, and then discards the whole state. replay is nil for records that an adoption does not need, such as
	// the fencing of a broker.
	replay func(*state, *decoder) error
	// tagged is set if replay reads the tagged fields too.
	tagged bool
}

// recordTypes is indexed by the apiKey of Kafka's schema. No release has written 6, 13 or 16.
var recordTypes = [...]recordType{
	0:         {name: "RegisterBrokerRecord", versionMax: 4, replay: (*state).registerBroker},
	1:         {name: "UnregisterBrokerRecord", replay: (*state).unregisterBroker},
	2:         {name: "TopicRecord", replay: (*state).addTopic},
	3:         {name: "PartitionRecord", versionMax: 2, replay: (*state).addPartition, tagged: true},
	4:         {name: "ConfigRecord", replay: (*state).changeSetting},
	5:         {name: "PartitionChangeRecord", versionMax: 2, replay: (*state).changePartition, tagged: true},
	7:         {name: "FenceBrokerRecord"},
	8:         {name: "UnfenceBrokerRecord"},
	9:         {name: "RemoveTopicRecord", replay: (*state).removeTopic},
	10:        {name: "DelegationTokenRecord", replay: (*state).setToken},
	11:        {name: "UserScramCredentialRecord", replay: (*state).setCredential},
	12:        {name: "FeatureLevelRecord", replay: (*state).setFeature},
	14:        {name: "ClientQuotaRecord", replay: (*state).changeQuota},
	15:        {name: "ProducerIdsRecord", replay: (*state).allocateProducerIDs},
	17:        {name: "BrokerRegistrationChangeRecord", versionMax: 3},
	18:        {name: "AccessControlEntryRecord", replay: (*state).addACL},
	19:        {name: "RemoveAccessControlEntryRecord", replay: (*state).removeACL},
	noOpType:  {name: "NoOpRecord"},
	21:        {name: "ZkMigrationStateRecord", replay: (*state).setMigration},
	22:        {name: "RemoveUserScramCredentialRecord", replay: (*state).removeCredential},
	beginType: {name: "BeginTransactionRecord"},
	endType:   {name: "EndTransactionRecord"},
	abortType: {name: "AbortTransactionRecord"},
	26:        {name: "RemoveDelegationTokenRecord", replay: (*state).removeToken},
	27:        {name: "RegisterControllerRecord"},
	28:        {name: "ClearElrRecord", replay: (*state).clearELR},
	29:        {name: "UnregisterControllerRecord"},
}

// securityProtocols is indexed by Kafka's id of the protocol.
var securityProtocols = [...]string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}

func (s *state) registerBroker(d *decoder) error {
	b := broker{ID: d.node()}
	b.inZooKeeper = d.version >= 2 && d.Bool()
	d.Uuid() // the incarnation
	b.Epoch = model.BrokerEpoch(d.Int64())
	d.structArray(func() {
		e := meta.Endpoint{Listener: d.text(), Host: d.text(), Port: d.Uint16()}
		if protocol := int(d.Uint16()); protocol < len(securityProtocols) {
			e.Protocol = securityProtocols[protocol]
		} else {
			d.fail()
		}
		b.Endpoints = append(b.Endpoints, e)
	})
	d.structArray(func() { // the supported features
		d.text()  // name
		d.Int16() // lowest version
		d.Int16() // highest version
	})
	if rack := d.nullableText(); rack != nil {
		b.Rack = *rack
	}
	d.Bool() // fenced
	if d.version >= 1 {
		d.Bool() // in controlled shutdown
	}
	if b.ID < 0 {
		d.fail()
	}
	s.brokers[b.ID] = b
	return nil
}

func (s *state) unregisterBroker(d *decoder) error {
	delete(s.brokers, d.node())
	d.Int64() // the broker epoch
	return nil
}

func (s *state) changeSetting(d *decoder) error {
	r := meta.Resource{Type: meta.ResourceType(d.Int8()), Name: d.text()}
	name := d.text()
	if value := d.nullableText(); value == nil {
		delete(s.settings[r], name)
	} else {
		setIn(s.settings, r, name, *value)
	}
	return nil
}

// setIn sets m[outer][inner].
func setIn[O, I comparable, V any](m map[O]map[I]V, outer O, inner I, value V) {
	if m[outer] == nil {
		m[outer] = make(map[I]V)
	}
	m[outer][inner] = value
}

func (s *state) setFeature(d *decoder) error {
	name := d.text()
	s.features[name] = d.Int16()
	return nil
}

func (s *state) setMigration(d *decoder) error {
	s.migration = d.Int8()
	return nil
}

func (s *state) allocateProducerIDs(d *decoder) error {
	d.node()  // the broker that got the block of ids
	d.Int64() // the broker epoch
	s.nextProducerID = max(s.nextProducerID, model.ProducerID(d.Int64()))
	return nil
}

func (s *state) addACL(d *decoder) error {
	id := d.Uuid()
	s.acls[id] = acl.Binding{Type: acl.ResourceType(d.Int8()), Name: d.text(), Pattern: acl.Pattern(d.Int8()),
		Principal: d.text(), Host: d.text(), Operation: acl.Operation(d.Int8()), Permission: acl.Permission(d.Int8())}
	return nil
}

func (s *state) removeACL(d *decoder) error {
	delete(s.acls, d.Uuid())
	return nil
}

func (d *decoder) credentialKey() credentialKey {
	return credentialKey{user: d.text(), mechanism: credential.Mechanism(d.Int8())}
}

func (s *state) setCredential(d *decoder) error {
	key := d.credentialKey()
	s.credentials[key] = credential.SCRAM{Salt: d.bytes(), StoredKey: d.bytes(), ServerKey: d.bytes(), Iterations: int(d.Int32())}
	return nil
}

func (s *state) removeCredential(d *decoder) error {
	delete(s.credentials, d.credentialKey())
	return nil
}

func (s *state) setToken(d *decoder) error {
	t := credential.Token{Owner: d.principal(), Requester: d.principal()}
	d.array(func() { t.Renewers = append(t.Renewers, d.principal()) })
	t.Issued = model.Timestamp(d.Int64())
	t.Max = model.Timestamp(d.Int64())
	t.Expiry = model.Timestamp(d.Int64())
	t.ID = d.text()
	s.tokens[t.ID] = t
	return nil
}

func (s *state) removeToken(d *decoder) error {
	delete(s.tokens, d.text())
	return nil
}

// quotaValue is one quota of an entity.
type quotaValue struct {
	entity []controller.EntityPart
	key    string
	rate   float64
}

func (s *state) changeQuota(d *decoder) error {
	var q quotaValue
	var parts []string
	d.structArray(func() {
		part := controller.EntityPart{Type: d.text(), Name: d.nullableText()}
		q.entity = append(q.entity, part)
		if part.Name == nil {
			parts = append(parts, "default "+part.Type)
		} else {
			parts = append(parts, fmt.Sprintf("%s %q", part.Type, *part.Name))
		}
	})
	q.key = d.text()
	q.rate = d.Float64()
	slices.Sort(parts) // Kafka writes them in any order
	name := q.key + " of " + strings.Join(parts, " and ")
	if remove := d.Bool(); remove {
		delete(s.quotas, name)
	} else {
		s.quotas[name] = q
	}
	return nil
}
