package nodetest_test

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

const (
	v3              = "POST /v3/clusters/x/topics/t/records"
	plainRecordJSON = `{"partition_id":0,"value":{"type":"STRING","data":"x"}}`
	httpUser        = `{"type":"record","name":"User","namespace":"a","fields":[{"name":"name","type":"string"}]}`
)

func TestV2(t *testing.T) {
	t.Parallel()
	c, _ := startHTTP(t)
	c.v2("json").expect("POST /topics/t", `{"records":[{"value":{"a": 1},"partition":2},{"key":"k","value":null,"partition":2}]}`, 200,
		`{"key_schema_id":null,"value_schema_id":null,"offsets":[{"partition":2,"offset":0,"error_code":null,"error":null},`, `"offset":1`)
	c.v2("binary").expect("POST /topics/t/partitions/2", `{"records":[{"key":"","value":"/wA=","partition":1}]}`, 200, `"partition":2,"offset":2`)
	c.expect("GET /topics/t/partitions/2/records", "", 200, `"key":null,"value":{"type":"JSON","data":{"a":1}}`,
		`"key":{"type":"JSON","data":"k"},"value":null`, `"key":{"type":"STRING","data":""},"value":{"type":"BINARY","data":"/wA="}`)

	for i, f := range []struct{ embedded, schema string }{
		{"avro", httpUser}, {"protobuf", `syntax = "proto3"; message User { string name = 1; }`},
		{"jsonschema", `{"type":"object","properties":{"name":{"type":"string"}}}`},
	} {
		c, topic, id := c.v2(f.embedded), "/topics/"+f.embedded, fmt.Sprintf(`"value_schema_id":%d`, i+1)
		c.expect("POST "+topic, `{"value_schema":`+quoted(f.schema)+`,"records":[{"value":{"name":"Zoë"}}]}`, 200, id)
		c.expect("POST "+topic, `{`+id+`,"records":[{"value":{"name":"Al"}}]}`, 200, id, `"offset":1`)
		c.expect("POST "+topic, `{`+id+`,"records":[{"value":{"name":"Bo"}},{"value":{"name":[]}}]}`, 422, "42203", "records[1]", "name")
		c.expect("GET "+topic+"/partitions/0/records", "", 200,
			fmt.Sprintf(`{"type":"%s","schema_id":%d,"data":{"name":"Zoë"}}`, strings.ToUpper(f.embedded), i+1), "Al", `"next_offset":2`)
		c.expect("GET /subjects/"+f.embedded+"-value/versions", "", 200, "[1]")
	}

	one := `{"records":[{"value":1}]}`
	c.v2("avro").expect("POST /topics/t", one, 422, "42202")
	c.v2("avro").expect("POST /topics/t", `{"records":[{"key":1}]}`, 422, "42201")
	c.v2("avro").expect("POST /topics/t", `{"value_schema":"{","records":[{"value":1}]}`, 422, "42205")
	c.v2("avro").expect("POST /topics/t", `{"value_schema_id":2,"records":[{"value":1}]}`, 422, "is PROTOBUF")
	c.v2("avro").expect("POST /topics/avro", `{"value_schema":"\"int\"","records":[{"value":1}]}`, 409)
	c.v2("binary").expect("POST /topics/t", one, 400, "base64")
	c.v2("xml").expect("POST /topics/t", one, 415)
	c = c.v2("json")
	c.expect("POST /topics/t", `{"records":[]}`, 422)
	c.expect("POST /topics/t", `{"records":[{"valeu":1}]}`, 400, "valeu")
	c.expect("POST /topics/t", one+one, 400)
	c.expect("POST /topics/t", `{"records":[{}`+strings.Repeat(",{}", 10_000)+`]}`, 400, "10000")
	c.expect("POST /topics/t/partitions/3", one, 404, "40402")
	c.expect("POST /topics/__consumer_offsets", one, 400, "internal")
	c.expect("POST /topics/a%20b", one, 400)
}

