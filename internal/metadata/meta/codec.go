package meta

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"math"
	"net/netip"

	"github.com/chronik/chronik/internal/kafka/model"
)

// A record on disk and on the wire:
//
//	┌──────────────┬────────────────┬────────────────┬──────────────┐
//	│ type uvarint │ layout uvarint │ length uvarint │ body, length │
//	└──────────────┴────────────────┴────────────────┴──────────────┘
//
// The body is the record's fields in the order of its encode method: signed integers as zig-zag varints, unsigned ones
// as uvarints, ids as 16 bytes, strings and lists prefixed by their length as a uvarint, and a bool as a byte 0 or 1.
//
// A later layout of a record only appends fields, and missing fields decode as zero. A new layout or type is written
// only once the metadata version that introduced it is in force. A build that does not know the layout does not know
// that version either, and so cannot be part of the cluster.

// RecordType identifies a kind of record. Numbers are never reused.
type RecordType uint8

// The kinds of records.
const (
	VersionType RecordType = iota + 1
	ClusterType
	TopicType
	PartitionType
	PartitionChangeType
	RemoveTopicType
	ConfigType
	RegisterBrokerType
	BrokerChangeType
	UnregisterBrokerType
	ProducerIDsType
	FlushChangeType
	ReplicasChangeType
	ACLType
	SeedType
	CredentialType
	RemoveCredentialType
	QuotaType
	TokenType
	RemoveTokenType
	SoftDeleteTopicType
	UndeleteTopicType
	PurgeTopicType
	LogStartType
	RemoteLogType
	LocalStartType
	BucketType
	MirrorType
	MirrorNoteType
	MirrorCheckpointType
	ProducerRangeType
	TopicMirrorType
	MirroredLogType
	UncleanElectionType
	CopyIndexType
	BrokerSettingsType
)

// layoutOf returns the layout in which records of a type are written under a metadata version.
func layoutOf(t RecordType, v Version) uint64 {
	switch t {
	case TopicType:
		if v >= Version5 {
			return 2
		}
		return 1
	case BrokerChangeType:
		return 2
	case PartitionType, PartitionChangeType:
		return 3
	case RegisterBrokerType:
		if v >= Version5 {
			return 6
		}
		if v >= Version2 {
			return 4
		}
		return 3
	default:
		return 1
	}
}

// Record is one change of the metadata. Records are used as pointers, and are not modified once they have been passed on.
type Record interface {
	Type() RecordType
	// since returns the first metadata version that can hold this record: that of its type, or of its newest non-zero field.
	since() Version
	// encode appends the fields that a layout has.
	encode(b []byte, layout uint64) []byte
	decode(d *decoder)
	apply(e *editor) error
}

// recordTypes holds the constructor of an empty record of each type.
var recordTypes = [...]func() Record{
	VersionType:          func() Record { return new(VersionRecord) },
	ClusterType:          func() Record { return new(ClusterRecord) },
	TopicType:            func() Record { return new(TopicRecord) },
	PartitionType:        func() Record { return new(PartitionRecord) },
	PartitionChangeType:  func() Record { return new(PartitionChangeRecord) },
	RemoveTopicType:      func() Record { return new(RemoveTopicRecord) },
	ConfigType:           func() Record { return new(ConfigRecord) },
	RegisterBrokerType:   func() Record { return new(RegisterBrokerRecord) },
	BrokerChangeType:     func() Record { return new(BrokerChangeRecord) },
	UnregisterBrokerType: func() Record { return new(UnregisterBrokerRecord) },
	ProducerIDsType:      func() Record { return new(ProducerIDsRecord) },
	FlushChangeType:      func() Record { return new(FlushChangeRecord) },
	ReplicasChangeType:   func() Record { return new(ReplicasChangeRecord) },
	ACLType:              func() Record { return new(ACLRecord) },
	SeedType:             func() Record { return new(SeedRecord) },
	CredentialType:       func() Record { return new(CredentialRecord) },
	RemoveCredentialType: func() Record { return new(RemoveCredentialRecord) },
	QuotaType:            func() Record { return new(QuotaRecord) },
	TokenType:            func() Record { return new(TokenRecord) },
	RemoveTokenType:      func() Record { return new(RemoveTokenRecord) },
	SoftDeleteTopicType:  func() Record { return new(SoftDeleteTopicRecord) },
	UndeleteTopicType:    func() Record { return new(UndeleteTopicRecord) },
	PurgeTopicType:       func() Record { return new(PurgeTopicRecord) },
	LogStartType:         func() Record { return new(LogStartRecord) },
	RemoteLogType:        func() Record { return new(RemoteLogRecord) },
	LocalStartType:       func() Record { return new(LocalStartRecord) },
	BucketType:           func() Record { return new(BucketRecord) },
	MirrorType:           func() Record { return new(MirrorRecord) },
	UncleanElectionType:  func() Record { return new(UncleanElectionRecord) },
	MirrorNoteType:       func() Record { return new(MirrorNoteRecord) },
	MirrorCheckpointType: func() Record { return new(MirrorCheckpointRecord) },
	ProducerRangeType:    func() Record { return new(ProducerRangeRecord) },
	TopicMirrorType:      func() Record { return new(TopicMirrorRecord) },
	MirroredLogType:      func() Record { return new(MirroredLogRecord) },
	CopyIndexType:        func() Record { return new(CopyIndexRecord) },
	BrokerSettingsType:   func() Record { return new(BrokerSettingsRecord) },
}

