package admin

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/history"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/printable"
)

// historyWaitMax bounds the wait for a coordinator, which shows only what its log has committed.
const historyWaitMax = 5 * time.Second

// Groups is this node's group/service.Coordinator.
type Groups interface {
	MeasureLag(ctx context.Context, ids ...string) []group.LagSummary
	History(ctx context.Context, id string) (group.Summary, []history.Change, error)
}

type groupRow struct {
	Group   string `json:"group"`
	Type    string `json:"type"`
	State   string `json:"state"`
	Epoch   int32  `json:"epoch"`
	Members int    `json:"members"`
	insight.LagAmount
	LastChange *insight.Change `json:"last_change,omitempty"`
	// History is the group's page. It has the id exactly, also one that is no UTF-8.
	History string `json:"history,omitempty"`
}

type groupPage struct {
	groupRow
	Partitions insight.Lag      `json:"partitions"`
	Changes    []insight.Change `json:"changes"` // newest first
}

// groupError is the JSON body that says why a group is not shown.
type groupError struct {
	Error       string        `json:"error"`
	Coordinator *model.NodeID `json:"coordinator,omitempty"`
}

// groups serves /groups: the groups that this node coordinates, or with group=ID the history of one. The id is in the
// query because a path cannot hold "" or "..".
func (s *Server) groups(w http.ResponseWriter, r *http.Request) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		http.Error(w, fmt.Sprintf("%v; escape the id, as curl -G --data-urlencode group=ID does", err), http.StatusBadRequest)
		return
	}
	asText, ok := wantsText(w, query)
	if !ok {
		return
	}
	if query.Has("group") { // it may wait, and must not hold up /metrics
		s.oneGroup(r.Context(), w, query.Get("group"), asText)
		return
	}
	s.limitConcurrency(func(w http.ResponseWriter, r *http.Request) { s.allGroups(r.Context(), w, asText) })(w, r)
}

func (s *Server) allGroups(ctx context.Context, w http.ResponseWriter, asText bool) {
	all := s.options.Groups.MeasureLag(ctx)
	buffered := bufio.NewWriterSize(w, 64<<10)
	if asText {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		writeGroupTable(buffered, all)
	} else {
		rows := make([]groupRow, len(all))
		for i, g := range all {
			rows[i] = groupRowOf(g)
			rows[i].History = "/groups?group=" + url.QueryEscape(g.ID)
			if g.Last != nil {
				rows[i].LastChange = new(insight.ChangeOf(g.Last))
			}
		}
		w.Header().Set("Content-Type", "application/json")
		writeRows(buffered, rows)
	}
	_ = buffered.Flush() // an error means that the client has gone
}

func (s *Server) oneGroup(ctx context.Context, w http.ResponseWriter, id string, asText bool) {
	ctx, cancel := context.WithTimeout(ctx, historyWaitMax)
	defer cancel()
	summary, changes, err := s.options.Groups.History(ctx, id)
	g := group.LagSummary{Summary: summary}
	if err == nil {
		for _, measured := range s.options.Groups.MeasureLag(ctx, id) {
			g.Lag = measured.Lag
		}
	}
	switch {
	case err != nil:
		if code, refusal := s.explainGroupError(id, err); asText {
			http.Error(w, refusal.Error, code)
		} else {
			writeJSON(w, code, refusal)
		}
	case asText:
		text(w, http.StatusOK, historyText(g, changes))
	default:
		page := groupPage{
			groupRow: groupRowOf(g), Partitions: append(insight.Lag{}, g.Lag...), Changes: make([]insight.Change, 0, len(changes)),
		}
		for _, c := range slices.Backward(changes) {
			page.Changes = append(page.Changes, insight.ChangeOf(&c))
		}
		writeJSON(w, http.StatusOK, page)
	}
}

// explainGroupError returns the status code and the body for an error of the coordinator.
func (s *Server) explainGroupError(id string, err error) (code int, _ groupError) {
	image := s.options.Image()
	if image == nil {
		return http.StatusServiceUnavailable, groupError{Error: "this node has no metadata yet; ask again"}
	}
	topic := image.Topics.ByName(group.OffsetsTopic)
	if topic == nil || errors.Is(err, kerr.GroupIDNotFound) {
		return http.StatusNotFound, groupError{Error: fmt.Sprintf("there is no group %q", id)}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = coordinator.ErrUnavailable
	}
	if !errors.Is(err, coordinator.ErrNotLeader) {
		return http.StatusServiceUnavailable, groupError{Error: err.Error() + "; ask again"}
	}
	leader := topic.Partitions[coordinator.PartitionFor(id, len(topic.Partitions))].Leader
	if leader == model.NoNode || leader == s.options.Node {
		return http.StatusServiceUnavailable, groupError{Error: fmt.Sprintf("group %q has no coordinator at the moment; ask again", id)}
	}
	return http.StatusMisdirectedRequest, groupError{
		Error: fmt.Sprintf("node %d coordinates group %q; ask its admin listener", leader, id), Coordinator: &leader}
}

func groupRowOf(g group.LagSummary) groupRow {
	return groupRow{Group: g.ID, Type: g.Type.String(), State: g.State, Epoch: g.Epoch, Members: g.Members, LagAmount: g.Lag.Total()}
}

// writeGroupTable writes the groups for people to read. The id comes last, so that a long one
// does not widen every line.
func writeGroupTable(w io.Writer, all []group.LagSummary) {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(t, "type\tstate\tepoch\tmembers\tlag\tage\tlast change\tgroup")
	for _, g := range all {
		last := "-"
		if g.Last != nil {
			last = g.Last.At.Format(time.DateTime) + " " + g.Last.Cause.String()
		}
		records, age := g.Lag.Total().Format()
		_, _ = fmt.Fprintf(t, "%s\t%s\t%d\t%d\t%s\t%s\t%s\t%s\n", g.Type, g.State, g.Epoch, g.Members, records, age, last,
			quoteIfNeeded(g.ID))
	}
	_ = t.Flush() // the caller's Flush returns errors of w
}

// historyText is a group's changes for people, newest first and in the node's time, as in its log.
func historyText(g group.LagSummary, changes []history.Change) string {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	records, age := g.Lag.Total().Format()
	_, _ = fmt.Fprintf(t, "%s group %s: %s, epoch %d, members %d, lag %s, age %s\n\n", g.Type, quoteIfNeeded(g.ID), g.State, g.Epoch,
		g.Members, records, age)
	_, _ = fmt.Fprintln(t, "time\tcause\tepoch\tmembers\ttook\tstood still\tclient\thost\tmember\tdetail")
	for _, c := range slices.Backward(changes) {
		took, still := "under way", "-"
		if c.Settled {
			took, still = c.Took.Truncate(time.Millisecond).String(), c.Standstill.Truncate(time.Millisecond).String()
		}
		_, _ = fmt.Fprintf(t, "%s\t%s\t%d\t%d\t%s\t%s", c.At.Format(time.DateTime), c.Cause, c.Epoch, c.Members, took, still)
		for _, cell := range []string{c.ClientID, c.Host, cmp.Or(c.Instance, c.Member), c.Detail} {
			_, _ = fmt.Fprint(t, "\t", cmp.Or(printable.Text(cell), "-"))
		}
		_, _ = fmt.Fprintln(t)
	}
	_ = t.Flush() // a Builder takes everything
	return b.String()
}
