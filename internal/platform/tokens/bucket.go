// Package tokens has the token bucket that limits the rate of copying and reading. It is pure: it reads no clock and
// holds no lock. How to wait is up to its users.
package tokens

import (
	"cmp"
	"math"
	"time"
)

// Unlimited is the rate without a limit. It is also the default of Kafka's settings for rates.
const Unlimited = math.MaxInt64

// forever is longer than any process runs, and short enough to be added to itself.
const forever = 100 * 365 * 24 * time.Hour

// Bucket is a token bucket that may go into debt. Work may start whenever there is no debt, and is then charged in
// full. So its size need not be known in advance, and no piece of work is too large.
type Bucket struct {
	// Rate is in tokens a second. 0 means stopped: whatever is spent causes the longest delay. A user for whom 0 means
	// "no limit" passes Unlimited. Assigning a rate leaves the present delay as it is; see Reprice.
	Rate float64
	// Credit is how much idle time may be made up for. A new bucket has all of it.
	Credit time.Duration
	// DelayMax is the longest delay; debt beyond it is forgiven. 0 means no limit.
	DelayMax time.Duration

	paid time.Time
}

// Ready returns when all that was spent is paid for. From then on more work may start.
func (b *Bucket) Ready() time.Time { return b.paid }

// Delay returns how long it is until Ready, or 0 if there is no debt.
func (b *Bucket) Delay(now time.Time) time.Duration {
	if !b.paid.After(now) {
		return 0
	}
	return b.paid.Sub(now)
}

// Spend charges tokens at the present rate.
func (b *Bucket) Spend(tokens int, now time.Time) {
	if b.Rate < Unlimited {
		b.SpendTime(b.cost(float64(tokens)), now)
	}
}

// SpendTime charges a cost that is given as time, regardless of the rate.
func (b *Bucket) SpendTime(cost time.Duration, now time.Time) {
	if earliest := now.Add(-b.Credit); b.paid.Before(earliest) {
		b.paid = earliest
	}
	b.paid = b.paid.Add(cost)
	if latest := now.Add(b.delayMax()); b.paid.After(latest) {
		b.paid = latest
	}
}

// Reprice changes the rate, and has the tokens that are still owed paid at the new one. A stopped bucket does not
// count tokens, so it owes none.
func (b *Bucket) Reprice(rate float64, now time.Time) {
	old := b.Rate
	b.Rate = rate
	delay := b.Delay(now)
	if rate == old || delay == 0 {
		return
	}
	b.Reset(now)
	if old > 0 && max(old, rate) < Unlimited {
		b.SpendTime(b.cost(delay.Seconds()*old), now)
	}
}

// Reset drops both debt and credit.
func (b *Bucket) Reset(now time.Time) { b.paid = now }

func (b *Bucket) cost(tokens float64) time.Duration {
	if b.Rate <= 0 {
		return b.delayMax()
	}
	// The quotient is in seconds, since a Duration may not hold it in nanoseconds.
	return time.Duration(min(tokens/b.Rate, b.delayMax().Seconds()) * float64(time.Second))
}

func (b *Bucket) delayMax() time.Duration { return cmp.Or(b.DelayMax, forever) }
