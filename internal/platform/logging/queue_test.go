package logging

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
)

func TestAQueueWithoutAReaderDropsLinesAndSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lineBytes, fitting, dropped = 1 << 16, queuedBytesMax >> 16, 5
		r, w := io.Pipe()
		var q *Queue
		q = NewQueue(w, func(lines int) { fmt.Fprintf(q, "dropped %d\n", lines) })
		var want bytes.Buffer
		for i := range fitting + dropped {
			line := fmt.Sprintf("%*d\n", lineBytes-1, i)
			io.WriteString(q, line)
			if i < fitting {
				want.WriteString(line)
			}
		}
		q.Flush() // gives up
		go func() {
			q.Flush()
			io.WriteString(q, "later\n")
			q.Flush()
			w.Close()
		}()
		all, _ := io.ReadAll(r)
		if rest, ok := strings.CutPrefix(string(all), want.String()); !ok || rest != "dropped 5\nlater\n" {
			t.Errorf("%d bytes, which end with %q", len(all), all[len(all)-40:])
		}
	})
}
