package tier

import "time"

// quota is a token bucket that limits the download rate. A download may start whenever there is no debt, and is then
// charged in full, so a download of any size can proceed.
type quota struct {
	rate float64   // bytes per second; 0 or less means unlimited
	debt float64   // bytes downloaded in excess of the rate; negative for credit, at most one second's worth
	at   time.Time // when debt was last updated
}

func (q *quota) setRate(bytesPerSecond int64) {
	now := time.Now()
	q.delay(now)
	q.rate = float64(bytesPerSecond)
	q.at = now
}

// delay returns how long the next download has to wait.
func (q *quota) delay(now time.Time) time.Duration {
	if q.rate <= 0 {
		q.debt = 0
		return 0
	}
	q.debt = max(q.debt-now.Sub(q.at).Seconds()*q.rate, -q.rate)
	q.at = now
	return time.Duration(min(max(q.debt/q.rate, 0), time.Hour.Seconds()) * float64(time.Second))
}

func (q *quota) charge(bytes int) { q.debt += float64(bytes) }
