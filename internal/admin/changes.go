package admin

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/printable"
)

// changes is /debug/changes: who has deleted my topic?
func (s *Server) changes(w http.ResponseWriter, r *http.Request) {
	var lines []string
	switch asText, ok := wantsText(w, r.URL.Query()); {
	case !ok:
	case !asText:
		for _, change := range s.options.Changes() {
			lines = append(lines, changeJSON(change))
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, "[\n%s\n]\n", strings.Join(lines, ",\n")) // its reader is gone
	default:
		for _, change := range s.options.Changes() {
			lines = append(lines, changeText(change)+"\n")
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = io.WriteString(w, strings.Join(lines, "")) // as above
	}
}

// changeJSON is an object on a line, in the log's order.
func changeJSON(change slog.Record) string {
	members := []string{
		jsonText("time") + ":" + jsonText(at(change.Time).Format(time.RFC3339Nano)),
		jsonText("what") + ":" + jsonText(change.Message),
	}
	for a := range change.Attrs {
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

// changeText is a line for people, in the node's time, as in its log.
func changeText(change slog.Record) string {
	line := change.Time.Format(time.DateTime) + "  " + change.Message
	for a := range change.Attrs {
		line += " " + a.Key + "=" + word(a.Value.String())
	}
	return line
}

// word quotes a text that would not be read as one word.
func word(s string) string {
	if s == "" || strings.ContainsAny(s, " \"=") || printable.Text(s) != s {
		return strconv.Quote(s)
	}
	return s
}
