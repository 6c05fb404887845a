package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

const (
	// pieceBytesMax bounds a piece, unless it is one larger batch. Heartbeats share the connection, and must not wait long.
	pieceBytesMax = 1 << 20
	// answerWait is how long a source may take for a piece.
	answerWait = 10 * time.Second
)

// source is the node of another replica, or objectStore.
type source model.NodeID

const objectStore = source(model.NoNode)

func (s source) String() string {
	if s == objectStore {
		return "the object store"
	}
	return fmt.Sprintf("node %d", model.NodeID(s))
}

// request is membership.KindSegment. The response is a storage.Piece.
type request struct {
	Topic     model.TopicID
	Partition model.Partition
	Want      storage.Range
	BytesMax  int
}

func (s *Service) call() relay.Call[request, storage.Piece] {
	return relay.Call[request, storage.Piece]{
		Relay: s.relay, Kind: membership.KindSegment, Format: relay.Gob[request, storage.Piece](), Serve: s.serve,
	}
}

// Handle serves another node's membership.KindSegment.
func (s *Service) Handle(ctx context.Context, body []byte) ([]byte, error) {
	return s.call().Handle(ctx, body)
}

// serve reads a piece, whatever this replica's role: the asking node checks by the leader epochs that it continues its own log.
func (s *Service) serve(_ context.Context, q request) (storage.Piece, error) {
	p := s.relay.Partitions.Find(q.Topic, q.Partition)
	switch {
	case p == nil:
		return storage.Piece{}, errors.New("its replica is not open")
	case q.Want.From >= q.Want.To:
		return storage.Piece{}, fmt.Errorf("the range %v is empty", q.Want)
	}
	return partition.Repairable{Partition: p}.Log().ReadPiece(q.Want, min(max(q.BytesMax, 0), pieceBytesMax))
}

// sources asks for the pieces of one attempt.
type sources struct {
	service *Service
	replica partition.Repairable
	// check rejects a piece that does not continue the log. It is nil if the pieces are not used.
	check  func(*storage.Piece) error
	silent []source // those that have failed in this attempt, and are not asked again
}

// ask asks one source after the other, until a piece suffices.
func (s *sources) ask(ctx context.Context, n *need, want storage.Range, bytesMax int) (answers []answer) {
	for _, from := range s.list(want.From) {
		a := answer{source: from}
		if !slices.Contains(s.silent, from) {
			piece, err := s.askOne(ctx, from, want, bytesMax)
			if err == nil {
				a.piece = &piece
			} else {
				s.service.logger.Debug("a source of a repair has not answered", "partition", s.replica.Name(), "source", from, "error", err)
				s.silent = append(s.silent, from)
			}
		}
		answers = append(answers, a)
		if n.suffices(a.piece) {
			break
		}
	}
	return answers
}

// list returns the sources that may have an offset: the members of the ISR first, and the object store last.
func (s *sources) list(offset model.Offset) (all []source) {
	state := s.replica.State()
	for _, node := range slices.Concat(state.ISR, state.Replicas) {
		if node != s.service.relay.Node && !slices.Contains(all, source(node)) {
			all = append(all, source(node))
		}
	}
	if remote := state.Remote; !remote.Compacted && remote.Start <= offset && offset < remote.End {
		all = append(all, objectStore)
	}
	return all
}

func (s *sources) askOne(ctx context.Context, from source, want storage.Range, bytesMax int) (piece storage.Piece, err error) {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	if from == objectStore {
		piece, err = s.replica.ReadStored(ctx, want, bytesMax)
	} else {
		piece, err = s.service.call().Send(ctx, model.NodeID(from), request{s.replica.TopicID(), s.replica.Name().Partition, want, bytesMax})
	}
	switch {
	case err != nil:
		return piece, err
	case piece.Next <= want.From:
		return piece, fmt.Errorf("its piece from offset %d on ends at %d", want.From, piece.Next)
	case piece.Lacks || s.check == nil:
		return piece, nil
	}
	return piece, s.check(&piece)
}
