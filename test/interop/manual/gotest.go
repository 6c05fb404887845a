package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
)

// RunGoTest uses the package chroniktest from another module, which cannot import ours below internal, and which our
// go.mod's directives do not reach.
func RunGoTest(s *harness.Suite) {
	s.Check("the examples and the manual's test pass in another module", func(c *harness.Check) {
		root := c.Tools.Checkout()
		module, err := os.MkdirTemp("", "go-test-")
		c.NoError(err)
		defer os.RemoveAll(module)
		const ours = "github.com/chronik/chronik"
		c.WriteFile(filepath.Join(module, "go.mod"),
			fmt.Sprintf("module example.com/shop\n\ngo 1.26.0\n\nrequire %s v0.0.0\n\nreplace %[1]s => %q\n", ours, root))
		c.WriteFile(filepath.Join(module, "go.sum"), c.ReadFile(filepath.Join(root, "go.sum")))
		for _, name := range []string{"example_test.go", "standin_test.go"} {
			c.WriteFile(filepath.Join(module, name), c.ReadFile(filepath.Join(root, "chroniktest", name)))
		}
		page := c.ReadFile(filepath.Join(root, "docs", "applications", "go-tests.md"))
		test := regexp.MustCompile("(?s)```go\npackage shop\n(.*?)```").FindStringSubmatch(page)
		c.NoError(harness.ErrorUnless(test != nil, "the page has no test"))
		c.WriteFile(filepath.Join(module, "page_test.go"), "package chroniktest\n"+test[1])

		out := c.Exec(command.Line{Args: []string{"go", "test", "-mod=mod", "-vet=off", "-v", "."}, Dir: module,
			Limit: 10 * time.Minute})
		for _, name := range []string{"Example_franzGo", "Example_sarama", "Example_kafkaGo", "ExampleCluster_Kill", "TestOrders"} {
			c.Matches(out, "^--- PASS: "+name)
		}
	})
}
