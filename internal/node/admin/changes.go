package admin

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/platform/printable"
)

// changes serves /debug/changes: what was changed through this node, and by whom.
func (s *Server) changes(w http.ResponseWriter, r *http.Request) {
	var lines []string
	switch asText, ok := wantsText(w, r.URL.Query()); {
	case !ok:
	case !asText:
		for _, e := range s.options.Changes() {
			lines = append(lines, changeJSON(e))
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, "[\n%s\n]\n", strings.Join(lines, ",\n")) // an error means that the client has gone
	default:
		for _, e := range s.options.Changes() {
			lines = append(lines, changeText(e)+"\n")
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = io.WriteString(w, strings.Join(lines, "")) // as above
	}
}

// changeJSON renders a change as a JSON object on one line, with its members in the order of the log line.
func changeJSON(e change.Event) string {
	members := []string{
		jsonText("time") + ":" + jsonText(optionalTime(e.Time).Format(time.RFC3339Nano)),
		jsonText("what") + ":" + jsonText(e.Action),
	}
	for _, a := range e.Attrs() {
		members = append(members, jsonText(a.Key)+":"+jsonText(a.Value.String()))
	}
	return "{" + strings.Join(members, ",") + "}"
}

func jsonText(s string) string {
	written, err := json.Marshal(s)
	if err != nil {
		panic(fmt.Sprintf("BUG: text is no JSON: %v", err))
	}
	return string(printable.JSON(written))
}

// changeText renders a change as a line of text, in the node's time zone like its log.
func changeText(e change.Event) string {
	var line strings.Builder
	line.WriteString(e.Time.Format(time.DateTime) + "  " + e.Action)
	for _, a := range e.Attrs() {
		line.WriteString(" " + a.Key + "=" + quoteIfNeeded(a.Value.String()))
	}
	return line.String()
}

// quoteIfNeeded quotes a text that would not be read as one word.
func quoteIfNeeded(s string) string {
	if s == "" || strings.ContainsAny(s, " \"=") || printable.Text(s) != s {
		return strconv.Quote(s)
	}
	return s
}
