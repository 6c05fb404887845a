package console_test

import (
	"net/http"
	"testing"

	"github.com/chronik/chronik/internal/gateway/console/consoleconfig"
	"github.com/chronik/chronik/internal/testkit/brokertest"
)

func TestThePreviewOfADeadLetterTopicRefusesOrWarns(t *testing.T) {
	node := brokertest.Start(t, t.TempDir())
	b := open(t, anonymous(consoleconfig.Anonymous{Changes: true}), node.Addr)
	const preview = "GET settings/preview?kind=group&name=g&setting=errors.deadletterqueue.topic.name&value="
	b.expect(b.ask(preview+"team.typo", ""), http.StatusBadRequest, "there is no topic team.typo")
	b.has(preview+"dlq.later", "", "not written, because there is no topic dlq.later")
}
