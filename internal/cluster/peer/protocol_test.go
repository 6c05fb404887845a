package peer

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/testkit/require"
)

var update = flag.Bool("update", false, "rewrite the golden file")

// offering is an offer of other versions than this build's.
func offering(lowest, highest model.Protocol) []byte {
	b := encodeOffer(&Hello{Purpose: PurposeLink, Node: 2, To: 1})
	binary.BigEndian.PutUint16(b[len(magic):], uint16(lowest))
	binary.BigEndian.PutUint16(b[len(magic)+2:], uint16(highest))
	return b
}

func TestTheHighestVersionThatBothKnowIsSpoken(t *testing.T) {
	const newest = model.NewestProtocol
	f := func(lowest, highest, want model.Protocol) {
		t.Helper()
		h, err := readOffer(bytes.NewReader(offering(lowest, highest)))
		if want == 0 {
			if r, ok := errors.AsType[*Rejection](err); !ok || !r.Final ||
				!strings.Contains(r.Reason, fmt.Sprintf("node 2 speaks versions %d to %d", lowest, highest)) {
				t.Errorf("%d to %d: %v", lowest, highest, err)
			}
			return
		}
		if err != nil || h.Protocol != want {
			t.Errorf("%d to %d: %d, %v, want %d", lowest, highest, h.Protocol, err, want)
		}
		if answer, err := readAnswer(bytes.NewReader(encodeAcceptance(&h))); err != nil || answer.Protocol != want {
			t.Errorf("%d to %d: the answer is %d, %v", lowest, highest, answer.Protocol, err)
		}
	}
	f(1, newest, newest)
	f(1, newest+7, newest)
	f(newest, newest+7, newest)
	f(newest+1, newest+7, 0)
}

func TestAnObsoleteNodeIsToldTheRemedy(t *testing.T) {
	where := new(addresses)
	startHost(t, hostOptions{node: 1, where: where})
	conn, err := net.Dial("tcp", where.get(1)[0])
	require.NoError(t, err)
	defer conn.Close()
	_, err = conn.Write(offering(1, 4))
	require.NoError(t, err)
	_, err = readAnswer(conn)
	if r, ok := errors.AsType[*Rejection](err); !ok || !r.Final || !strings.HasPrefix(r.Reason, "node 2 runs chronik 0.4, which") ||
		!strings.HasSuffix(r.Reason, "on node 1: stop all nodes, upgrade them all, and then start them") {
		t.Error(err)
	}
}

// The golden file holds the handshake, the frame headers and a Raft message. Other releases read these bytes: lines may
// be added, but never changed.
func TestBytesBetweenNodes(t *testing.T) {
	h := Hello{
		Purpose: PurposeStream, Node: 1, To: 2, ClusterID: "c", Directory: model.UUID{3}, Incarnation: model.UUID{4},
		Voters: []model.NodeID{1, 2, 3},
	}
	var b strings.Builder
	line := func(what string, bytes []byte) { fmt.Fprintf(&b, "%s %s\n", what, hex.EncodeToString(bytes)) }
	for p := model.OldestProtocol; p <= model.NewestProtocol; p++ {
		h.Protocol = p
		line(fmt.Sprintf("acceptance-%d", p), encodeAcceptance(&h))
	}
	line("hello", h.append(nil))
	line("rejection", encodeRejection(&Rejection{Reason: "no"})[len(magic)+2:])
	line("final rejection", encodeRejection(&Rejection{Final: true, Reason: "no"})[len(magic)+2:])
	for typ := frameHeartbeat; typ <= frameData; typ++ {
		frame := header{typ: typ, kind: 3, id: 1 << 40, body: 4}
		if typ == frameHeartbeat || typ == frameCancel {
			frame.body = 0
		}
		line(fmt.Sprintf("frame-%d", typ), frame.append(nil))
	}
	message := &quorum.Message{
		Type: raftpb.MsgApp.Enum(), Entries: []*raftpb.Entry{{Term: proto.Uint64(3), Index: proto.Uint64(10), Data: []byte("d")}},
		To: proto.Uint64(2), From: proto.Uint64(1), Term: proto.Uint64(3), LogTerm: proto.Uint64(2), Index: proto.Uint64(9),
		Commit: proto.Uint64(8),
	}
	body, err := proto.MarshalOptions{Deterministic: true}.Marshal(message)
	require.NoError(t, err)
	line("raft", body)
	h.Logged, h.Address, h.Era = 5, "a:1", 6
	line("hello-5", h.append(nil))
	h.ConfiguredID, h.Registered = "d", Registered{Sender: model.UUID{7}, Receiver: model.UUID{8}, ReceiverAddress: "b:2"}
	line("hello-identity", h.append(nil))
	const path = "testdata/bytes.golden"
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(b.String()), 0o644))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	if b.String() != string(want) {
		t.Errorf("%s has\n%s\nand now it is\n%s", path, want, b.String())
	}
}
