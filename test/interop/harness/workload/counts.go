package workload

import (
	"fmt"
	"strings"

	"github.com/chronik/chronik/test/interop/harness"
)

// CountedOnce checks that each key's counts are 1, 2, 3 and so on, and that there are total counts.
func CountedOnce(text string, total int) error {
	last := map[string]int{}
	lines := 0
	for line := range strings.Lines(text) {
		key, count, _ := strings.Cut(strings.TrimSpace(line), ":")
		last[key]++
		lines++
		if count != fmt.Sprint(last[key]) {
			return fmt.Errorf("count %d of %s is %s", last[key], key, count)
		}
	}
	return harness.ErrorUnless(lines == total, "%d counts of %d records", lines, total)
}
