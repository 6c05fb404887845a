package membership

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	// outageTimeout bounds the wait for the other nodes, and outageKnownFor is how long their answers hold.
	outageTimeout  = 3 * pingTimeout
	outageKnownFor = time.Second
)

// PingAnswer returns the answer to KindPing: one byte if the node has no lease from a controller. Releases up to 0.6 never send it.
func (m *Member) PingAnswer() []byte {
	if m.Serving() {
		return nil
	}
	return []byte{1}
}

// Outage tells a node that hears no controller whether it is isolated, or whether the whole cluster lacks one, as during a long
// election or after a pause of all nodes. Only an isolated node may turn its clients away: otherwise no node could tell
// them more, and Kafka answers in that situation.
type Outage struct {
	Node    model.NodeID
	Network Network

	asking singleflight.Group
	last   atomic.Pointer[outageAnswer]
}

type outageAnswer struct {
	at      time.Time
	general bool
}

// General reports whether most unfenced brokers say that they have no lease either. Concurrent callers share the question.
func (o *Outage) General(image *meta.Image) bool {
	if last := o.last.Load(); last == nil || time.Since(last.at) >= outageKnownFor {
		_, _, _ = o.asking.Do("", func() (any, error) {
			general := o.ask(image)
			o.last.Store(&outageAnswer{time.Now(), general})
			return general, nil
		})
	}
	return o.last.Load().general
}

func (o *Outage) ask(image *meta.Image) bool {
	ctx, cancel := context.WithTimeout(context.Background(), outageTimeout)
	defer cancel()
	answers, brokers := make(chan bool, image.Brokers.Len()), 1
	for b := range image.Brokers.All() {
		if b.ID != o.Node && !b.Fenced {
			brokers++
			go func() { // ends with ctx
				answer, err := o.Network.Request(ctx, b.ID, KindPing, nil)
				answers <- err == nil && len(answer) > 0
			}()
		}
	}
	without := 1
	for asked := 1; asked < brokers && 2*without <= brokers; asked++ {
		if <-answers {
			without++
		}
	}
	return 2*without > brokers
}
