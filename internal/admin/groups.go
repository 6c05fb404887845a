package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/coordinator/group/insight"
	"github.com/chronik/chronik/internal/model"
)

// historyWaitMax bounds the wait for a coordinator, which shows only what its log has committed.
const historyWaitMax = 5 * time.Second

// Groups is this node's group.Coordinator.
type Groups interface {
	Standings(ctx context.Context, ids ...string) []group.Standing
	History(ctx context.Context, id string) (group.Summary, []history.Change, error)
}

type groupRow struct {
	Group   string `json:"group"`
	Type    string `json:"type"`
	State   string `json:"state"`
	Epoch   int32  `json:"epoch"`
	Members int    `json:"members"`
	insight.Behind
	LastChange *insight.Change `json:"last_change,omitempty"`
	// History is the group's page. It has the id exactly, also one that is no UTF-8.
	History string `json:"history,omitempty"`
}

type groupPage struct {
	groupRow
	Partitions insight.Lag      `json:"partitions"`
	Changes    []insight.Change `json:"changes"` // newest first
}

// groupRefusal says why a group is not shown.
type groupRefusal struct {
	Error       string        `json:"error"`
	Coordinator *model.NodeID `json:"coordinator,omitempty"`
}

// groups is /groups: those that this node coordinates, or with group=ID the history of one.
// The id is in the query because a path cannot hold "" or "..".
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
	s.inTurn(func(w http.ResponseWriter, r *http.Request) { s.allGroups(r.Context(), w, asText) })(w, r)
}

func (s *Server) allGroups(ctx context.Context, w http.ResponseWriter, asText bool) {
	all := s.options.Groups.Standings(ctx)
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
	_ = buffered.Flush() // its reader is gone
}

func (s *Server) oneGroup(ctx context.Context, w http.ResponseWriter, id string, asText bool) {
	ctx, cancel := context.WithTimeout(ctx, historyWaitMax)
	defer cancel()
	summary, changes, err := s.options.Groups.History(ctx, id)
	g := group.Standing{Summary: summary}
	if err == nil {
		for _, measured := range s.options.Groups.Standings(ctx, id) {
			g.Lag = measured.Lag
		}
	}
	switch {
	case err != nil:
		if code, refusal := s.whyNoGroup(id, err); asText {
			http.Error(w, refusal.Error, code)
		} else {
			writeJSON(w, code, refusal)
		}
	case asText:
		text(w, http.StatusOK, historyText(g, changes))
	default:
		page := groupPage{groupRow: groupRowOf(g), Partitions: append(insight.Lag{}, g.Lag...), Changes: make([]insight.Change, 0, len(changes))}
		for _, c := range slices.Backward(changes) {
			page.Changes = append(page.Changes, insight.ChangeOf(&c))
		}
		writeJSON(w, http.StatusOK, page)
	}
}

func (s *Server) whyNoGroup(id string, err error) (code int, _ groupRefusal) {
	image := s.options.Image()
	if image == nil {
		return http.StatusServiceUnavailable, groupRefusal{Error: "this node has no metadata yet; ask again"}
	}
	topic := image.Topics.ByName(group.OffsetsTopic)
	if topic == nil || errors.Is(err, kerr.GroupIDNotFound) {
		return http.StatusNotFound, groupRefusal{Error: fmt.Sprintf("there is no group %q", id)}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = coordinator.ErrUnavailable
	}
	if !errors.Is(err, coordinator.ErrNotLeader) {
		return http.StatusServiceUnavailable, groupRefusal{Error: err.Error() + "; ask again"}
	}
	leader := topic.Partitions[coordinator.PartitionFor(id, len(topic.Partitions))].Leader
	if leader == model.NoNode || leader == s.options.Node {
		return http.StatusServiceUnavailable, groupRefusal{Error: fmt.Sprintf("group %q has no coordinator at the moment; ask again", id)}
	}
	return http.StatusMisdirectedRequest, groupRefusal{
		Error: fmt.Sprintf("node %d coordinates group %q; ask its admin listener", leader, id), Coordinator: &leader}
}

func groupRowOf(g group.Standing) groupRow {
	return groupRow{Group: g.ID, Type: g.Type.String(), State: g.State, Epoch: g.Epoch, Members: g.Members, Behind: g.Lag.Total()}
}
