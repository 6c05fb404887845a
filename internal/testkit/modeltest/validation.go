package modeltest

import (
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// validated reports whether all topics check their values against the registry.
func (w *world) validated() bool { return w.cluster["schemas"] == schemasOfRecords }

// Values of the cluster's parameter schemas, beside 0.
const (
	schemasOnly      = 1
	schemasOfRecords = 2
)

func valueSubject(topic string) string { return topic + "-value" }

// evolve registers a new version of a topic's subject. Producers use it at once.
func (w *world) evolve(a arguments) bool {
	if !w.validated() {
		return false
	}
	w.resolveSchemas()
	subject := valueSubject(topicName(a["topic"] % topicsMax))
	return w.registerVersion(a, schemaVersion{subject: subject, text: avroRecord("Value", w.nextNumber(), "id", "string")})
}

// provideRecordSchemas gives a schema to each topic's subject that has none.
func (w *world) provideRecordSchemas() {
	for number, name := range topicNames() {
		w.must("register a schema for "+name, func() error {
			if w.validated() && w.schemaFor(name) == 0 && !w.evolve(arguments{"topic": number}) {
				return errNoAnswer
			}
			return nil
		})
	}
}

// schemaFor returns the newest id that producers know for a topic's values, or 0.
func (w *world) schemaFor(topic string) (id int32) {
	if !w.validated() {
		return 0
	}
	for _, v := range w.registry.state().live(valueSubject(topic)) {
		id = max(id, v.id)
	}
	return id
}

// The flaws of a value, beside 0.
const (
	noFrame = 1 + iota
	unknownID
	foreignID // of another subject
	cutShort
)

// encode returns the value of a record in Confluent's format, or else the text itself.
func (w *world) encode(t *topic, text string, flaw int) (value []byte, id int32) {
	switch id = w.schemaFor(t.name); {
	case id == 0, flaw == noFrame:
		return []byte(text), 0
	case flaw == unknownID:
		id += 100_000
	case flaw == foreignID:
		for _, other := range topicNames() {
			if other != t.name {
				id = w.schemaFor(other)
			}
		}
	}
	value = append(binary.AppendVarint(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), int64(len(text))), text...)
	if flaw == cutShort {
		value = value[:len(value)-1]
	}
	return value, id
}

// Who sends a batch with a flaw.
const (
	plainProducer = iota
	idempotentProducer
	transactionalProducer
)

// writeInvalid sends a batch whose last record has a flaw. It must never be in the log. Its producer goes on as if it had
// not sent it.
func (w *world) writeInvalid(a arguments) bool {
	to := w.partition(a)
	if to == nil || !w.validated() {
		return false
	}
	var b *batch
	switch a["by"] {
	case plainProducer:
		b = w.newBatch(to, a, nil, nil)
	case idempotentProducer:
		p := w.producers[a["producer"]%idempotentProducers]
		if !w.try(func() error { return w.resume(p) }) {
			return false
		}
		b = w.newBatch(to, a, p.next(to), nil)
	default:
		p := w.transactional(a)
		t := w.joinTransaction(p, to)
		if t == nil {
			return false
		}
		b = w.newBatch(to, a, p.next(to), t)
	}
	b.refused = true
	acks := int16(-1)
	if b.producer == nil {
		acks = int16(a["acks"])
	}
	err := w.atLeader(to, func(l leader) error { return w.produce(l, b, acks) })
	b.attempts = 0
	return errors.Is(err, kerr.InvalidRecord)
}

// checkVerdict checks a leader's answer to a batch for a topic that validates.
func (w *world) checkVerdict(l leader, b *batch, err error) {
	switch {
	case b.flawed && err == nil:
		w.fail(kindValidation, "%s at node %d takes the value %q", b.partition, l.id, b.entries[len(b.entries)-1].value)
	case !b.flawed && !b.refused && w.validated() && errors.Is(err, kerr.InvalidRecord):
		w.fail(kindValidation, "%s at node %d refuses %s, whose schema %d is registered", b.partition, l.id, b.entries[0], b.schema)
	}
}

// checkRecordSchemas checks that the registry has the schema of each record that a restore has kept.
func (w *world) checkRecordSchemas() {
	for _, p := range w.partitions() {
		for _, e := range p.entries() {
			if id := e.batch.schema; id != 0 && e.offset >= p.start && !w.registry.state().has(id) {
				w.report(kindSchemas, "%s has kept %s, and the registry has lost its schema %d", p, e, id)
			}
		}
	}
}
