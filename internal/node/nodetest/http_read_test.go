package nodetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/require"
)

const readRoute = "GET /topics/t/partitions/0/records"

func TestPages(t *testing.T) {
	t.Parallel()
	c, _ := startHTTP(t)
	c.expect(readRoute+"?timeout=1", "", 200, `{"records":[],"next_offset":0,"start_offset":0,"end_offset":0}`)
	c.expect(v3, plainRecordJSON+plainRecordJSON+`{"partition_id":0,"value":{"type":"BINARY","data":"AAAAAAcB"}}`, 200)
	c.expect(readRoute+"?count=2", "", 200, `"offset":0`, `"offset":1`, `"next_offset":2,"start_offset":0,"end_offset":3`)
	c.expect(readRoute+"?offset=1&max_bytes=1&format=binary", "", 200, `[{"offset":1`, `{"type":"BINARY","data":"eA=="}`, `"next_offset":2`)
	c.expect(readRoute+"?offset=2", "", 200, `{"type":"BINARY","data":"AAAAAAcB","error":"schema 7`)
	c.expect(readRoute+"?offset=latest", "", 200, `[],"next_offset":3`)
	c.expect(readRoute+"?offset=4", "", 416, "offset 3")
	for _, query := range []string{"offset=-1", "count=0", "timeout=60001", "format=xml", "isolation=", "ofset=1", "%zz"} {
		c.expect(readRoute+"?"+query, "", 400)
	}
	c.expect("GET /topics/t/partitions/x/records", "", 404, "40402")
	c.expect("GET /topics/t/partitions/-1/records", "", 404, "40402")
	c.expect("GET /topics/none/partitions/0/records", "", 404, "40401")
}

func TestALongPollEndsWithTheFirstCommittedRecord(t *testing.T) {
	t.Parallel()
	c, b := startHTTP(t, "transaction.state.log.num.partitions=1")
	producer := b.Client(kgo.TransactionalID("x"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	begin := func(value string) {
		require.NoError(t, producer.BeginTransaction())
		producer.Write("t", value)
	}
	begin("aborted")
	c.expect(readRoute, "", 200, `[],"next_offset":0`)
	c.expect(readRoute+"?offset=1", "", 200, `[],"next_offset":1`)
	c.expect(readRoute+"?isolation=read_uncommitted", "", 200, "aborted")
	polled := make(chan struct{})
	go func() {
		defer close(polled)
		c.expect(readRoute+"?timeout=50000", "", 200, `[{"offset":2`, "committed")
	}()
	require.NoError(t, producer.EndTransaction(c.ctx, kgo.TryAbort))
	begin("committed")
	require.NoError(t, producer.EndTransaction(c.ctx, kgo.TryCommit))
	<-polled
}
