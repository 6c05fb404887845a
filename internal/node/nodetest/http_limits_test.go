package nodetest_test

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// leastMemory gives a user 32 MiB, and so 16 requests at a time, of which 8 may wait at the leader.
const leastMemory = "http.max.bytes.per.user=1"

func TestLongPollsKeepNobodyFromReading(t *testing.T) {
	t.Parallel()
	c, _ := startHTTP(t, leastMemory)
	var polls sync.WaitGroup
	for range 40 {
		polls.Go(func() { c.expect(readRoute+"?timeout=60000", "", 200, `[{"offset":0`, `"next_offset":1`) })
		c.expect("GET /topics/t/partitions/1/records?timeout=1", "", 200)
	}
	c.expect(v3, plainRecordJSON, 200)
	polls.Wait()
}

func TestLargeRecordsAreReadInTurnOrRefused(t *testing.T) {
	t.Parallel()
	c, b := startHTTP(t, leastMemory, "message.max.bytes=60000000")
	produce := func(partition int32, codec kgo.CompressionCodec, mib int) {
		producer := b.Client(kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(60<<20), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		value := []byte(strings.Repeat("a", mib<<20))
		producer.Send(&kgo.Record{Topic: "t", Partition: partition, Value: value})
	}
	produce(0, kgo.GzipCompression(), 12)
	produce(1, kgo.GzipCompression(), 49)
	produce(2, kgo.NoCompression(), 49)
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			if text := c.await(readRoute+"?format=binary", "", 200); len(text) < 16<<20 || !strings.HasSuffix(text, `"end_offset":1}`+"\n") {
				t.Errorf("%d bytes", len(text))
			}
		})
	}
	readers.Wait()
	for _, partition := range []int{1, 2} {
		c.expect(fmt.Sprintf("GET /topics/t/partitions/%d/records", partition), "", 413, "needs 50 MiB", "http.max.bytes.per.user")
	}
	c.url = b.ConsoleURL()
	c.with("X-Chronik-Console", "1").expect("GET console/api/records/export?topic=t&places=1-0", "", 400, "needs 50 MiB")
	require.Until(t, "all memory is given back", func() bool {
		return strings.Contains(c.expect("GET metrics", "", 200, "\nchronik_http_memory_refusals_total"), "\nchronik_http_memory_bytes 0\n")
	})
}

func TestSmallTextsThatDecodeToMuchAreRefused(t *testing.T) {
	t.Parallel()
	c, _ := startHTTP(t, leastMemory)
	c.expect("POST /subjects/s/versions", `{"schema":"\"int\"","references":[`+strings.Repeat("{},", 200_000)+`{}]}`, 422, "100000 values")
	headers := `{"partition_id":0,"headers":[` + strings.Repeat("{},", 9999) + "{}]}"
	c.expect(v3, strings.Repeat(headers, 60), 200, `"error_code":200`, `"error_code":413`, "http.max.bytes.per.user")
}

func TestListsAndHeadersHaveLimits(t *testing.T) {
	t.Parallel()
	c, _ := startHTTP(t, leastMemory)
	text := quoted(`{"type":"record","name":"R","fields":[],"doc":"` + strings.Repeat("a", 1_000_000) + `"}`)
	for i := range 9 {
		c.await(fmt.Sprintf("POST /subjects/s%d/versions", i), `{"schema":`+text+"}", 200)
	}
	c.expect("GET /schemas", "", 422, "8 MiB", "offset and limit")
	c.expect("GET /schemas?limit=8", "", 200, `"s7"`)

	for i := range 490 {
		c.header.Set(fmt.Sprint("H", i), "")
	}
	c.expect(subjects, "", 200)
	for i := range 3000 {
		c.header.Set(fmt.Sprint("H", i), "")
	}
	c.expect(subjects, "", 431)

	// The rest of a header with too many lines must not make the node reset the connection, which could lose the response.
	conn, err := net.Dial("tcp", strings.TrimPrefix(c.url, "http://"))
	require.NoError(t, err)
	defer conn.Close()
	_, err = io.WriteString(conn, "GET /subjects HTTP/1.1\r\n"+strings.Repeat("H: v\r\n", 5000))
	require.NoError(t, err)
	if response, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(response), "HTTP/1.1 431") {
		t.Errorf("%q, %v", response, err)
	}
}

func TestFailedLoginsCountForEachClientOfATrustedProxy(t *testing.T) {
	t.Parallel()
	// f returns the statuses of another client's login, and of its read, which an ACL allows for its address.
	f := func(setting string, login, reading int, audited string) {
		t.Helper()
		log := filepath.Join(t.TempDir(), "audit")
		b := brokertest.Start(t, t.TempDir(), securedHTTP(setting, "audit.log.destination=file", "audit.log.file="+log)...)
		c, admin := httpCallerOf(t, b), b.Client(asRoot()).Admin
		_, err := admin.CreateACLs(c.ctx, kadm.NewACLs().Topics("t").ResourcePatternType(kadm.ACLPatternLiteral).
			Allow("User:ann").AllowHosts("192.0.2.2").Operations(kadm.OpRead))
		require.NoError(t, err)
		c.as("root", "secret").await(v3, plainRecordJSON, 200)
		for i, status := 0, 0; status != 429; i++ { // the client writes the first entry, and the proxy the second
			status, _, _ = c.with("X-Forwarded-For", fmt.Sprintf("198.51.100.%d, 192.0.2.1", i)).as("ann", fmt.Sprint(i)).ask(subjects, "")
			if i > 30 {
				t.Fatalf("%s: a forged address escapes the count", setting)
			}
		}
		other := c.with("X-Forwarded-For", "192.0.2.2").as("ann", "secret")
		other.expect(subjects, "", login)
		other.expect(readRoute, "", reading)
		b.Stop()
		if text, _ := os.ReadFile(log); !strings.Contains(string(text), audited) || strings.Contains(string(text), "198.51.100.") {
			t.Errorf("%s: no %s in %s", setting, audited, text)
		}
	}
	f("http.trusted.proxies=127.0.0.0/8", 200, 200, `"192.0.2.1:0"`)
	f("console.trusted.proxies=127.0.0.1", 200, 403, `"127.0.0.1:`)
	f("http.trusted.proxies=203.0.113.1", 429, 429, `"127.0.0.1:`)
}