// newRecord returns an empty record of a type, or nil if the type is unknown.
func newRecord(t uint64) Record {
	if t >= uint64(len(recordTypes)) || recordTypes[t] == nil {
		return nil
	}
	return recordTypes[t]()
}

// UnknownRecordError is a record of a type that only a later build knows.
type UnknownRecordError struct{ Type uint64 }

func (e *UnknownRecordError) Error() string {
	return fmt.Sprintf("metadata record of type %d, which this build of chronik does not know: start a later one", e.Type)
}

// ErrCorrupt reports bytes that no build can have written.
var ErrCorrupt = errors.New("metadata record is corrupt")

// appendRecordIn appends a record to b in the layout of version v. It encodes the body in a scratch buffer, which it
// returns for reuse. It does not check that v allows the record; Image.After does.
func appendRecordIn(b, scratch []byte, r Record, v Version) (appended, body []byte) {
	layout := layoutOf(r.Type(), v)
	b = binary.AppendUvarint(b, uint64(r.Type()))
	b = binary.AppendUvarint(b, layout)
	body = r.encode(scratch[:0], layout)
	b = binary.AppendUvarint(b, uint64(len(body)))
	return append(b, body...), body
}

// AppendRecords appends records to b. They are encoded for the version inForce until a VersionRecord among them changes it.
func AppendRecords(b []byte, records []Record, inForce Version) []byte {
	var body []byte
	for _, r := range records {
		if next, ok := r.(*VersionRecord); ok {
			inForce = next.Version
		}
		b, body = appendRecordIn(b, body, r, inForce)
	}
	return b
}

// DecodeRecords decodes all records in b. They do not refer to b.
func DecodeRecords(b []byte) ([]Record, error) {
	var records []Record
	for r, err := range decodeEach(b) {
		if err != nil {
			return nil, err
		}
		records = append(records, r)
	}
	return records, nil
}

// decodeEach yields records to the end of b, or to the first error.
func decodeEach(b []byte) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for len(b) > 0 {
			r, rest, err := decodeRecord(b)
			if !yield(r, err) || err != nil {
				return
			}
			b = rest
		}
	}
}

func decodeRecord(b []byte) (Record, []byte, error) {
	d := decoder{b: b}
	t, layout := d.uvarint(), d.uvarint()
	body := d.bytes()
	if d.failed || layout == 0 {
		return nil, nil, fmt.Errorf("%w: header", ErrCorrupt)
	}
	r := newRecord(t)
	if r == nil {
		return nil, nil, &UnknownRecordError{Type: t}
	}
	fields := decoder{b: body, layout: layout}
	r.decode(&fields)
	if fields.failed {
		return nil, nil, fmt.Errorf("%w: body of %T", ErrCorrupt, r)
	}
	return r, d.b, nil
}

