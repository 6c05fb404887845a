package records

import (
	"context"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/platform/retry"
)

// throttleWaitMax is the longest throttle time that a record waits for. Beyond it, the user is told when to try again.
const throttleWaitMax = 2 * time.Second

// throttles remembers until when brokers have throttled each user's producer. A broker takes the record and then mutes
// the connection (KIP-219), which would be no obstacle to a console that connects anew for each record. The zero value
// is ready.
type throttles struct {
	mu    sync.Mutex
	until map[string]time.Time // by principal
}

// await returns once a user may produce, or fails if that is too far off.
func (t *throttles) await(ctx context.Context, principal string) error {
	t.mu.Lock()
	left := time.Until(t.until[principal])
	t.mu.Unlock()
	if left > throttleWaitMax {
		return endpoint.Errorf(http.StatusTooManyRequests, "You have used up your quota, so the record was not written. "+
			"Try again in %v, or ask an administrator for a higher producer_byte_rate.", left.Truncate(time.Second)+time.Second)
	}
	return retry.Sleep(ctx, left)
}

// throttleHook notes the throttle times of one user's client.
type throttleHook struct {
	*throttles
	principal string
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (h throttleHook) OnBrokerThrottle(_ kgo.BrokerMetadata, wait time.Duration, _ bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(h.until, func(_ string, until time.Time) bool { return until.Before(now) })
	if h.until == nil {
		h.until = make(map[string]time.Time)
	}
	if until := now.Add(wait); until.After(h.until[h.principal]) {
		h.until[h.principal] = until
	}
}
