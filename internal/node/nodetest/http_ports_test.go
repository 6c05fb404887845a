package nodetest_test

import (
	"testing"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

func TestAPortServesOnlyWhatItsAddressNames(t *testing.T) {
	t.Parallel()
	address := "127.0.0.1:" + brokertest.FreePort(t)
	b := brokertest.Start(t, t.TempDir(), "http.addr=schemas://127.0.0.1:0,records://"+address)
	b.Client().CreateTopic("t", 1, 1)
	schemas, records := httpCallerOf(t, b), httpCallerOf(t, b)
	records.url = "http://" + address
	const produce, record = "POST /v3/clusters/any/topics/t/records", `{"value": {"type": "STRING", "data": "x"}}`

	schemas.await("GET /subjects", "", 200)
	schemas.expect(produce, record, 404, "serves only schemas")
	schemas.expect("GET /topics/t/partitions/0/records?offset=0", "", 404, "serves only schemas")
	records.expect(produce, record, 200, `"offset":0`)
	records.expect("GET /subjects", "", 404, "serves only records")
}
