package membership

import (
	"context"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// CatchUp returns an image with everything that the active controller had applied at the time of the call, or the
// local image if the controller cannot be asked. Request handlers call it before they report a topic as unknown:
// the client may have learned of it from a node with newer metadata.
func (r *Router) CatchUp(ctx context.Context) *meta.Image {
	if r.network != nil && r.quorum.Leader() != r.quorum.Node() {
		_ = r.catchUps.await(ctx) // on failure the local image has to do
	} else {
		_ = r.awaitIndex(ctx, r.quorum.Applied().Index) // as above
	}
	return r.quorum.Image()
}

// Newest returns an image with everything that was committed before the call. With an error the image may be
// stale. Unlike CatchUp it makes the controller confirm its leadership: an isolated controller knows neither its
// successor nor what the successor has committed.
func (r *Router) Newest(ctx context.Context) (*meta.Image, error) {
	var err error
	if r.network == nil {
		err = r.awaitIndex(ctx, r.quorum.Applied().Index)
	} else {
		err = r.confirms.await(ctx)
	}
	return r.quorum.Image(), err
}

func (r *Router) catchUp(ctx context.Context) error {
	leader := r.quorum.HeardLeader()
	switch leader {
	case model.NoNode:
		return ErrNotController
	case r.quorum.Node(): // elected since the caller has looked
		return r.awaitIndex(ctx, r.quorum.Applied().Index)
	}
	answer, err := r.network.Request(ctx, leader, KindIndex, nil)
	if err != nil {
		return err
	}
	return r.awaitReportedIndex(ctx, answer)
}

func (r *Router) catchUpConfirmed(ctx context.Context) error {
	var answer []byte
	var err error
	switch leader := r.quorum.HeardLeader(); leader {
	case model.NoNode:
		return ErrNotController
	case r.quorum.Node():
		answer, err = r.HandleConfirmedIndex(ctx)
	default:
		answer, err = r.network.Request(ctx, leader, KindConfirmedIndex, nil)
	}
	if err != nil {
		return err
	}
	return r.awaitReportedIndex(ctx, answer)
}

// awaitReportedIndex waits for the metadata index in the controller's response.
func (r *Router) awaitReportedIndex(ctx context.Context, answer []byte) error {
	index, err := decode[uint64](answer)
	if err != nil {
		return err
	}
	return r.awaitIndex(ctx, index)
}

// awaitIndex returns when this node has published the metadata up to an index. Applied is not enough: other nodes
// may have shown the same metadata to clients already.
func (r *Router) awaitIndex(ctx context.Context, index uint64) error {
	_, err := r.quorum.Await(ctx, func(i *meta.Image) bool { return i.Index >= index })
	return err
}

// HandleIndex serves KindIndex, which CatchUp sends.
func (r *Router) HandleIndex() []byte { return encode(r.quorum.Applied().Index) }

// HandleConfirmedIndex serves KindConfirmedIndex, which Newest sends.
func (r *Router) HandleConfirmedIndex(ctx context.Context) ([]byte, error) {
	if err := r.quorum.Confirm(ctx); err != nil {
		return nil, err
	}
	return r.HandleIndex(), nil
}
