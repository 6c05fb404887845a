package examples

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

const checkout = "../../.."

func read(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(text)
}

func TestReadmeGivesTheCommandsThatAreRun(t *testing.T) {
	readme := read(t, checkout, "examples", "README.md")
	commands := []string{avroProducer, avroConsumer, worker, exactlyOnce}
	for _, f := range folders() {
		commands = append(commands, f.install, f.producer, f.consumer)
	}
	for _, c := range commands {
		if !strings.Contains(readme, "`"+c+"`") {
			t.Errorf("examples/README.md lacks `%s`", c)
		}
	}
}

// A node that is started in the same shell would take a variable with one of its own prefixes for a setting.
func TestNoVariableLooksLikeANodesSetting(t *testing.T) {
	setting := regexp.MustCompile(`\b(KAFKA|CHRONIK)_\w+`)
	for _, file := range []string{
		"README.md", "go/connection/connection.go", "java/src/main/java/Connection.java", "node/connection.ts", "python/connection.py",
	} {
		if name := setting.FindString(read(t, checkout, "examples", file)); name != "" {
			t.Errorf("examples/%s has the variable %s", file, name)
		}
	}
}

// A block of code quotes the file that the line before it links to.
func TestTheManualQuotesTheExamples(t *testing.T) {
	block := regexp.MustCompile("(.*)\n\n```(?:python|java|ts|go)\n((?s:.*?))```")
	link := regexp.MustCompile(`\]\((\.\./\.\./(?:examples|testing|test/embedding)/[^)]+)\)`)
	indentation := regexp.MustCompile(`(?m)^[ \t]+`)
	pages, err := filepath.Glob(filepath.Join(checkout, "docs", "applications", "*.md"))
	require.NoError(t, err)
	quotes := 0
	for _, page := range append(pages, filepath.Join(checkout, "docs", firstApplication)) {
		for _, found := range block.FindAllStringSubmatch(read(t, page), -1) {
			quotes++
			target, code := link.FindStringSubmatch(found[1]), found[2]
			if target == nil {
				t.Errorf("%s: no link to an example in %q", page, found[1])
				continue
			}
			// The excerpt may be less indented than the file, but all its lines by the same amount.
			source, quoted := read(t, filepath.Dir(page), target[1]), false
			for _, indent := range append(indentation.FindAllString(source, -1), "") {
				quoted = quoted || strings.Contains("\n"+source, "\n"+regexp.MustCompile(`(?m)^(.)`).ReplaceAllString(code, indent+"$1"))
			}
			if !quoted {
				t.Errorf("%s: %s does not have these lines:\n%s", page, target[1], code)
			}
		}
	}
	if quotes == 0 {
		t.Error("the manual quotes no example")
	}
}
