package membership

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// leases is a network in which node n has a lease if leases[n-2] is 'y', has none if it is 'n', and otherwise does not answer.
type leases struct {
	Network
	of string
}

func (l *leases) Request(ctx context.Context, to model.NodeID, _ peer.Kind, _ []byte) ([]byte, error) {
	switch l.of[to-2] {
	case 'y':
		return nil, nil
	case 'n':
		return []byte{1}, nil
	}
	<-ctx.Done()
	return nil, peer.ErrLost
}

func TestAnOutageIsGeneralIfMostBrokersHaveNoLease(t *testing.T) {
	for others, general := range map[string]bool{
		"nn": true, "?n": true, "??": false, "?y": false, "yy": false, "n???": false, "nnyy": true, "?": false,
	} {
		var records []meta.Record
		for i := range len(others) + 1 {
			records = append(records, &meta.RegisterBrokerRecord{ID: model.NodeID(i + 1), Epoch: 1})
		}
		image, err := new(meta.Image).After(records, 1)
		require.NoError(t, err)
		synctest.Test(t, func(t *testing.T) {
			network := &leases{of: others}
			o, began := &Outage{Node: 1, Network: network}, time.Now()
			if got := o.General(image); got != general || general && time.Since(began) > 0 {
				t.Errorf("with %q: %v after %s", others, got, time.Since(began))
			}
			synctest.Wait()
			network.of = "yyyy"
			if o.General(image) != general {
				t.Errorf("with %q: the answer is not kept", others)
			}
			<-time.After(outageKnownFor)
			if o.General(image) {
				t.Errorf("with %q: the outage has not ended", others)
			}
		})
	}
}
