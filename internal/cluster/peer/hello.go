package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Purpose is what a connection is for.
type Purpose uint8

// The purposes.
const (
	PurposeLink   Purpose = 1
	PurposeStream Purpose = 2
	// PurposeCheck is a handshake alone, which any node answers, whatever its id.
	PurposeCheck Purpose = 3
)

// State says what a node can tell about the cluster's metadata.
type State uint8

// The states. The numbers are sent.
const (
	StateUnknown    State = iota // it has not opened its metadata yet
	StateStarting                // it has metadata, and has had no leader since it started
	StateRunning                 // it knows a leader, or has registered
	StateOutdated                // it is on an old copy, and has withdrawn from the quorum
	StateNoMetadata              // it is new, or its metadata is damaged
)

// Hello is how a node identifies itself in the handshake.
type Hello struct {
	Purpose     Purpose
	Node        model.NodeID
	To          model.NodeID // the node that it wants to reach
	ClusterID   string       // "": not known yet
	Directory   model.DirectoryID
	Incarnation model.Incarnation
	Voters      []model.NodeID // sorted; nil: not known
	// Sightings are where the sender has last been connected to other nodes. The Network fills them in.
	Sightings []Sighting
	// Logged is the index of the last entry in the sender's metadata log, or 0 if it makes no claim. Address is where
	// its cluster port is advertised, or "". Era is the quorum.Era of its metadata.
	Logged  uint64
	Address string
	Era     uint32
	// State is StateUnknown if the sender does not send the following. Applied is the index of the last entry that it has applied.
	State                State
	Applied, AppliedTerm uint64
	// Shard is the part of the partitions that a stream is for. The acceptor repeats it.
	Shard Shard
	// ConfiguredID is the cluster id that the operator has given a sender that has no ClusterID yet, or "".
	ConfiguredID string
	// Registered is what the sender's metadata has about both ends of the connection. The Network fills it in.
	Registered Registered
	// Protocol is the version that the handshake has negotiated. It is not encoded in the Hello.
	Protocol model.Protocol
}

// Registered is a part of two nodes' registrations, by which they tell whether their metadata is of the same cluster. The fields of a node
// that is not registered are zero.
type Registered struct {
	Sender, Receiver model.DirectoryID
	ReceiverAddress  string // of its cluster port
}

const (
	// helloBytesMax bounds the size of a received Hello.
	helloBytesMax = 16 << 10
	clusterIDMax  = 256
	votersMax     = 1024
	addressMax    = 512
	reasonMax     = 1024
)

var errHello = errors.New("malformed handshake")

// check returns an error if a field exceeds its limit.
func (h *Hello) check() error {
	switch id, address := max(len(h.ClusterID), len(h.ConfiguredID)), max(len(h.Address), len(h.Registered.ReceiverAddress)); {
	case id > clusterIDMax:
		return fmt.Errorf("a cluster id of %d bytes; at most %d can be sent", id, clusterIDMax)
	case address > addressMax:
		return fmt.Errorf("an address of %d bytes; at most %d can be sent", address, addressMax)
	case len(h.Voters) > votersMax:
		return fmt.Errorf("%d voters; at most %d can be sent", len(h.Voters), votersMax)
	}
	return nil
}

