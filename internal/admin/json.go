package admin

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/printable"
)

// writeJSON answers with a value on several lines, for people to read.
func writeJSON(w http.ResponseWriter, code int, value any) {
	page, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		panic(fmt.Sprintf("BUG: a page is no JSON: %v", err))
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = fmt.Fprintf(w, "%s\n", printable.JSON(page)) // its reader is gone
}

// writeRows writes a JSON array with a line for each row, so that it can be searched
// with grep and is never in memory whole.
func writeRows[Row any](w io.Writer, rows []Row) {
	_, _ = io.WriteString(w, "[") // an error of w is its Flush's too
	for i := range rows {
		separator := ",\n"
		if i == 0 {
			separator = "\n"
		}
		line, err := json.Marshal(&rows[i])
		if err != nil {
			panic(fmt.Sprintf("BUG: a row is no JSON: %v", err))
		}
		_, _ = fmt.Fprintf(w, "%s%s", separator, printable.JSON(line))
	}
	_, _ = io.WriteString(w, "\n]\n")
}

// known is an offset, or nil where it is not known.
func known(o model.Offset) *model.Offset {
	if o == model.NoOffset {
		return nil
	}
	return &o
}

// at is a time, or nil for never.
func at(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.UTC().Truncate(time.Millisecond)
	return &t
}

// atTimestamp is at of the time that a timestamp says.
func atTimestamp(t model.Timestamp) *time.Time {
	if t == model.NoTimestamp {
		return nil
	}
	return at(t.Time())
}
