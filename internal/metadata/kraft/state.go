package kraft

import (
	"bytes"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/credential"
)

const (
	// replayedBytesMax limits the total size of the replayed records, and thereby the memory of the state. A million
	// partitions take half of the limit. The log adds little, since Kafka writes a snapshot after each 20 MiB.
	replayedBytesMax = 256 << 20
	// recordOverhead is counted toward replayedBytesMax for each record, in addition to its size.
	recordOverhead = 32
)

// state is Kafka's metadata after the records replayed so far.
type state struct {
	position      Position
	snapshotEnded bool // the last record was a snapshot's footer
	replayedBytes int
	// pending holds the records of an open transaction (KIP-868), and is nil outside of one.
	pending [][]byte

	voters         string
	features       map[string]int16
	migration      int8 // the state of a migration from ZooKeeper
	nextProducerID model.ProducerID
	brokers        map[model.NodeID]broker
	topics         map[model.TopicID]*topic
	// withELR indexes, by topic name, the partitions that have eligible leader replicas, so that clearELR need not scan
	// all partitions. It may also contain partitions whose ELR has become empty.
	withELR     map[string]map[*Partition]bool
	settings    map[meta.Resource]map[string]string
	acls        map[model.UUID]acl.Binding
	credentials map[credentialKey]credential.SCRAM
	quotas      map[string]quotaValue // by entity and key
	tokens      map[string]credential.Token

	refusals, leftBehind notes
}

type broker struct {
	Broker
	inZooKeeper bool
}

type topic struct {
	name       string
	partitions map[int32]*Partition
}

type credentialKey struct {
	user      string
	mechanism credential.Mechanism
}

func newState() *state {
	return &state{
		features:    make(map[string]int16),
		brokers:     make(map[model.NodeID]broker),
		topics:      make(map[model.TopicID]*topic),
		withELR:     make(map[string]map[*Partition]bool),
		settings:    make(map[meta.Resource]map[string]string),
		acls:        make(map[model.UUID]acl.Binding),
		credentials: make(map[credentialKey]credential.SCRAM),
		quotas:      make(map[string]quotaValue),
		tokens:      make(map[string]credential.Token),
	}
}

func (s *state) replayBatch(b record.Batch) error {
	if codec := b.Attributes().Codec(); codec != record.CodecNone {
		return unsupported("a batch is compressed with %s, which Apache Kafka does not do", codec)
	}
	records, err := b.Records(record.Limits{SkipHeaders: true})
	if err != nil {
		return damaged("%v", err)
	}
	for {
		r, ok, err := records.Next()
		if err != nil {
			return damaged("%v", err)
		}
		if !ok {
			return nil
		}
		s.snapshotEnded = false
		if b.Attributes().Control() {
			err = s.replayControl(r)
		} else {
			err = s.replay(r.Value)
		}
		if err != nil {
			return err
		}
	}
}

// replayControl replays a record of the Raft layer.
func (s *state) replayControl(r record.Record) error {
	kind, _, err := record.ParseControl(r)
	if err != nil {
		return damaged("%v", err)
	}
	d := &decoder{Src: r.Value}
	switch kind {
	case record.ControlLeaderChange, record.ControlSnapshotHeader:
	case record.ControlSnapshotFooter:
		s.snapshotEnded = true
	case record.ControlKRaftVersion:
		version := d.Int16()
		level := d.Int16()
		if version != 0 || level > 1 {
			return unsupported("kraft.version %d is unknown", level)
		}
	case record.ControlKRaftVoters:
		if version := d.Int16(); version != 0 {
			return unsupported("version %d of the record of voters is unknown", version)
		}
		s.voters = readVoters(d)
	default:
		return unsupported("control records of type %d are unknown", kind)
	}
	if !d.Ok() {
		return damaged("a control record of type %d is malformed", kind)
	}
	return nil
}

// readVoters decodes a VotersRecord into the format of controller.quorum.voters, with each voter's first endpoint.
func readVoters(d *decoder) string {
	var voters []string
	d.structArray(func() {
		id := d.node()
		d.Uuid() // the directory id
		first := true
		d.structArray(func() {
			d.text() // the listener's name
			host := d.text()
			port := d.Uint16()
			if first {
				voters = append(voters, fmt.Sprintf("%d@%s", id, net.JoinHostPort(host, strconv.Itoa(int(port)))))
				first = false
			}
		})
		d.Span(4) // the range of kraft.version
		d.tags(nil)
	})
	return strings.Join(voters, ",")
}

// replay applies a metadata record, or buffers the record until its metadata transaction ends. A transaction that is
// still open at the end of the log has no effect, since the next controller would abort it. A record's layout is:
//
//	┌──────────────────┬──────────────┬─────────────────┬────────┐
//	│ frame uvarint, 1 │ type uvarint │ version uvarint │ fields │
//	└──────────────────┴──────────────┴─────────────────┴────────┘
func (s *state) replay(value []byte) error {
	kind, d, err := parseHeader(value)
	if err != nil || kind == noOpType {
		return err
	}
	s.replayedBytes += recordOverhead + len(value)
	if s.replayedBytes > replayedBytesMax {
		return unsupported("the snapshot and the log after it have more than %d MiB of records", replayedBytesMax>>20)
	}
	open := s.pending != nil
	switch {
	case kind == beginType && !open:
		s.pending = [][]byte{}
	case kind == abortType && open:
		s.pending = nil
	case kind == endType && open:
		return s.commit()
	case kind == beginType, kind == abortType, kind == endType:
		return damaged("a %s is out of place", recordTypes[kind].name)
	case open:
		s.pending = append(s.pending, bytes.Clone(value))
	default:
		return s.apply(kind, d)
	}
	return nil
}

// commit applies the buffered records of the metadata transaction that has just ended.
func (s *state) commit() error {
	for _, value := range s.pending {
		kind, d, _ := parseHeader(value) // replay has checked it
		if err := s.apply(kind, d); err != nil {
			return err
		}
	}
	s.pending = nil
	return nil
}

// parseHeader returns a record's type, and a decoder for its fields. An unknown type or version is an error.
func parseHeader(value []byte) (uint32, *decoder, error) {
	d := &decoder{Src: value}
	frame := d.Uvarint()
	kind := d.Uvarint()
	d.version = d.Uvarint()
	switch {
	case !d.Ok():
		return 0, nil, damaged("a record has no type")
	case frame != 1:
		return 0, nil, unsupported("records with frame version %d are unknown", frame)
	case kind >= uint32(len(recordTypes)) || recordTypes[kind].name == "":
		return 0, nil, unsupported("records of type %d are unknown; Apache Kafka %s writes none", kind, releases)
	case d.version > recordTypes[kind].versionMax:
		return 0, nil, unsupported("version %d of %s is unknown; Apache Kafka %s writes none",
			d.version, recordTypes[kind].name, releases)
	}
	return kind, d, nil
}

func (s *state) apply(kind uint32, d *decoder) error {
	t := &recordTypes[kind]
	if t.replay == nil {
		return nil
	}
	err := t.replay(s, d)
	if !t.tagged {
		d.tags(nil)
	}
	trailingBytes := err == nil && len(d.Src) > 0
	if !d.Ok() || trailingBytes {
		return damaged("a %s of version %d is malformed", t.name, d.version)
	}
	return err
}