// The hashes are those of Kafka's UtilsTest.testMurmur2.
func TestKeysArePartitionedAsInJava(t *testing.T) {
	t.Parallel()
	c, b := startHTTP(t)
	b.Client().CreateTopic("seven", 7, 1)
	for key, hash := range map[string]int32{"21": -973932308, "foobar": -790332482, "abc": 479470107} {
		c.expect("POST /v3/clusters/x/topics/seven/records", `{"key":{"type":"STRING","data":"`+key+`"}}`, 200,
			fmt.Sprintf(`"partition_id":%d`, hash&0x7fffffff%7))
	}
}

func TestV3(t *testing.T) {
	t.Parallel()
	c, b := startHTTP(t, "auto.create.topics.enable=false")
	id := `"cluster_id":"` + b.Image().ClusterID
	c.expect("GET /v3/clusters", "", 200, id)
	c.expect(v3, `{"partition_id":1,"headers":[{"name":"h","value":"aGk="},{"name":"h"}],"key":{"type":"BINARY","data":"AQ=="},
		"value":{"type":"JSON","data":[1]},"timestamp":"2021-02-05T20:14:42+01:00"}`, 200, `{"error_code":200,`+id, `"topic_name":"t",`+
		`"partition_id":1,"offset":0,"timestamp":"2021-02-05T19:14:42.000Z","key":{"type":"BINARY","size":1},"value":{"type":"JSON","size":3}}`)
	c.expect("GET /topics/t/partitions/1/records", "", 200, "2021-02-05T19:14:42", `[{"name":"h","value":"aGk="},{"name":"h","value":null}]`)

	f := func(how string, status int, parts ...string) {
		t.Helper()
		c.expect(v3, `{"value":{`+how+`"data":{"name":"x"}}}`, status, parts...)
	}
	text := `"type":"AVRO","schema":` + quoted(httpUser) + ","
	f("", 422, "t-value")
	f(text, 200, `{"type":"AVRO","size":7,"subject":"t-value","schema_id":1`)
	f("", 200, `"schema_id":1,"schema_version":1`)
	f(`"schema_id":1,`, 200)
	f(text+`"subject_name_strategy":"RECORD_NAME",`, 200, `"subject":"a.User"`)
	f(`"schema_id":1,"subject_name_strategy":"TOPIC_RECORD_NAME",`, 200, `"subject":"t-a.User"`)
	f(`"subject":"a.User","schema_version":1,`, 200)
	f(`"subject":"a.User","schema_version":2,`, 422)
	f(`"subject_name_strategy":"RECORD_NAME",`, 400)
	f(`"schema":"x",`, 400, "no type")
	f(`"type":"JSON","schema_id":1,`, 400)
	f(`"type":"STRING",`, 400)
	f(`"type":"XML",`, 400)
	for _, body := range []string{"", "{", "{}", "[]", `{"event":"push"}`, `{"headers":{}}`, `{"value":{},"timestamp":"1900-01-01T00:00:00Z"}`} {
		c.expect(v3, body, 400)
	}
	c.expect("POST /v3/clusters/x/topics/none/records", plainRecordJSON, 404, "40401")
	c.expect(v3, `{"value":{"type":"STRING","data":"`+strings.Repeat("x", 2<<20)+`"}}`, 413, "max.message.bytes")
	c.expect("POST /consumers/g", "", 501, "left out", "records?offset")
	c.expect("DELETE /topics/t", "", 404, "openapi.json")
	c.expect("GET /topics", "", 200, `["t"]`)
	c.expect("GET /topics/t/partitions", "", 200, `{"partition":2,"leader":1,"replicas":[{"broker":1,"leader":true,"in_sync":true}]}`)
}

