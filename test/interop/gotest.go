package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"
)

// runGoTest uses the package chroniktest from another module, which cannot import ours below internal, and which our
// go.mod's directives do not reach.
func runGoTest(s *suiteRun) {
	s.check("the examples and the manual's test pass in another module", func(c *check) {
		root := c.tools.checkout()
		module, err := os.MkdirTemp("", "go-test-")
		c.NoError(err)
		defer os.RemoveAll(module)
		const ours = "github.com/chronik/chronik"
		c.writeFile(filepath.Join(module, "go.mod"),
			fmt.Sprintf("module example.com/shop\n\ngo 1.26.0\n\nrequire %s v0.0.0\n\nreplace %[1]s => %q\n", ours, root))
		c.writeFile(filepath.Join(module, "go.sum"), c.readFile(filepath.Join(root, "go.sum")))
		for _, name := range []string{"example_test.go", "standin_test.go"} {
			c.writeFile(filepath.Join(module, name), c.readFile(filepath.Join(root, "chroniktest", name)))
		}
		page := c.readFile(filepath.Join(root, "docs", "applications", "go-tests.md"))
		test := regexp.MustCompile("(?s)```go\npackage shop\n(.*?)```").FindStringSubmatch(page)
		c.NoError(errorUnless(test != nil, "the page has no test"))
		c.writeFile(filepath.Join(module, "page_test.go"), "package chroniktest\n"+test[1])

		out := c.Exec(line{Args: []string{"go", "test", "-mod=mod", "-vet=off", "-v", "."}, Dir: module, Limit: 10 * time.Minute})
		for _, name := range []string{"Example_franzGo", "Example_sarama", "Example_kafkaGo", "ExampleCluster_Kill", "TestOrders"} {
			c.Matches(out, "^--- PASS: "+name)
		}
	})
}
