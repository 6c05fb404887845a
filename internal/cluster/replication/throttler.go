package replication

import (
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/throttle"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// throttleKey identifies one partition on one follower's stream, for throttle.Gate.
type throttleKey struct {
	end   *leaderEnd
	state *partitionState
}

// throttler wraps the throttle.Gate for all followers of this node with a lock, which is a leaf, and a timer.
type throttler struct {
	options *Options

	mu struct {
		sync.Mutex
		gate  *throttle.Gate[throttleKey]
		rates throttle.Rates
		moves throttle.Moves
		// alarm is the timer for the next call, and alarmAt when it expires; zero if it is not
		// set.
		alarm   *time.Timer
		alarmAt time.Time
		ended   bool
	}
}

func newThrottler(o *Options) *throttler {
	t := &throttler{options: o}
	t.mu.gate = throttle.NewGate[throttleKey]()
	t.mu.rates = throttle.Rates{Leader: throttle.Unlimited}
	return t
}

// admit reports whether a partition may send now, and roughly how many bytes. If not, it is queued again later.
func (t *throttler) admit(k throttleKey, f throttle.Flow) (bytesMax int, ok bool) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	bytesMax, ok = t.mu.gate.Admit(k, f, now)
	if !ok {
		t.scheduleLocked(now)
	}
	return bytesMax, ok
}

// sent counts bytes sent to a follower outside the ISR, if a throttle counts them.
func (t *throttler) sent(f throttle.Flow, bytes int) {
	if !f.Throttled() {
		return
	}
	now := time.Now()
	t.mu.Lock()
	t.mu.gate.Sent(f, bytes, now)
	t.scheduleLocked(now)
	t.mu.Unlock()
	t.options.SentThrottled(bytes)
}

// leave removes a partition from the throttles' queues.
func (t *throttler) leave(k throttleKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.gate.Leave(k, k.end.follower)
	t.scheduleLocked(time.Now())
}

// apply sets the rates from new metadata. If settings have changed, all that wait ask again,
// since they may not be throttled any more.
func (t *throttler) apply(delta meta.Delta, image *meta.Image) {
	t.mu.Lock()
	t.mu.moves.Follow(image, time.Now())
	if len(delta.Configs) == 0 && !t.mu.rates.Limited() {
		t.mu.Unlock()
		return
	}
	t.mu.Unlock()
	rates := throttle.RatesOf(image, t.options.Node)
	now := time.Now()
	var released []throttleKey
	t.mu.Lock()
	if !rates.Equal(t.mu.rates) {
		t.mu.rates = rates
		t.mu.gate.SetRates(rates, now)
	}
	if len(delta.Configs) > 0 {
		released = t.mu.gate.Release()
	}
	t.scheduleLocked(now)
	t.mu.Unlock()
	unthrottleAll(released)
}

// flow returns which throttles apply to what a follower outside the ISR is sent.
func (t *throttler) flow(p *partition.Partition, follower model.NodeID) throttle.Flow {
	f := throttle.Flow{Follower: follower}
	f.AsLeader, f.AsFollower = p.Streams.Throttled(follower)
	t.mu.Lock()
	f.Paced = t.mu.moves.Has(p.Name(), follower, time.Now())
	t.mu.Unlock()
	return f
}

// pace sets the balancer's moves, and makes all throttled partitions ask again.
func (t *throttler) pace(p *throttle.Paced) {
	now := time.Now()
	t.mu.Lock()
	t.mu.moves.Set(p.Copies, now)
	t.mu.gate.SetPace(p.BytesPerSecond, now)
	released := t.mu.gate.Release()
	t.scheduleLocked(now)
	t.mu.Unlock()
	unthrottleAll(released)
}

// onTimer runs when the timer expires.
func (t *throttler) onTimer() {
	now := time.Now()
	t.mu.Lock()
	t.mu.alarmAt = time.Time{}
	called := t.mu.gate.Call(now)
	t.scheduleLocked(now)
	t.mu.Unlock()
	unthrottleAll(called)
}

// scheduleLocked sets the timer for the next call. A timer that is set for an earlier time stays: arm is
// called again when it expires.
func (t *throttler) scheduleLocked(now time.Time) {
	t.options.Waiting(t.mu.gate.Waiting())
	at, waits := t.mu.gate.Next()
	if !waits || t.mu.ended || !t.mu.alarmAt.IsZero() && !at.Before(t.mu.alarmAt) {
		return
	}
	t.mu.alarmAt = at
	wait := max(at.Sub(now), 0)
	if t.mu.alarm == nil {
		t.mu.alarm = time.AfterFunc(wait, t.onTimer)
		return
	}
	t.mu.alarm.Reset(wait)
}

// stop stops the timer.
func (t *throttler) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.ended = true
	if t.mu.alarm != nil {
		t.mu.alarm.Stop()
	}
}

// unthrottleAll queues partitions again that have waited for a throttle.
func unthrottleAll(keys []throttleKey) {
	for _, k := range keys {
		k.end.unthrottle(k.state)
	}
}