func TestTextIsStoredAsItWasMeantOrRefused(t *testing.T) {
	t.Parallel()
	c, _ := startHTTP(t)
	const record = `{"partition_id":0,"value":{"type":"STRING","data":"Zoë €"}}` + "\r\n"
	windows, wide := strings.NewReplacer("ë", "\xeb", "€", "\x80").Replace, []byte{}
	for _, unit := range utf16.Encode([]rune("\ufeff" + record)) {
		wide = binary.LittleEndian.AppendUint16(wide, unit)
	}
	in := func(charset string) httpCaller {
		return c.with("Content-Type", "application/vnd.kafka.json.v2+json; charset="+charset)
	}
	c.expect(v3, "\ufeff"+record, 200)
	c.expect(v3, string(wide), 200)
	in("ISO-8859-1").expect(v3, windows(record), 200)
	in("utf-16").openStream("t", string(wide)).expect(`"offset":3`)
	in("windows-1252").expect("POST /topics/t/partitions/0", windows(`{"records":[{"value":"Zoë €"}]}`), 200)

	c.expect(v3, windows(record), 400, "value.data", "not UTF-8")
	in("utf-8").expect("POST /topics/t", windows(`{"records":[{"value":{"name":"Zoë"}}]}`), 400, "records[0].value.name")
	in("latin1").expect(v3, record, 400, "seems to be UTF-8")
	in("koi8-r").expect(v3, windows(record), 415, "koi8-r")
	c.expect(v3, `{"value":{"type":"STRING","data":"\ud83d"}}`, 400, "value.data", "half")
	c.expect(v3, `{"value":{"type":"JSON","data":1},"Value":null}`, 400, "twice")
	c.expect(v3, `{"headers":[{"name":"h","value":"web shop"}]}`, 400, "header", "base64")
	c.expect(v3, `{"value":{"type":"JSON","data":1},"timestamp":1797584400}`, 400, "timestamp is 1797584400")
	c.expect(readRoute+"?offset=1&offset=2", "", 400, "several values")
	if page := c.expect(readRoute, "", 200, `"next_offset":5`); strings.Count(page, `"data":"Zoë €"`) != 5 {
		t.Error(page)
	}
}

func TestARecordThatWasReadIsProducedAsItWas(t *testing.T) {
	t.Parallel()
	c, _ := startHTTP(t)
	const events = `syntax = "proto3"; message Paid { int64 order = 1; } message Refunded { int64 sum = 1; }`
	values := []string{
		`{"type":"AVRO","schema":"[\"null\",\"string\"]","data":null,"encode_null":true}`,
		`{"data":null}`, `{"data":"null"}`, `{"type":"JSON","data":null,"encode_null":true}`, `{"type":"STRING","data":""}`,
		`{"type":"JSON","data":[12345678901234567890.10,"\ud83d"]}`, `{"type":"BINARY","data":"AAAAAGMC"}`,
		`{"type":"PROTOBUF","subject":"events","schema":` + quoted(events) + `,"message":"Refunded","data":{"sum":9007199254740993}}`,
	}
	for _, value := range values {
		c.expect(v3, `{"partition_id":0,"value":`+value+`}`, 200)
	}
	var page struct{ Records []json.RawMessage }
	require.NoError(t, json.Unmarshal([]byte(c.expect(readRoute, "", 200)), &page))
	for _, r := range page.Records {
		c.expect(v3, `{"partition_id":1,`+string(r[1:]), 200)
	}
	original := c.expect(readRoute+"?format=binary", "", 200, `"AAAAAAEA"`, `"value":null`, `"AAAAAAECCG51bGw="`, `"bnVsbA=="`)
	c.expect("GET /topics/t/partitions/1/records?format=binary", "", 200, original)

	// The header that has named the schema would overrule the id in the payload.
	var version struct{ GUID string }
	require.NoError(t, json.Unmarshal([]byte(c.with("Confluent-Accept-Unknown-Properties", "true").
		expect("GET /subjects/t-value/versions/1", "", 200)), &version))
	c.expect(v3, `{"partition_id":2,"headers":[{"name":"__value_schema_id","value":"AAAAAAI="}],"value":{"schema_guid":"`+version.GUID+
		`","data":"x"}}`, 200)
	c.expect("GET /topics/t/partitions/2/records", "", 200, `"schema_id":1,"data":"x"},"headers":[]`)
}

func TestARefusedRecordFailsAlone(t *testing.T) {
	t.Parallel()
	c, b := startHTTP(t)
	b.Client().CreateTopic("keyed", 1, 1, "cleanup.policy=compact", "max.message.bytes=500")
	large := `{"key":1,"value":"` + strings.Repeat("x", 300) + `"}`
	c.v2("json").expect("POST /topics/keyed", `{"records":[`+large+`,{"value":1},`+large+`,`+large+`]}`, 422, "records[1]", "key",
		`"offset":0`, `"offset":null,"error_code":1`, `"offset":1`, `"offset":2`)
	c.expect("POST /v3/clusters/x/topics/keyed/records", plainRecordJSON+`{"key":{"type":"JSON","data":1}}`, 200, `"error_code":422`, `"offset":3`)
}

