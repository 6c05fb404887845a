package harness

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// metadataMinAge is franz-go's default minimum time between two metadata fetches. A fault within that time would measure the
// rest of it. franz-go fetches when a topic is new, and sometimes again 5 s later.
const metadataMinAge = 5 * time.Second

// MetadataTimes is a hook that records when a client last received metadata.
type MetadataTimes struct{ last atomic.Int64 }

// OnBrokerRead implements kgo.HookBrokerRead.
func (m *MetadataTimes) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == int16(kmsg.Metadata) {
		m.last.Store(time.Now().UnixNano())
	}
}

// NextRefresh returns when a client with franz-go's defaults may fetch metadata again.
func (m *MetadataTimes) NextRefresh() time.Time {
	return time.Unix(0, m.last.Load()).Add(metadataMinAge)
}
