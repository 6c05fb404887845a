package membership

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

const (
	// copyPieceBytes is the most of a copy that one response carries.
	copyPieceBytes = 1 << 20
	// copyTimeout bounds the wait for a piece. The first takes a commit, and the encoding of the metadata.
	copyTimeout = 10 * time.Second
)

var errNoCopy = errors.New("no copy of the metadata is being sent")

// Copies serves KindCopy: it gives the metadata to nodes that have lost theirs. A request is an offset in the copy, as
// 8 bytes, and offset 0 makes a new copy. The response is the piece from there; a short one is the last. The zero
// value is ready, and safe for concurrent use.
type Copies struct {
	sending sync.Map // model.NodeID → the copy, until its last piece is sent or the node's connection ends
}

// Handle answers a request. newCopy is called for the first piece.
func (c *Copies) Handle(from model.NodeID, body []byte, newCopy func() ([]byte, error)) ([]byte, error) {
	if len(body) != 8 {
		return nil, fmt.Errorf("a request for a copy of the metadata has %d bytes", len(body))
	}
	offset := binary.BigEndian.Uint64(body)
	if offset == 0 {
		file, err := newCopy()
		if err != nil {
			return nil, err
		}
		c.sending.Store(from, file)
	}
	return c.piece(from, offset)
}

func (c *Copies) piece(to model.NodeID, offset uint64) ([]byte, error) {
	stored, _ := c.sending.Load(to)
	file, ok := stored.([]byte)
	if !ok || offset > uint64(len(file)) {
		return nil, errNoCopy
	}
	rest := file[offset:]
	if len(rest) < copyPieceBytes {
		c.Drop(to)
	}
	return rest[:min(len(rest), copyPieceBytes)], nil
}

// Drop forgets the copy that is being sent to a node.
func (c *Copies) Drop(node model.NodeID) { c.sending.Delete(node) }

// FetchCopy asks a node for the result of quorum.Quorum.Copy.
func FetchCopy(ctx context.Context, network Network, from model.NodeID) ([]byte, error) {
	var file []byte
	for {
		ctx, cancel := context.WithTimeout(ctx, copyTimeout)
		piece, err := network.Request(ctx, from, KindCopy, binary.BigEndian.AppendUint64(nil, uint64(len(file))))
		cancel()
		if err != nil {
			return nil, err
		}
		file = append(file, piece...)
		if len(piece) < copyPieceBytes {
			return file, quorum.CheckCopy(file)
		}
	}
}
