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

// userSarama is older than the sarama of our tests. Importing chroniktest must not raise it.
const userSarama = "github.com/IBM/sarama v1.45.2"

// userModule is the format of a user's go.mod. It takes userSarama and the checkout's path.
const userModule = `module example.com/shop

go 1.26.0

require (
	%s
	github.com/chronik/chronik v0.0.0
	github.com/segmentio/kafka-go v0.4.51
)

replace github.com/chronik/chronik => %q
`

// RunGoTest uses the package chroniktest from another module, which cannot import ours below internal, and which our
// go.mod's directives do not reach.
func RunGoTest(s *harness.Suite) {
	s.Check("the examples and the manual's test pass in another module, which keeps its sarama", func(c *harness.Check) {
		root := c.Tools.Checkout()
		module, err := os.MkdirTemp("", "go-test-")
		c.NoError(err)
		defer os.RemoveAll(module)
		c.WriteFile(filepath.Join(module, "go.mod"), fmt.Sprintf(userModule, userSarama, root))
		c.WriteFile(filepath.Join(module, "go.sum"), c.ReadFile(filepath.Join(root, "test", "go.sum")))
		c.NoError(os.CopyFS(filepath.Join(module, "embedding"), os.DirFS(filepath.Join(root, "test", "embedding"))))
		for _, name := range []string{"example_test.go", "standin_test.go"} {
			c.WriteFile(filepath.Join(module, name), c.ReadFile(filepath.Join(root, "chroniktest", name)))
		}

		goCommand := func(args ...string) command.Line {
			return command.Line{Args: append([]string{"go"}, args...), Dir: module, Env: []string{"GOWORK=off"}, Limit: 10 * time.Minute}
		}
		c.Exec(goCommand("mod", "tidy"))
		c.Matches(c.Exec(goCommand("list", "-m", "all")), "^"+regexp.QuoteMeta(userSarama)+"$")
		out := c.Exec(goCommand("test", "-vet=off", "-v", "./..."))
		for _, name := range []string{"Example_franzGo", "ExampleCluster_Kill", "TestSarama", "TestKafkaGo", "TestOrders"} {
			c.Matches(out, "^--- PASS: "+name)
		}
	})
}
