package transactions

import (
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
	"github.com/chronik/chronik/test/interop/harness/rawkafka"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// usesTransactionTools runs every subcommand of kafka-transactions.
func (x *exactlyOnce) usesTransactionTools() {
	topic, id := x.Topic("tools"), x.Topic("open")
	var open *clientproc.Process
	x.Check("a transaction is open", func(c *harness.Check) {
		c.NoError(c.Tools.Kafka.MakeArchive(c.Ctx, c.Broker.Addr))
		x.CreateTopics(c, 1, topic)
		var err error
		open, err = clientproc.Start(x.Ctx, "franz-go", transactionalClients(x.Suite)["franz-go"], filepath.Join(x.dir, "open.log"))
		c.NoError(err)
		_, err = open.Ask("open %s 600000", id)
		c.NoError(err)
		c.NoError(beginWrites(open, []workload.Write{{Topic: topic, Partition: 0, First: 1, Last: 3}}))
	})
	if open == nil {
		return
	}
	defer open.Kill()
	x.Check("kafka-transactions: list, with filters", func(c *harness.Check) {
		row := `^` + id + `\s+\d+\s+\d+\s+Ongoing\s*$`
		c.Matches(c.Kafka("transactions", "list"), `^TransactionalId\s+Coordinator\s+ProducerId\s+TransactionState\s*$`, row)
		c.Matches(c.Kafka("transactions", "list", "--transactional-id-pattern", id+".*", "--duration-filter", "0"), row)
		c.Lacks(c.Kafka("transactions", "list", "--transactional-id-pattern", "nobody.*"), id)
		c.Lacks(c.Kafka("transactions", "list", "--duration-filter", "3600000"), id)
	})
	x.Check("kafka-transactions: describe, describe-producers", func(c *harness.Check) {
		c.Matches(c.Kafka("transactions", "describe", "--transactional-id", id),
			`^\d+\s+`+id+`\s+\d+\s+\d+\s+Ongoing\s+600000\s+\d+\s+\d+\s+`+topic+`-0\s*$`)
		c.Matches(c.KafkaFails("transactions", "describe", "--transactional-id", "nobody"), `the ID could not be found`)
		c.Matches(c.Kafka("transactions", "describe-producers", "--topic", topic, "--partition", "0"),
			`^\d+\s+\d+\s+-?\d+\s+2\s+\d+\s+0\s*$`)
	})
	x.Check("kafka-transactions: forceTerminateTransaction", func(c *harness.Check) {
		c.Kafka("transactions", "forceTerminateTransaction", "--transactionalId", id)
		c.Matches(c.Kafka("transactions", "describe", "--transactional-id", id), `^\d+\s+`+id+`\s+\d+\s+\d+\s+(CompleteAbort|Empty)\s`)
		if _, err := open.Ask("commit"); err == nil {
			c.Failf("a transaction is committed that was ended by force")
		}
	})
	x.Check("kafka-transactions: find-hanging, abort", func(c *harness.Check) { x.abortsHanging(c, topic) })
}

// abortsHanging finds and aborts a transaction that no coordinator knows. Leaders accept one only with verification
// disabled.
func (x *exactlyOnce) abortsHanging(c *harness.Check, topic string) {
	defaults := []string{"--entity-type", "brokers", "--entity-default", "--alter"}
	c.Kafka("configs", append(defaults, "--add-config", "transaction.partition.verification.enable=false")...)
	of, err := x.View.Topic(c.Ctx, x.Nodes[0].ID, topic)
	c.NoError(err)
	conn, err := net.Dial("tcp", x.Node(of[0].Leader).Addr)
	c.NoError(err)
	defer conn.Close()
	var offset int64
	c.Eventually(func() error { // the setting reaches the leader a moment later
		offset, err = produceHanging(conn, topic)
		return err
	})
	c.Kafka("configs", append(defaults, "--delete-config", "transaction.partition.verification.enable")...)

	row := fmt.Sprintf(`^%s\s+0\s+\d+\s+0\s+-?\d+\s+%d\s+\d+\s+\d+\s*$`, topic, offset)
	c.Matches(c.Kafka("transactions", "find-hanging", "--topic", topic), row)
	c.Lacks(c.Kafka("transactions", "find-hanging", "--topic", topic, "--max-transaction-timeout", "600"), row)
	c.Kafka("transactions", "abort", "--topic", topic, "--partition", "0", "--start-offset", fmt.Sprint(offset))
	c.Lacks(c.Kafka("transactions", "find-hanging", "--topic", topic), row)
	c.Equal("records that are committed", c.ReadCommitted(topic, "%s"), "")
}

// produceHanging writes a transactional batch, dated an hour ago, for a producer that has begun no transaction.
func produceHanging(conn net.Conn, topic string) (offset int64, err error) {
	const transactional, hour = 1 << 4, int64(time.Hour / time.Millisecond)
	b, then := rawkafka.EmptyBatch(), time.Now().UnixMilli()-hour
	b.FirstTimestamp, b.MaxTimestamp, b.NumRecords, b.Attributes = then, then, 1, transactional
	b.ProducerID, b.ProducerEpoch, b.FirstSequence = 1<<40, 0, 0
	request := kmsg.ProduceRequest{TransactionID: new("nobody's"), TimeoutMillis: 5000}
	written, err := rawkafka.ProduceBatch(conn, request, topic, rawkafka.EncodeBatch(b, []byte("hangs")))
	if err != nil {
		return 0, err
	}
	if written.ErrorCode != 0 {
		return 0, fmt.Errorf("the batch of a hanging transaction: %s", rawkafka.ErrorName(written.ErrorCode))
	}
	return written.BaseOffset, nil
}

// dumpsState decodes a node's records of the transactional id that usesTransactionTools has used. It stops the node
// first, because a running node's segment may end with preallocated space.
func (x *exactlyOnce) dumpsState() {
	x.Check("dump-log --transaction-log-decoder", func(c *harness.Check) {
		node, id := x.Nodes[0], x.Topic("open")
		c.StopNodes(node)
		files, err := filepath.Glob(filepath.Join(node.DataDir, "__transaction_state-*", "*.log"))
		c.NoError(err)
		files = slices.DeleteFunc(files, func(file string) bool { return !strings.Contains(c.ReadFile(file), id) })
		c.Equal("segments with "+id, len(files), 1)
		out := c.DumpLog("--transaction-log-decoder", "--files", files[0])
		c.Lacks(out, `isvalid: false`)
		for _, state := range []string{"Empty", "Ongoing", "PrepareAbort"} {
			c.Matches(out, `"transactionalId":"`+id+`"\}\} payload: .*"transactionStatus":"`+state+`"`)
		}
	})
}

// runsCopier has Kafka's own copier copy a partition, with aborts at random.
func (x *exactlyOnce) runsCopier() {
	x.Check("Kafka's TransactionalMessageCopier, with random aborts", func(c *harness.Check) {
		from, to, count := c.Topic("copier-from"), c.Topic("copier-to"), 500
		if x.Options.Long {
			count = 50_000
		}
		x.CreateTopics(c, 1, from, to)
		c.KcatProduce(from, checks.Text(checks.Numbers(1, count)))
		copier := append(x.Tools.Kafka.Java("128m"), "org.apache.kafka.tools.TransactionalMessageCopier",
			"--broker-list", x.Broker.Addr, "--input-topic", from, "--input-partition", "0", "--output-topic", to,
			"--transactional-id", to, "--consumer-group", to, "--transaction-size", "25", "--enable-random-aborts", "--use-group-metadata")
		c.Matches(c.Exec(command.Line{Name: "copier", Args: copier, Limit: 5 * time.Minute}),
			fmt.Sprintf(`"stage":"ShutdownComplete".*"totalProcessed":%d\b`, count))
		c.NoError(diffLines(c.ReadCommitted(to, "%s"), checks.Text(checks.Numbers(1, count))))
	})
}