func appendText(b []byte, s string) []byte {
	b = binary.AppendUvarint(b, uint64(len(s)))
	return append(b, s...)
}

func appendVarints(b []byte, values ...int64) []byte {
	for _, v := range values {
		b = binary.AppendVarint(b, v)
	}
	return b
}

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

func appendNodes(b []byte, nodes []model.NodeID) []byte {
	b = binary.AppendUvarint(b, uint64(len(nodes)))
	for _, n := range nodes {
		b = binary.AppendVarint(b, int64(n))
	}
	return b
}

// appendPrefixes appends addresses, each as a string of 4 or 16 bytes followed by its prefix length.
func appendPrefixes(b []byte, prefixes []netip.Prefix) []byte {
	b = binary.AppendUvarint(b, uint64(len(prefixes)))
	for _, p := range prefixes {
		b = appendText(b, string(p.Addr().AsSlice()))
		b = append(b, byte(p.Bits()))
	}
	return b
}

// decoder reads fields in sequence. After a failure all further fields are zero, so it is enough to check failed at the end.
type decoder struct {
	b      []byte
	layout uint64 // of the record; later ones have more fields
	failed bool
}

func (d *decoder) fail() {
	d.failed, d.b = true, nil
}

func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.b)
	if n <= 0 {
		d.fail()
		return 0
	}
	d.b = d.b[n:]
	return v
}

func (d *decoder) int64() int64 {
	v, n := binary.Varint(d.b)
	if n <= 0 {
		d.fail()
		return 0
	}
	d.b = d.b[n:]
	return v
}

func (d *decoder) int32() int32 {
	v := d.int64()
	if v < math.MinInt32 || v > math.MaxInt32 {
		d.fail()
		return 0
	}
	return int32(v)
}

func (d *decoder) int16() int16 {
	v := d.int64()
	if v < math.MinInt16 || v > math.MaxInt16 {
		d.fail()
		return 0
	}
	return int16(v)
}

func (d *decoder) byte() byte {
	if len(d.b) == 0 {
		d.fail()
		return 0
	}
	v := d.b[0]
	d.b = d.b[1:]
	return v
}

func (d *decoder) bool() bool {
	v := d.byte()
	if v > 1 {
		d.fail()
	}
	return v == 1
}

// bytes returns a length-prefixed slice of the input, without copying it.
func (d *decoder) bytes() []byte {
	n := d.uvarint()
	if n > uint64(len(d.b)) {
		d.fail()
		return nil
	}
	v := d.b[:n]
	d.b = d.b[n:]
	return v
}

func (d *decoder) text() string { return string(d.bytes()) }

// copied is like bytes, but returns a copy, or nil if it is empty.
func (d *decoder) copied() []byte { return append([]byte(nil), d.bytes()...) }

func (d *decoder) uuid() (u model.UUID) {
	if len(d.b) < len(u) {
		d.fail()
		return u
	}
	copy(u[:], d.b)
	d.b = d.b[len(u):]
	return u
}

// count reads the length of a list, and fails if the input is too short for that many items of sizeMin bytes.
func (d *decoder) count(sizeMin int) int {
	n := d.uvarint()
	if n > uint64(len(d.b)/sizeMin) {
		d.fail()
		return 0
	}
	return int(n)
}

func (d *decoder) nodes() []model.NodeID {
	n := d.count(1)
	if n == 0 {
		return nil
	}
	nodes := make([]model.NodeID, n)
	for i := range nodes {
		nodes[i] = model.NodeID(d.int32())
	}
	return nodes
}

// prefixes reads what appendPrefixes wrote. It rejects non-canonical addresses.
func (d *decoder) prefixes() []netip.Prefix {
	const prefixSizeMin = 1 + 4 + 1
	n := d.count(prefixSizeMin)
	if n == 0 {
		return nil
	}
	prefixes := make([]netip.Prefix, n)
	for i := range prefixes {
		address, ok := netip.AddrFromSlice(d.bytes())
		p := netip.PrefixFrom(address, int(d.byte()))
		if !ok || !p.IsValid() || address.Is4In6() {
			d.fail()
			return nil
		}
		prefixes[i] = p
	}
	return prefixes
}
