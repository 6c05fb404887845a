package tenants

import (
	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

// kafkaLoads are the loads on a node's connections, and on its memory for requests and responses.
func kafkaLoads() []load {
	return []load{
		{name: "idle connections", run: func(t *trial) {
			as := t.tlsOf(careless)
			for range 200 {
				conn, err := t.dial(as)
				t.NoError(err)
				_, err = rawkafka.Exchange(conn, rawkafka.APIVersionsRequest())
				t.NoError(err)
			}
			t.Exec(t.chronik(administrator, "topic", "list"))
		}},
	}
}
