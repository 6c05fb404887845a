package groups

import (
	"fmt"
	"path/filepath"

	"github.com/chronik/chronik/test/interop/harness"
)

func (t *Group) usesConsumerTools() {
	t.CreateTopics(t.Current, 2, t.id)
	t.fill(t.id, 2)
	t.Join(JavaClient, "topics="+t.id)
	t.awaitStable(ConsumerUniform, 2)
	t.JoinClassic(RdkafkaClient, "range", "topics="+t.id)
	t.awaitStable(ConsumerUniform, 2)
	t.awaitCommitted(t.id)
	t.listsConsumers()
	t.describesConsumers()
	t.Current.Matches(t.Tool("consumer-groups --delete --group @").All(), `GroupNotEmptyException`)
	t.Current.Matches(t.Tool("consumer-groups --delete-offsets --group @ --topic @").All(), `actively subscribed`)
	t.Current.Matches(t.Tool("consumer-groups --reset-offsets --group @ --topic @ --to-earliest --execute").All(), `current state is Stable`)
	t.Leave(RdkafkaClient)
	t.awaitStable(ConsumerUniform, 2)
	t.Leave(JavaClient)
	t.ExpectOutput("consumer-groups --list --state Empty --type consumer", `^@ Consumer Empty$`)

	t.resetsOffsets("consumer-groups", `^@ @ %d %d 10 %d `, offsetReset{"--shift-by -3", 4}, offsetReset{"--by-duration PT24H", 0})
	t.ExpectOutput("consumer-groups --delete-offsets --group @ --topic @:1", `^@ 1 Successful$`)
	t.Current.Lacks(t.ExpectOutput("consumer-groups --describe --group @", `^@ @ 0 `), t.id+` +1 `)
	t.ExpectOutput("consumer-groups --delete --group @", `was successful`)
	t.Current.Lacks(t.ExpectOutput("groups --list"), "^"+t.id+" ")
	t.Current.Matches(t.Tool("consumer-groups --delete --group @").All(), `GroupIdNotFoundException`)
}

func (t *Group) listsConsumers() {
	t.ExpectOutput("consumer-groups --list", `^@$`)
	t.ExpectOutput("consumer-groups --list --state Stable", `^@ Stable$`)
	t.ExpectOutput("consumer-groups --list --type", `^@ Consumer$`)
	for _, filter := range []string{"", "--consumer", "--group-type consumer", "--protocol consumer"} {
		t.ExpectOutput("groups --list "+filter, `^@ Consumer consumer$`)
	}
	for _, other := range []string{
		"consumer-groups --list --type classic", "consumer-groups --list --state Empty", "groups --list --share",
		"groups --list --streams", "share-groups --list",
	} {
		t.Current.Lacks(t.ExpectOutput(other), "^"+t.id+`\s`)
	}
}

func (t *Group) describesConsumers() {
	const describe, host = "consumer-groups --describe --group @ ", ` \S+ /\S+ `
	t.ExpectOutput(describe+"--offsets", `^@ @ [01] 10 10 0`+host+`java$`, `^@ @ [01] 10 10 0`+host+`librdkafka$`)
	t.ExpectOutput(describe+"--offsets --verbose", `^@ @ [01] \d+ 10 10 0`+host+`java$`)
	t.ExpectOutput(describe+"--members", `^@`+host+`java 1$`)
	t.ExpectOutput(describe+"--members --verbose", `^@`+host+`java 1 \d @:[01] \d @:[01] true$`,
		`^@`+host+`librdkafka 1 \d @:[01] \d @:[01] false$`)
	t.ExpectOutput(describe+"--state --verbose", `^@ localhost:\d+ \(\d\) uniform Stable \d \d 2$`)
	t.ExpectOutput("consumer-groups --describe --all-groups --state", `^@ localhost:\d+ \(\d\) uniform Stable 2$`)
}

// offsetReset is an option of --reset-offsets, and the offset that results.
type offsetReset struct {
	option string
	to     int
}