// append writes a Hello, whose fields are within their limits:
//
//	u8 purpose | i32 node | i32 to | 16 directory | 16 incarnation
//	u16 n | n cluster id | u16 n | n × i32 voters
//	u16 n | n × (i32 node | 16 IP address)
//	u64 logged | u16 n | n address | u32 era
//	u8 state | u64 applied | u64 its term
//	u8 shard | u8 shards
//	u16 n | n configured id | 16 sender's directory | 16 receiver's | u16 n | n receiver's address
//
// The last five lines are left out, from the end, if they say nothing. Later versions may add fields behind them, which a
// reader skips.
func (h *Hello) append(b []byte) []byte {
	b = append(b, byte(h.Purpose))
	b = binary.BigEndian.AppendUint32(b, uint32(h.Node))
	b = binary.BigEndian.AppendUint32(b, uint32(h.To))
	b = append(b, h.Directory[:]...)
	b = append(b, h.Incarnation[:]...)
	b = binary.BigEndian.AppendUint16(b, uint16(len(h.ClusterID)))
	b = append(b, h.ClusterID...)
	b = binary.BigEndian.AppendUint16(b, uint16(len(h.Voters)))
	for _, v := range h.Voters {
		b = binary.BigEndian.AppendUint32(b, uint32(v))
	}
	hasIdentity := h.ConfiguredID != "" || h.Registered != Registered{}
	hasShard := h.Shard.Count > 0 || hasIdentity
	hasState := h.State != StateUnknown || h.Applied > 0 || h.AppliedTerm > 0 || hasShard
	extended := h.Logged > 0 || h.Address != "" || h.Era > 0 || hasState
	if len(h.Sightings) > 0 || extended {
		b = binary.BigEndian.AppendUint16(b, uint16(len(h.Sightings)))
	}
	for _, s := range h.Sightings {
		ip := s.IP.As16()
		b = append(binary.BigEndian.AppendUint32(b, uint32(s.Node)), ip[:]...)
	}
	if extended {
		b = binary.BigEndian.AppendUint64(b, h.Logged)
		b = binary.BigEndian.AppendUint16(b, uint16(len(h.Address)))
		b = binary.BigEndian.AppendUint32(append(b, h.Address...), h.Era)
	}
	if hasState {
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(append(b, byte(h.State)), h.Applied), h.AppliedTerm)
	}
	if hasShard {
		b = append(b, h.Shard.Index, h.Shard.Count)
	}
	if r := &h.Registered; hasIdentity {
		b = append(binary.BigEndian.AppendUint16(b, uint16(len(h.ConfiguredID))), h.ConfiguredID...)
		b = append(append(b, r.Sender[:]...), r.Receiver[:]...)
		b = append(binary.BigEndian.AppendUint16(b, uint16(len(r.ReceiverAddress))), r.ReceiverAddress...)
	}
	return b
}

// decodeHello reads what append writes.
func decodeHello(b []byte) (Hello, error) {
	r := kbin.Reader{Src: b}
	h := Hello{
		Purpose: Purpose(r.Int8()), Node: model.NodeID(r.Int32()), To: model.NodeID(r.Int32()), Directory: r.Uuid(), Incarnation: r.Uuid(),
	}
	id := int(r.Uint16())
	if id > clusterIDMax {
		return Hello{}, fmt.Errorf("%w: a cluster id of %d bytes", errHello, id)
	}
	h.ClusterID = string(r.Span(id))
	voters := int(r.Uint16())
	if voters > votersMax {
		return Hello{}, fmt.Errorf("%w: %d voters", errHello, voters)
	}
	for i := 0; i < voters && r.Ok(); i++ {
		h.Voters = append(h.Voters, model.NodeID(r.Int32()))
	}
	if len(r.Src) > 0 {
		sightings := int(r.Uint16())
		if sightings > sightingsMax {
			return Hello{}, fmt.Errorf("%w: %d sightings", errHello, sightings)
		}
		for i := 0; i < sightings && r.Ok(); i++ {
			h.Sightings = append(h.Sightings, Sighting{Node: model.NodeID(r.Int32()), IP: netip.AddrFrom16(r.Uuid()).Unmap()})
		}
	}
	if len(r.Src) > 0 {
		h.Logged = uint64(r.Int64())
		h.Address = string(r.Span(int(r.Uint16())))
		h.Era = r.Uint32()
	}
	if len(r.Src) > 0 {
		h.State, h.Applied, h.AppliedTerm = State(r.Int8()), uint64(r.Int64()), uint64(r.Int64())
	}
	if len(r.Src) > 0 {
		h.Shard = Shard{Index: uint8(r.Int8()), Count: uint8(r.Int8())}
	}
	if len(r.Src) > 0 {
		h.ConfiguredID = string(r.Span(int(r.Uint16())))
		h.Registered = Registered{Sender: r.Uuid(), Receiver: r.Uuid(), ReceiverAddress: string(r.Span(int(r.Uint16())))}
	}
	switch tooLong := h.check(); {
	case !h.Shard.valid():
		return Hello{}, fmt.Errorf("%w: shard %d of %d", errHello, h.Shard.Index, h.Shard.Count)
	case tooLong != nil:
		return Hello{}, fmt.Errorf("%w: %w", errHello, tooLong)
	case !r.Ok():
		return Hello{}, fmt.Errorf("%w: %d bytes are not enough", errHello, len(b))
	case h.Node < 0:
		return Hello{}, fmt.Errorf("%w: node %d", errHello, h.Node)
	case h.Purpose < PurposeLink || h.Purpose > PurposeCheck:
		return Hello{}, fmt.Errorf("%w: purpose %d", errHello, h.Purpose)
	}
	return h, nil
}
