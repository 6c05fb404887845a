package admin

import (
	"net/http"
	"net/http/pprof"
	profiles "runtime/pprof"
	"strconv"
	"strings"
)

// goroutines serves pprof's goroutine page without the call arguments that debug=2 shows. Those are raw words of
// memory, and may be parts of a key.
func goroutines(w http.ResponseWriter, r *http.Request) {
	// As in pprof, a number that is too large counts as the largest.
	if debug, _ := strconv.Atoi(r.FormValue("debug")); debug < 2 {
		pprof.Handler("goroutine").ServeHTTP(w, r)
		return
	}
	var dump, page strings.Builder
	_ = profiles.Lookup("goroutine").WriteTo(&dump, 2) // a Builder takes everything
	for line := range strings.Lines(dump.String()) {
		if function, _, ok := strings.CutLast(line, "("); ok && strings.HasSuffix(line, ")\n") {
			line = function + "(...)\n"
		}
		page.WriteString(line)
	}
	text(w, http.StatusOK, page.String())
}
