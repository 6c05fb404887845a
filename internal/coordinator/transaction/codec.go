package transaction

import (
	"encoding/binary"
	"errors"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/storage"
)

// What nodes ask each other for in each transaction. Numbers are zig-zag varints, a bool is 0 or 1,
// and texts and lists have their length in front. A later build that needs another field asks with
// another kind of request.

// errMessage is what the decoders say of bytes that no node has sent.
var errMessage = errors.New("a message about a transaction is corrupt")

// appendNumbers writes numbers one after the other.
func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendVarint(b, n)
	}
	return b
}

func appendText(b []byte, s string) []byte { return append(appendNumbers(b, int64(len(s))), s...) }

func numberOf(v bool) int64 {
	if v {
		return 1
	}
	return 0
}

func encodeAdd(r Add) []byte {
	b := appendText(make([]byte, 0, 64), r.ID)
	b = appendNumbers(b, int64(r.Producer.ID), int64(r.Producer.Epoch), int64(r.Generation), numberOf(r.VerifyOnly), int64(len(r.Partitions)))
	for _, p := range r.Partitions {
		b = appendNumbers(appendText(b, p.Topic), int64(p.Partition))
	}
	return b
}

func decodeAdd(b []byte) (Add, error) {
	d := decoder{rest: b}
	r := Add{ID: d.text(), Producer: d.producer(), Generation: Generation(d.number()), VerifyOnly: d.bool()}
	r.Partitions = make([]model.TopicPartition, d.length())
	for i := range r.Partitions {
		r.Partitions[i] = d.partition()
	}
	return r, d.end()
}

func encodeAdmission(a admission) []byte {
	return appendNumbers(make([]byte, 0, 16), int64(a.Txn.CoordinatorEpoch), a.Txn.Number, int64(a.Code))
}

func decodeAdmission(b []byte) (admission, error) {
	d := decoder{rest: b}
	a := admission{Txn: d.txn(), Code: int16(d.number())}
	return a, d.end()
}

func encodeMarkers(m markers) []byte {
	b := appendNumbers(make([]byte, 0, 64), int64(m.Producer.ID), int64(m.Producer.Epoch), numberOf(m.Commit), numberOf(m.Raised),
		int64(m.Txn.CoordinatorEpoch), m.Txn.Number, int64(len(m.Partitions)))
	for _, p := range m.Partitions {
		b = appendNumbers(appendText(b, p.Name.Topic), int64(p.Name.Partition), int64(p.Epoch))
	}
	return b
}

func decodeMarkers(b []byte) (markers, error) {
	d := decoder{rest: b}
	m := markers{Producer: d.producer(), Commit: d.bool(), Raised: d.bool(), Txn: d.txn()}
	m.Partitions = make([]led, d.length())
	for i := range m.Partitions {
		m.Partitions[i] = led{Name: d.partition(), Epoch: model.LeaderEpoch(d.number())}
	}
	return m, d.end()
}

func encodeWritten(w written) []byte {
	b := appendNumbers(make([]byte, 0, len(w)+2), int64(len(w)))
	for _, done := range w {
		b = appendNumbers(b, numberOf(done))
	}
	return b
}

func decodeWritten(b []byte) (written, error) {
	d := decoder{rest: b}
	w := make(written, d.length())
	for i := range w {
		w[i] = d.bool()
	}
	return w, d.end()
}

// decoder reads one field after the other. After one that is not there, all are zero.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) number() int64 {
	v, n := binary.Varint(d.rest)
	if n <= 0 {
		d.rest, d.failed = nil, true
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) bool() bool { return d.number() != 0 }

// length is that of a text or a list, whose elements take a byte or more each.
func (d *decoder) length() int {
	n := d.number()
	if n < 0 || n > int64(len(d.rest)) {
		d.rest, d.failed = nil, true
		return 0
	}
	return int(n)
}

func (d *decoder) text() string {
	n := d.length()
	s := string(d.rest[:n])
	d.rest = d.rest[n:]
	return s
}

func (d *decoder) producer() Producer {
	return Producer{ID: model.ProducerID(d.number()), Epoch: model.ProducerEpoch(d.number())}
}

func (d *decoder) txn() storage.TxnID {
	return storage.TxnID{CoordinatorEpoch: int32(d.number()), Number: d.number()}
}

func (d *decoder) partition() model.TopicPartition {
	return model.TopicPartition{Topic: d.text(), Partition: model.Partition(d.number())}
}

// end is called after the last field.
func (d *decoder) end() error {
	if d.failed || len(d.rest) > 0 {
		return errMessage
	}
	return nil
}
