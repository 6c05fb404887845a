package admin

import (
	"encoding/json"
	"net/http"

	"github.com/chronik/chronik/internal/kafka/model"
)

// The two pages of Redpanda's admin API that the health checks of compose files read. Unlike Redpanda's, they answer
// with 503 if the check fails, since many such checks look at the status code alone.

func (s *Server) readiness() readiness {
	o := &s.options
	return readinessOf(o.Image(), o.Node, o.Incarnation, o.DiskErr(), o.OutOfTouch())
}

func (s *Server) redpandaReady(w http.ResponseWriter, _ *http.Request) {
	code, status := http.StatusOK, "ready"
	if !s.readiness().Ready {
		code, status = http.StatusServiceUnavailable, "booting"
	}
	writeCompactJSON(w, code, map[string]string{"status": status})
}

// healthOverview is the body of /v1/cluster/health_overview.
type healthOverview struct {
	Healthy         bool           `json:"is_healthy"`
	Reasons         []string       `json:"unhealthy_reasons"`
	Controller      model.NodeID   `json:"controller_id"`
	Nodes           []model.NodeID `json:"all_nodes"`
	Down            []model.NodeID `json:"nodes_down"`
	Leaderless      int            `json:"leaderless_count"`
	UnderReplicated int            `json:"under_replicated_count"`
}

// redpandaHealth calls a cluster healthy if this node is ready, no node is down, and all partitions have a leader and their replicas in sync.
func (s *Server) redpandaHealth(w http.ResponseWriter, r *http.Request) {
	h := healthOverview{Reasons: append([]string{}, s.readiness().Missing...), Controller: s.options.Quorum().Leader,
		Nodes: []model.NodeID{}, Down: []model.NodeID{}}
	if image := s.options.Image(); image != nil {
		for _, b := range image.Brokers.Sorted() {
			h.Nodes = append(h.Nodes, b.ID)
			if b.Fenced {
				h.Down = append(h.Down, b.ID)
			}
		}
		for topic := range image.Topics.All() {
			for i := range topic.Partitions {
				if p := &topic.Partitions[i]; p.Leader == model.NoNode {
					h.Leaderless++
				} else if len(p.ISR) < len(p.Replicas)-len(p.Adding) {
					h.UnderReplicated++
				}
			}
		}
	}
	code := http.StatusOK
	h.Healthy = len(h.Reasons)+len(h.Down)+h.Leaderless+h.UnderReplicated == 0
	if !h.Healthy {
		code = http.StatusServiceUnavailable
	}
	if !s.isAuthorized(r) { // the reasons may name topics and files
		h.Reasons = []string{}
	}
	writeCompactJSON(w, code, h)
}

// writeCompactJSON answers without spaces, as health checks search for "is_healthy":true.
func writeCompactJSON(w http.ResponseWriter, code int, value any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(value) // an error means that the client has gone
}
