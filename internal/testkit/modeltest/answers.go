package modeltest

import (
	"context"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/inprocess"
)

// fetchAstray fetches as consumers do whose position is stale, from a view's leader and from the next node. They are in that node's
// rack. The observer judges the answers.
func (w *world) fetchAstray(v *view) {
	next := w.node(v.id + 1)
	for _, at := range []struct {
		offset           int64
		epoch, lastEpoch int32
	}{
		{max(v.start-1, 0), v.epoch, unknown}, // retention has passed it
		{max(v.start-1, 0), v.epoch, 0},
		{v.end + 1000, v.epoch, unknown}, // its topic was created again
		{v.start, v.epoch, v.epoch + 1},
		{v.start, v.epoch - 1, unknown}, // it has missed an election
	} {
		for _, n := range []*node{v.node, next} {
			req, asked := v.fetchRequest(at.offset)
			req.Rack, asked.CurrentLeaderEpoch, asked.LastFetchedEpoch = next.config.Rack, at.epoch, at.lastEpoch
			_, _ = ask[*kmsg.FetchResponse](w, n, fetchVersion, req)
		}
	}
}

// watchLeaders asks a node for all topics after each of the next hops through the network, in the background. A producer would not see
// a change of leaders, because its request waits for the end.
func (w *world) watchLeaders(n *node) {
	conn, err := w.client.host.Dial(context.Background(), inprocess.ClientAddress(n.id))
	if err != nil {
		return
	}
	observed, hop := w.observer.Wrap(conn), w.latency()
	go func() {
		defer conn.Close()
		for range loadWrites {
			time.Sleep(hop)
			if _, err := exchange(observed, clientID, &kmsg.MetadataRequest{Version: 12}); err != nil {
				return
			}
		}
	}()
}

// checkAnswers reports what the observer has found.
func (w *world) checkAnswers() {
	var found []string
	for _, f := range w.observer.Findings() {
		found = append(found, f.String())
	}
	if len(found) > 0 {
		w.report(kindAnswer, "%s", strings.Join(found, "\n"))
	}
}
