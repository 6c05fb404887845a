package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// The handshake, before anything else on a connection:
//
//	dialer   ─▶ magic | u16 lowest version | u16 highest | u32 n | n Hello
//	acceptor ─▶ magic | u16 version | u8 result | u32 n | n Hello, or reason
//
// The layout up to the length never changes, nor does the beginning of a Hello. If the magic is wrong, the
// acceptor closes the connection without answering. Otherwise it answers with the highest version that both know,
// and nothing of a later version is sent on the connection.
const (
	magic = "chronik\x01"

	offerBytes  = len(magic) + 8
	answerBytes = len(magic) + 7
)

// handshakeResult says whether a connection is accepted.
type handshakeResult uint8

const (
	resultAccepted handshakeResult = iota
	resultRejected
	resultFinal // rejected, and not to be tried again
)

var (
	errMagic           = errors.New("the other side is not the cluster port of a chronik node")
	errHandshakeAnswer = errors.New("malformed handshake answer")
)

// sendHello does the dialer's part of the handshake, and clears the deadline on success. A rejection is a
// *Rejection or an *ObsoleteError.
func sendHello(conn net.Conn, h *Hello, deadline time.Time) (Hello, error) {
	if err := h.check(); err != nil {
		return Hello{}, err
	}
	if err := conn.SetDeadline(deadline); err != nil {
		return Hello{}, err
	}
	if _, err := conn.Write(encodeOffer(h)); err != nil {
		return Hello{}, err
	}
	answer, err := readAnswer(conn)
	if _, rejected := errors.AsType[*Rejection](err); rejected && answer.Protocol < model.OldestProtocol {
		return Hello{}, &ObsoleteError{Node: h.To, Self: h.Node, Speaks: answer.Protocol}
	}
	if err != nil {
		return Hello{}, err
	}
	if answer.Node != h.To {
		return Hello{}, wrongNode(answer.Node, h.To)
	}
	return answer, conn.SetDeadline(time.Time{})
}

func encodeOffer(h *Hello) []byte {
	b := append(make([]byte, 0, 256), magic...)
	b = binary.BigEndian.AppendUint16(b, uint16(model.OldestProtocol))
	b = binary.BigEndian.AppendUint16(b, uint16(model.NewestProtocol))
	b = binary.BigEndian.AppendUint32(b, 0)
	b = h.append(b)
	binary.BigEndian.PutUint32(b[offerBytes-4:], uint32(len(b)-offerBytes))
	return b
}

// readOffer reads the dialer's half of the handshake. If the two nodes share no version, it returns the Hello and
// an *ObsoleteError or a *Rejection.
func readOffer(r io.Reader) (Hello, error) {
	var head [offerBytes]byte
	if err := readMagic(r, head[:]); err != nil {
		return Hello{}, err
	}
	lowest, highest := protocolAt(head[len(magic):]), protocolAt(head[len(magic)+2:])
	body, err := readHandshakeBody(r, binary.BigEndian.Uint32(head[len(magic)+4:]))
	if err != nil {
		return Hello{}, err
	}
	h, err := decodeHello(body)
	h.Protocol = min(highest, model.NewestProtocol)
	switch {
	case err != nil:
	case highest < model.OldestProtocol:
		err = &ObsoleteError{Node: h.Node, Self: h.To, Speaks: highest}
	case lowest > model.NewestProtocol:
		err = &Rejection{Final: true, Reason: fmt.Sprintf(
			"node %d speaks versions %d to %d of the protocol between nodes, and this node %d to %d: run releases that have one in common",
			h.Node, lowest, highest, model.OldestProtocol, model.NewestProtocol)}
	}
	return h, err
}

func protocolAt(b []byte) model.Protocol { return model.Protocol(binary.BigEndian.Uint16(b)) }

// readMagic fills head, which must begin with the magic. It reads no further if it does not.
func readMagic(r io.Reader, head []byte) error {
	if _, err := io.ReadFull(r, head[:len(magic)]); err != nil {
		return err
	}
	if string(head[:len(magic)]) != magic {
		return errMagic
	}
	_, err := io.ReadFull(r, head[len(magic):])
	return err
}

func readHandshakeBody(r io.Reader, n uint32) ([]byte, error) {
	if n > helloBytesMax {
		return nil, fmt.Errorf("%w: %d bytes", errHello, n)
	}
	return readBody(r, nil, int(n))
}

func encodeAnswer(p model.Protocol, v handshakeResult, body []byte) []byte {
	b := append(make([]byte, 0, 256), magic...)
	b = binary.BigEndian.AppendUint16(b, uint16(p))
	b = append(b, byte(v))
	b = binary.BigEndian.AppendUint32(b, uint32(len(body)))
	return append(b, body...)
}

func encodeAcceptance(h *Hello) []byte {
	return encodeAnswer(h.Protocol, resultAccepted, h.append(nil))
}

func encodeRejection(r *Rejection) []byte {
	v := resultRejected
	if r.Final {
		v = resultFinal
	}
	return encodeAnswer(model.NewestProtocol, v, []byte(r.Reason[:min(len(r.Reason), reasonMax)]))
}

// readAnswer reads what an acceptor answers. A rejection is a *Rejection, and the Hello then has only the acceptor's newest protocol.
func readAnswer(r io.Reader) (Hello, error) {
	var head [answerBytes]byte
	if err := readMagic(r, head[:]); err != nil {
		return Hello{}, err
	}
	body, err := readHandshakeBody(r, binary.BigEndian.Uint32(head[len(magic)+3:]))
	if err != nil {
		return Hello{}, err
	}
	v := protocolAt(head[len(magic):])
	switch result := handshakeResult(head[len(magic)+2]); result {
	case resultRejected, resultFinal:
		return Hello{Protocol: v}, &Rejection{Final: result == resultFinal, Reason: string(body)}
	case resultAccepted:
	default:
		return Hello{}, fmt.Errorf("%w: result %d", errHandshakeAnswer, result)
	}
	if v < model.OldestProtocol || v > model.NewestProtocol {
		return Hello{}, fmt.Errorf("%w: version %d", errHandshakeAnswer, v)
	}
	h, err := decodeHello(body)
	h.Protocol = v
	return h, err
}

// wrongNode rejects a connection that reached another node than intended. It is not final, since the address may
// be stale.
func wrongNode(found, meant model.NodeID) *Rejection {
	return &Rejection{Reason: fmt.Sprintf("node %d listens there, not node %d: check --peers", found, meant)}
}