// resetsOffsets resets the offsets of an empty group in two partitions of ten records, and leaves them at 7. row is
// the format of a line of --describe, with the partition, offset and lag. The tool-specific resets in own start at 7.
func (t *Group) resetsOffsets(tool, row string, own ...offsetReset) {
	reset := tool + " --reset-offsets --group @ "
	isAt := func(offset int) {
		t.ExpectOutput(tool+" --describe --group @", fmt.Sprintf(row, 0, offset, 10-offset), fmt.Sprintf(row, 1, offset, 10-offset))
	}
	t.ExpectOutput(reset + "--all-topics --to-latest --execute")
	plan := filepath.Join(t.Dir, t.id+".csv")
	t.Current.WriteFile(plan, t.ExpectOutput(reset+"--all-topics --to-offset 7 --dry-run --export", `^@,0,7$`, `^@,1,7$`))
	isAt(10)
	common := []offsetReset{{"--to-earliest", 0}, {"--to-latest", 10}, {"--to-datetime 2020-01-01T00:00:00.000", 0}, {"--to-offset 7", 7},
		{"--to-current", 7}}
	for _, r := range append(append(common, own...), offsetReset{"--to-offset 99", 10}) {
		t.ExpectOutput(reset+"--topic @ --execute "+r.option, fmt.Sprintf(`^@ @ 1 %d$`, r.to))
		isAt(r.to)
	}
	t.Tool(reset+"--execute --from-file", plan).Succeeds()
	isAt(7)
}

func (t *Group) usesConfigsTool() {
	t.configure(1, "consumer.session.timeout.ms=50000", "share.isolation.level=read_committed", "streams.num.standby.replicas=1")
	t.ExpectOutput("configs --describe --group @", `^ consumer\.session\.timeout\.ms=50000 .*DYNAMIC_GROUP_CONFIG`,
		`^ share\.isolation\.level=read_committed `, `^ streams\.num\.standby\.replicas=1 `)
	t.ExpectOutput("configs --describe --entity-type groups", `^Dynamic configs for group @ are:$`)
	t.ExpectOutput("configs --describe --group @ --all", `^ consumer\.heartbeat\.interval\.ms=300 `, `^ share\.auto\.offset\.reset=latest `)
	t.Tool("configs --alter --group @ --add-config consumer.session.timeout.ms=1000").Fails(`InvalidConfigurationException: ` +
		`.*consumer\.session\.timeout\.ms`)
	t.Tool("configs --alter --group @ --add-config share.isolation.level=none").Fails(`Exception: .*share\.isolation\.level`)
	t.ExpectOutput("configs --alter --group @ --delete-config consumer.session.timeout.ms")
	t.CreateTopics(t.Current, 1, t.id+"-later") // A node that knows it knows the change before it.
	t.ExpectOutput("configs --describe --group @ --all", `^ consumer\.session\.timeout\.ms=45000 `,
		`^ share\.isolation\.level=read_committed `)
}

func (r *Fixture) dumpsConsumerGroups(c *harness.Check) {
	c.Matches(r.decoded(c, "__consumer_offsets", "--offsets-decoder"),
		decodedRecord(3, "uniform", `"epoch":4`),
		decodedRecord(5, "range", `"clientId":"java".*"subscribedTopicNames":\["fed"\].*"serverAssignor":"range"`),
		decodedRecord(5, "static", `"instanceId":"java"`),
		decodedRecord(5, "eager", `"classicMemberMetadata":.*"name":"range"`),
		decodedRecord(6, "uniform", `"assignmentEpoch":4`),
		decodedRecord(7, "uniform", `"partitions":\[\d,\d\]`),
		decodedRecord(8, "uniform", `"partitionsPendingRevocation":\[\{"topicId":"\S{22}","partitions":\[\d,\d,\d\]`),
		decodedRecord(16, "regex", `"topics":\["regex-2"\]`),
		decodedRecord(3, "tools", `<DELETE>`))
}
