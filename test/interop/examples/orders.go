package examples

import (
	"errors"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
)

const firstApplication = "start/first-application.md"

func (f folder) exchangesOrders(t *trial) {
	t.chronik("", "topic", "create", "orders", "-p", "3")
	t.grant("--producer --consumer --topic orders --group shop")
	acknowledged := t.Exec(t.line(f.producer))
	// All languages choose the partitions that Java does.
	t.SameLines(t.records("orders", "-f", `%p %o %k %v\n`), "0 0 bob new", "0 1 bob paid", "2 0 carol new")
	t.shown(firstApplication, acknowledged)

	consumer := t.start(f.consumer)
	t.awaitCommits(consumer, "shop", 3)
	t.shown(firstApplication, t.interrupt(consumer, `(bob|carol) .*`))
	admin := kadm.NewClient(t.client())
	defer admin.Close()
	t.Eventually(func() error { // npm may end before its script does
		groups, err := admin.DescribeGroups(t.Ctx, "shop")
		return errors.Join(err, harness.ErrorUnless(groups["shop"].State == "Empty", "the consumer has not left its group"))
	})
}

func (f folder) reportsFailures(t *trial) {
	t.chronik("", "topic", "create", "orders", "-c", "value.schema.validation=id")
	t.grant("--producer --topic orders")
	t.Matches(t.Fails(t.line(f.producer)), `(?i)invalid.?record|failed to validate record|failed the validation`)
	t.Matches(t.Fails(t.line(f.consumer)), `(?i)authoriz`)
}

// reportsRefusedLogin runs the Node producer, whose client hides the cause unless the example prints it.
func (f folder) reportsRefusedLogin(t *trial) {
	t.env = append(t.env, "EXAMPLE_PASSWORD=wrong")
	t.Matches(t.Fails(t.line(f.producer)), `SASL authentication failed`)
}

func (t *trial) usesKcat() {
	t.chronik("", "topic", "create", "orders")
	t.grant("--producer --consumer --topic orders --group shop")
	kcat := []string{t.Tools.Kcat, "-F", filepath.Join(t.userDir(), "librdkafka.properties"), "-t", "orders"}
	t.Exec(command.Line{Args: append(kcat, "-P"), Stdin: "paid\n"})
	t.Equal("records", t.Exec(command.Line{Args: append(kcat, "-C", "-e")}), "paid\n")
}