func TestATopicsValidationNamesTheField(t *testing.T) {
	t.Parallel()
	c, b := startHTTP(t)
	b.Client().CreateTopic("checked", 1, 1, "value.schema.validation=payload")
	const checked = "POST /v3/clusters/x/topics/checked/records"
	c.expect(checked, `{"value":{"type":"AVRO","schema":`+quoted(httpUser)+`,"data":{"name":"x"}}}`, 200)
	c.expect(checked, plainRecordJSON, 422, "no schema id")
	c.expect(checked, `{"value":{"type":"BINARY","data":"AAAAAAEG"}}`, 422, "schema 1", "name")
}

func TestAMirroredTopicSaysWhereToWrite(t *testing.T) {
	t.Parallel()
	there, source := startHTTP(t)
	there.expect(v3, plainRecordJSON, 200)
	b := brokertest.Start(t, t.TempDir(), listening, "admin.addr=none")
	b.Mirror("m", source, model.MirrorSpec{})
	c := httpCallerOf(t, b)
	c.await(readRoute+"?offset=1", "", 200)
	c.expect(v3, plainRecordJSON, 409, "chronik mirror promote m")
}

func TestAStreamIsAnsweredWhileItLasts(t *testing.T) {
	t.Parallel()
	c, b := startHTTP(t)
	s := c.openStream("t", plainRecordJSON)
	s.expect(`"offset":0`)
	for i := range 10 { // more than a body may have
		s.send(`{"partition_id":0,"value":{"type":"STRING","data":"` + strings.Repeat("x", 900_000) + `"}}{"x":1}` + plainRecordJSON)
		s.expect(fmt.Sprintf(`"offset":%d`, 2*i+1))
		s.expect(`"error_code":400`)
		s.expect(fmt.Sprintf(`"offset":%d`, 2*i+2))
	}
	s.send(plainRecordJSON + "]")
	s.expect(`"offset":21`)
	s.expect("not JSON")

	s = c.openStream("t", plainRecordJSON)
	s.expect(`"offset":22`)
	b.Stop()
	s.expect("stopping")
}

func TestAProducerThatAPartitionHasForgottenGoesOn(t *testing.T) {
	t.Parallel()
	c, b := startHTTP(t)
	c.expect(v3, plainRecordJSON+plainRecordJSON, 200, `"offset":1`)
	var all kadm.Offsets
	all.AddOffset("t", 0, 2, -1)
	_, err := b.Client().Admin.DeleteRecords(c.ctx, all)
	require.NoError(t, err)
	c.expect(v3, plainRecordJSON, 200, `"offset":2`)
	c.expect("GET /topics/t/partitions/0/records?offset=1", "", 200, `[{"offset":2`, `"next_offset":3,"start_offset":2,"end_offset":3`)
}

// producersOf returns the producers that the partitions of topic t remember.
func producersOf(c httpCaller, b *brokertest.Broker) []kadm.DescribedProducer {
	described, err := b.Client().Admin.DescribeProducers(c.ctx, kadm.TopicsSet{"t": {0: {}, 1: {}, 2: {}}})
	require.NoError(c.t, err)
	return described.SortedProducers()
}

func TestSendersShareAPartitionsProducer(t *testing.T) {
	t.Parallel()
	c, b := startHTTP(t, "http.trusted.proxies=127.0.0.1")
	for host := range 20 {
		c.with("X-Forwarded-For", fmt.Sprint("192.0.2.", host+1)).v2("json").expect("POST /topics/t",
			`{"records":[{"partition":0},{"partition":1},{"partition":2}]}`, 200, fmt.Sprintf(`"partition":2,"offset":%d,`, host))
	}
	if n := len(producersOf(c, b)); n != 3 {
		t.Errorf("three partitions remember %d producers", n)
	}
}

