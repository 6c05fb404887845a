package groups

import (
	"strings"

	"github.com/chronik/chronik/test/interop/harness"
)

func (t *Group) usesShareConsole() {
	const console = "console-share-consumer --group @ --topic @ --timeout-ms 30000 --max-messages 1 " +
		"--formatter-property print.offset=true --formatter-property print.delivery=true "
	t.configure(1, FromEarliest)
	t.enqueue("first")
	t.ExpectOutput(console+"--release", `^Offset:0 Delivery:1 first$`)
	t.ExpectOutput(console+"--reject", `^Offset:0 Delivery:[23] first$`) // The one before may have fetched it again as it closed.
	t.awaitNoLag(1)
	t.enqueue("second")
	t.ExpectOutput(console, `^Offset:1 Delivery:\d second$`)
	t.awaitNoLag(1)
}

func (t *Group) usesShareTools() {
	t.configure(2, FromEarliest)
	t.fill(t.id, 2)
	t.JoinShare(JavaClient, "share.acknowledgement.mode=implicit")
	t.awaitNoLag(2)
	t.describesShares()
	t.ExpectRefused("java-consumer", `not a consumer group`, "topics="+t.id)
	for _, change := range []string{"--delete", "--delete-offsets --topic @", "--reset-offsets --topic @ --to-earliest --execute"} {
		t.Current.Matches(t.Tool("share-groups --group @ "+change).All(), `(?i)not.?empty|has members`)
	}
	t.leaveAll()

	t.resetsOffsets("share-groups", `^@ @ %d %d %d$`)
	t.rereads("java-reset", 6)
	t.ExpectOutput("share-groups --delete-offsets --group @ --topic @", `^@ Successful$`)
	t.Current.Lacks(t.ExpectOutput("share-groups --describe --group @"), t.id+` +[01] `)
	t.rereads("librdkafka-cleared", 20)
	t.ExpectOutput("share-groups --delete --group @", `was successful`)
	t.Current.Lacks(t.ExpectOutput("groups --list"), "^"+t.id+" ")
	t.rereads("java-deleted", 20)
	t.fill(t.id, 1)
	t.ExpectOutput("share-groups --describe --group @", `^@ @ 0 \d+ 10$`, `^@ @ 1 \d+ 0$`)
}

func (t *Group) describesShares() {
	t.ExpectOutput("share-groups --list", `^@$`)
	t.ExpectOutput("share-groups --list --state Stable", `^@ Stable$`)
	for _, filter := range []string{"", "--share", "--group-type share", "--protocol share"} {
		t.ExpectOutput("groups --list "+filter, `^@ Share share$`)
	}
	for _, other := range []string{"share-groups --list --state Empty", "consumer-groups --list", "groups --list --consumer"} {
		t.Current.Lacks(t.ExpectOutput(other), "^"+t.id+`\s`)
	}
	const describe = "share-groups --describe --group @ "
	t.ExpectOutput(describe+"--offsets", `^@ @ 0 \d+ 0$`, `^@ @ 1 \d+ 0$`)
	t.ExpectOutput(describe+"--offsets --verbose", `^@ @ 0 \d+ \d+ 0$`)
	t.ExpectOutput(describe+"--members", `^@ \S+ /\S+ java 2 @:0,1$`)
	t.ExpectOutput(describe+"--members --verbose", `^@ \S+ /\S+ java 2 \d+ @:0,1$`)
	t.ExpectOutput(describe+"--state --verbose", `^@ localhost:\d+ \(\d\) Stable \d+ \d+ 1$`)
	t.ExpectOutput("share-groups --describe --all-groups --state", `^@ localhost:\d+ \(\d\) Stable 1$`)
}

// leaveAll has all members of a share group leave, and waits until the coordinator knows.
func (t *Group) leaveAll() {
	t.Leave(t.names()...)
	t.await(func() error {
		out := t.ExpectOutput("share-groups --describe --group @ --state")
		return harness.ErrorUnless(strings.Contains(out, "Empty"), "%s", out)
	})
}

// rereads checks that a new member gets count of the twenty records, each with delivery count 1.
func (t *Group) rereads(name string, count int) {
	t.JoinShare(name, "share.acknowledgement.mode=implicit")
	t.awaitNoLag(2)
	t.leaveAll()
	t.expectJournal(count, name+` delivered \S+ \d 1$`)
}

func (r *Fixture) dumpsShareGroups(c *harness.Check) {
	c.Matches(r.decoded(c, "__consumer_offsets", "--offsets-decoder"),
		decodedRecord(10, "tools", `"clientId":"java".*"subscribedTopicNames":\["tools"\]`),
		decodedRecord(11, "tools", `"epoch":2`),
		decodedRecord(12, "tools", `"assignmentEpoch":2`),
		decodedRecord(13, "tools", `"partitions":\[[01],[01]\]`),
		decodedRecord(14, "tools", `"assignedPartitions":\[\{"topicId":"\S{22}","partitions":\[[01],[01]\]`),
		decodedRecord(11, "tools", `<DELETE>`))
	c.Matches(r.decoded(c, "__share_group_state", "--share-group-state-decoder"),
		decodedRecord(0, "tools", `"startOffset":7,`),
		decodedRecord(0, "tools", `<DELETE>`),
		`"groupId":"verdicts-java".*"firstOffset":2,"lastOffset":2,"deliveryState":4,"deliveryCount":1`)
}
