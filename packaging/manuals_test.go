package main

import (
	"strings"
	"testing"
	"time"
)

func TestHelpStaysTextInAManPage(t *testing.T) {
	m := manual{words: []string{"chronik"}, help: "It reads:\n./a …\n\nUsage:\n  chronik -f '%v\\n'\n"}
	const want = `\&It reads:
\&./a \[u2026]
.PP
.SH USAGE
.nf
\&  chronik \-f \(aq%v\en\(aq
`
	if got := string(m.roff("1", time.Time{})); !strings.Contains(got, want) {
		t.Errorf("%s\nlacks\n%s", got, want)
	}
}
