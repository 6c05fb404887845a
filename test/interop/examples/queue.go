package examples

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/test/interop/harness"
)

const worker = "java -cp target/orders.jar Worker"

// worksOnQueue gives the worker a job that succeeds, one that is no number, and one whose file cannot be written.
func (t *trial) worksOnQueue() {
	written, blocked := filepath.Join(t.dir, "invoice-1.txt"), filepath.Join(t.dir, "invoice-3.txt")
	t.NoError(os.RemoveAll(written))
	t.NoError(os.MkdirAll(blocked, 0o700))
	t.chronik("", "topic", "create", "jobs")
	t.chronik("", "topic", "create", "dlq.jobs", "-c", "errors.deadletterqueue.group.enable=true")
	t.chronik("", "group", "config", "set", "workers", "share.auto.offset.reset=earliest", "share.delivery.count.limit=2",
		"errors.deadletterqueue.topic.name=dlq.jobs", "errors.deadletterqueue.copy.record.enable=true")
	t.grant("--consumer --topic jobs --group workers")
	t.chronik("1\ntwo\n3\n", "topic", "produce", "jobs")

	running := t.start(worker)
	var dead string
	t.await(running, func() error {
		dead = t.records("dlq.jobs", "-f", `%v\n`)
		return harness.ErrorUnless(strings.Count(dead, "\n") >= 2, "the dead letters are %q", dead)
	})
	t.SameLines(dead, "two", "3")
	t.SameLines(t.interrupt(running, "job .*"), "job 1: accept", "job two: reject", "job 3: release", "job 3: release")
	t.Equal("the invoice", t.ReadFile(written), "Invoice 1\n")
}
