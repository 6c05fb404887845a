package differential

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// conformancePage lists the known differences from Kafka in its tables, each with a reason.
const conformancePage = "test/interop/differential/README.md"

// knownDifference is a row of the page: a response field in which chronik is known to differ from Kafka.
type knownDifference struct {
	api            string
	field          *regexp.Regexp
	kafka, chronik *regexp.Regexp
	row            string
	seen           bool
}

// readKnownDifferences reads the rows of a page, which are
//
//	| API | `field` | `Kafka's` | `chronik's` | why |
//
// In the last three but the reason, * stands for anything.
func readKnownDifferences(path string) ([]*knownDifference, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	row := regexp.MustCompile("(?m)^\\| (\\*|\\w+) \\| `([^`]+)` \\| `([^`]+)` \\| `([^`]+)` \\| (.+) \\|$")
	var all []*knownDifference
	for _, m := range row.FindAllStringSubmatch(string(text), -1) {
		if _, err := apiNamed(m[1]); err != nil && m[1] != "*" {
			return nil, fmt.Errorf("%s: %w", filepath.Base(path), err)
		}
		all = append(all, &knownDifference{api: m[1], field: glob(m[2]), kafka: glob(m[3]), chronik: glob(m[4]), row: m[0]})
	}
	if len(all) == 0 {
		return nil, errors.New(path + " has no list of differences")
	}
	return all, nil
}

func glob(text string) *regexp.Regexp {
	return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(text), `\*`, ".*") + "$")
}

func (e *knownDifference) covers(d difference) bool {
	return (e.api == "*" || strings.EqualFold(e.api, kmsg.NameForKey(d.api))) && e.field.MatchString(d.path) &&
		e.kafka.MatchString(d.kafka) && e.chronik.MatchString(d.chronik)
}
