package tier

import "time"

// quota paces downloads. One may start whenever the earlier ones are paid for, so that any size can pass.
type quota struct {
	rate float64 // bytes a second; 0 or less: no limit
	debt float64 // bytes as of at; negative for credit, of which there is at most a second's
	at   time.Time
}

func (q *quota) setRate(bytesPerSecond int64) {
	now := time.Now()
	q.delay(now)
	q.rate, q.at = float64(bytesPerSecond), now
}

// delay returns how long the next download has to wait.
func (q *quota) delay(now time.Time) time.Duration {
	if q.rate <= 0 {
		q.debt = 0
		return 0
	}
	q.debt, q.at = max(q.debt-now.Sub(q.at).Seconds()*q.rate, -q.rate), now
	return time.Duration(min(max(q.debt/q.rate, 0), time.Hour.Seconds()) * float64(time.Second))
}

func (q *quota) charge(bytes int) { q.debt += float64(bytes) }