func TestAProducerIDThatAnotherHasUsedIsReplaced(t *testing.T) {
	t.Parallel()
	c, b := startHTTP(t)
	c.expect(v3, plainRecordJSON, 200)
	batch := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: model.ProducerID(producersOf(c, b)[0].ProducerID), Epoch: 9}})
	batch.Append(model.TimestampOf(time.Now()), nil, nil)
	conn, err := net.Dial("tcp", b.Addr)
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, client.Produce(conn, "t", batch.Build()))
	c.expect(v3, plainRecordJSON, 200, `"offset":2`)
}

func TestAQuotaGivesStatus429(t *testing.T) {
	t.Parallel()
	c, b := startHTTP(t)
	_, err := b.Client().Admin.AlterClientQuotas(c.ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("chronik-http")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000}},
	}})
	require.NoError(t, err)
	large := `{"value":{"type":"STRING","data":"` + strings.Repeat("x", 500_000) + `"}}`
	if text := c.await(v3, large, 429); !strings.Contains(text, "quota") {
		t.Error(text)
	}
	c.expect("GET /topics/t/partitions/0/records", "", 200)
}

func TestEachAcknowledgedRecordIsThereOnceAfterItsLeaderStops(t *testing.T) {
	t.Parallel()
	cluster := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3}, listening, "admin.addr=none")
	c := httpCallerOf(t, cluster.Nodes[0])
	cluster.Client().EnsureTopic("t", 1, 3)
	require.Until(t, "the topic on node 1", func() bool { return cluster.Nodes[0].Image().Topics.ByName("t") != nil })
	c.await(v3, plainRecordJSON, 200)
	leader := int(cluster.Nodes[0].Image().Topics.ByName("t").Partitions[0].Leader)
	c = httpCallerOf(t, cluster.Nodes[leader%3])
	var acknowledged sync.Map
	var sent atomic.Int64
	var stopped atomic.Bool
	var producers sync.WaitGroup
	for range 4 {
		producers.Go(func() {
			for after := 0; after < 5 && c.ctx.Err() == nil; {
				n := sent.Add(1)
				if status, _, _ := c.ask(v3, fmt.Sprintf(`{"value":{"type":"JSON","data":%d}}`, n)); status == 200 {
					acknowledged.Store(n, true)
					if stopped.Load() {
						after++
					}
				}
			}
		})
	}
	c.await(v3, plainRecordJSON, 200)
	cluster.Stop(leader)
	stopped.Store(true)
	producers.Wait()
	seen := map[int64]int{}
	for next, end := int64(0), int64(1); next < end; {
		var page struct {
			Records []struct{ Value struct{ Data any } }
			Next    int64 `json:"next_offset"`
			End     int64 `json:"end_offset"`
		}
		require.NoError(t, json.Unmarshal([]byte(c.await(fmt.Sprint("GET /topics/t/partitions/0/records?offset=", next), "", 200)), &page))
		for _, r := range page.Records {
			if n, ok := r.Value.Data.(float64); ok {
				seen[int64(n)]++
			}
		}
		next, end = page.Next, page.End
	}
	for n := range sent.Load() + 1 {
		if _, ok := acknowledged.Load(n); seen[n] > 1 || ok && seen[n] == 0 {
			t.Errorf("record %d is there %d times", n, seen[n])
		}
	}
}

func TestCurl(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	c, _ := startHTTP(t)
	f := func(want, path string, args ...string) {
		t.Helper()
		curl := exec.CommandContext(c.ctx, "curl", append(args, "--silent", "--fail", "--noproxy", "*", c.url+path)...)
		curl.Stdin = strings.NewReader(plainRecordJSON + "\n" + plainRecordJSON + "\n")
		if out, err := curl.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			t.Errorf("%v: %v %s", args, err, out)
		}
	}
	f(`"offset":0`, "/v3/clusters/x/topics/t/records", "--data", plainRecordJSON)
	f(`"offset":2`, "/v3/clusters/x/topics/t/records", "--request", "POST", "--upload-file", "-")
	f(`"next_offset":3`, "/topics/t/partitions/0/records")
}
