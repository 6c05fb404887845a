package interop

import "strings"

func (t *team) usesShareConsole() {
	const console = "console-share-consumer --group @ --topic @ --timeout-ms 30000 --max-messages 1 " +
		"--formatter-property print.offset=true --formatter-property print.delivery=true "
	t.prepares(1, fromEarliest)
	t.queues("first")
	t.prints(console+"--release", `^Offset:0 Delivery:1 first$`)
	t.prints(console+"--reject", `^Offset:0 Delivery:[23] first$`) // The one before may have fetched it again as it closed.
	t.drains(1)
	t.queues("second")
	t.prints(console, `^Offset:1 Delivery:\d second$`)
	t.drains(1)
}

func (t *team) usesShareTools() {
	t.prepares(2, fromEarliest)
	t.fills(t.id, 2)
	t.shares(javaClient, "share.acknowledgement.mode=implicit")
	t.drains(2)
	t.describesShares()
	t.isRefused("java-consumer", `not a consumer group`, "topics="+t.id)
	for _, change := range []string{"--delete", "--delete-offsets --topic @", "--reset-offsets --topic @ --to-earliest --execute"} {
		t.c.Matches(t.tool("share-groups --group @ "+change).All(), `(?i)not.?empty|has members`)
	}
	t.empties()

	t.resetsOffsets("share-groups", `^@ @ %d %d %d$`)
	t.rereads("java-reset", 6)
	t.prints("share-groups --delete-offsets --group @ --topic @", `^@ Successful$`)
	t.c.Lacks(t.prints("share-groups --describe --group @"), t.id+` +[01] `)
	t.rereads("librdkafka-cleared", 20)
	t.prints("share-groups --delete --group @", `was successful`)
	t.c.Lacks(t.prints("groups --list"), "^"+t.id+" ")
	t.rereads("java-deleted", 20)
	t.fills(t.id, 1)
	t.prints("share-groups --describe --group @", `^@ @ 0 \d+ 10$`, `^@ @ 1 \d+ 0$`)
}

func (t *team) describesShares() {
	t.prints("share-groups --list", `^@$`)
	t.prints("share-groups --list --state Stable", `^@ Stable$`)
	for _, filter := range []string{"", "--share", "--group-type share", "--protocol share"} {
		t.prints("groups --list "+filter, `^@ Share share$`)
	}
	for _, other := range []string{"share-groups --list --state Empty", "consumer-groups --list", "groups --list --consumer"} {
		t.c.Lacks(t.prints(other), "^"+t.id+`\s`)
	}
	const describe = "share-groups --describe --group @ "
	t.prints(describe+"--offsets", `^@ @ 0 \d+ 0$`, `^@ @ 1 \d+ 0$`)
	t.prints(describe+"--offsets --verbose", `^@ @ 0 \d+ \d+ 0$`)
	t.prints(describe+"--members", `^@ \S+ /\S+ java 2 @:0,1$`)
	t.prints(describe+"--members --verbose", `^@ \S+ /\S+ java 2 \d+ @:0,1$`)
	t.prints(describe+"--state --verbose", `^@ localhost:\d+ \(\d\) Stable \d+ \d+ 1$`)
	t.prints("share-groups --describe --all-groups --state", `^@ localhost:\d+ \(\d\) Stable 1$`)
}

// empties has all members of a share group leave, and waits until the coordinator knows.
func (t *team) empties() {
	t.leaves(t.names()...)
	t.awaits(func() error {
		out := t.prints("share-groups --describe --group @ --state")
		return demand(strings.Contains(out, "Empty"), "%s", out)
	})
}

// rereads demands that a new member gets so many of the twenty records, each as if for the first time.
func (t *team) rereads(name string, count int) {
	t.shares(name, "share.acknowledgement.mode=implicit")
	t.drains(2)
	t.empties()
	t.noted(count, name+` delivered \S+ \d 1$`)
}

func (r *groupRig) dumpsShareGroups(c *check) {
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
