package admin

import (
	"fmt"
	"io"
	"net/http"
	"net/http/pprof"
	"net/url"

	"github.com/chronik/chronik/internal/node/metrics"
	"github.com/chronik/chronik/internal/platform/host"
)

// index is the page at /.
const index = `chronik: the pages of this node's admin listener

/metrics            for Prometheus; ?names=strimzi or reporter for Strimzi's dashboards, ?exporter=false
/healthz            200 while the process lives and its disk is not fenced
/readyz             200 while it is in touch with the controller, and in sync in all its partitions
/groups             the groups that it coordinates, as JSON; ?group=ID says why one has rebalanced; ?format=text
/debug/partitions   its replicas, as JSON; ?topic=NAME, ?format=text
/debug/raft         the metadata quorum, as JSON
/debug/changes      what was changed and deleted through this node, and by whom, newest first; ?format=text
/debug/host         its disks, limits, clock, certificates and refused clients, as JSON, for "chronik doctor"
/debug/pprof/       Go's profiles; block and mutex with ?seconds=N
`

// routes returns the handler of all pages. A pattern for GET serves HEAD too, and other methods get 405.
func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) { text(w, http.StatusOK, index) })
	mux.HandleFunc("GET /metrics", s.limitConcurrency(s.metrics))
	mux.HandleFunc("GET /healthz", s.healthz)
	mux.HandleFunc("GET /readyz", s.readyz)
	mux.HandleFunc("GET /v1/status/ready", s.redpandaReady)
	mux.HandleFunc("GET /v1/cluster/health_overview", s.limitConcurrency(s.redpandaHealth))
	mux.HandleFunc("GET /groups", s.limitConcurrency(s.groups))
	mux.HandleFunc("GET /debug/partitions", s.limitConcurrency(s.partitions))
	mux.HandleFunc("GET /debug/raft", s.raft)
	mux.HandleFunc("GET /debug/changes", s.changes)
	mux.HandleFunc("GET "+host.Path, s.limitConcurrency(s.host))
	// Not pprof.Cmdline: a command line may have secrets in it.
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/goroutine", s.limitConcurrency(goroutines))
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/block", s.blocked.page)
	mux.HandleFunc("GET /debug/pprof/mutex", s.contended.page)
	mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	return s.withConsole(s.refuseForeignHosts(s.requireAuthorization(mux)))
}

// limitConcurrency makes a costly page wait while pagesAtOnce such pages are being built.
func (s *Server) limitConcurrency(page http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		select {
		case s.pageSlots <- struct{}{}:
		case <-r.Context().Done():
			return
		}
		defer func() { <-s.pageSlots }()
		page(w, r)
	}
}

func (s *Server) metrics(w http.ResponseWriter, r *http.Request) {
	dialect, err := metrics.ParseDialect(r.URL.Query())
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	dialect.WithoutClients = !s.isAuthorized(r)
	w.Header().Set("Content-Type", metrics.ContentType)
	_ = s.options.Metrics.Write(w, dialect) // an error means that the client has gone
}

func (s *Server) healthz(w http.ResponseWriter, _ *http.Request) {
	if err := s.options.DiskErr(); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	text(w, http.StatusOK, "ok\n")
}

func text(w http.ResponseWriter, code int, body string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(code)
	_, _ = io.WriteString(w, body) // an error means that the client has gone
}

// wantsText reads the format parameter. If that is invalid, it responds with 400 and ok is false.
func wantsText(w http.ResponseWriter, query url.Values) (asText, ok bool) {
	format := query.Get("format")
	if format != "" && format != "json" && format != "text" {
		http.Error(w, fmt.Sprintf("format is %q; it may be json or text", format), http.StatusBadRequest)
		return false, false
	}
	return format == "text", true
}

// host serves /debug/host, which "chronik doctor" evaluates.
func (s *Server) host(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, s.options.Host())
}
