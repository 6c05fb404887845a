package doctor

import (
	"fmt"

	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/printable"
)

// checkProducerMemory warns when the node is about to refuse new producers, or does.
func checkProducerMemory(m host.Memory, out *findings) {
	if pressure(m.ProducerBytes, m.ProducerUserLimitBytes) == OK {
		return
	}
	out.add(Finding{
		Status: Warning,
		What: fmt.Sprintf("the state of producers takes %s, and one user may hold %s",
			printable.Bytes(m.ProducerBytes), printable.Bytes(m.ProducerUserLimitBytes)),
		Meaning: "At the limit a user's new producers get POLICY_VIOLATION, and the node's log names the user.",
		Remedy: "Have applications reuse their producers, or raise producer.state.max.bytes.per.user. " +
			"Or forget idle producers sooner, but not within their delivery.timeout.ms:",
		Commands: run("chronik cluster config set producer.id.expiration.ms=360000"),
	})
}
