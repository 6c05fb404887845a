package tokens

import (
	"math"
	"testing"
	"time"
)

func TestSpend(t *testing.T) {
	type step struct {
		after  time.Duration
		tokens int
		delay  time.Duration
	}
	const s = time.Second
	for name, c := range map[string]struct {
		bucket Bucket
		steps  []step
	}{
		"debts add up, and time pays them": {Bucket{Rate: 10}, []step{{0, 20, 2 * s}, {0, 10, 3 * s}, {s, 0, 2 * s}, {time.Hour, 10, s}}},
		"credit is limited":                {Bucket{Rate: 10, Credit: 2 * s}, []step{{0, 10, 0}, {0, 20, s}, {time.Hour, 30, s}}},
		"debt is limited":                  {Bucket{Rate: 1, DelayMax: 5 * s}, []step{{0, 4, 4 * s}, {0, 4, 5 * s}, {5 * s, 0, 0}}},
		"less than a token a second":       {Bucket{Rate: 0.25}, []step{{0, 1, 4 * s}}},
		"no overflow":                      {Bucket{Rate: 1e-9}, []step{{0, math.MaxInt, forever}, {0, math.MaxInt, forever}}},
		"stopped":                          {Bucket{}, []step{{0, 0, forever}, {0, 1, forever}}},
		"stopped, with a longest delay":    {Bucket{DelayMax: 5 * s}, []step{{0, 1, 5 * s}, {5 * s, 1, 5 * s}}},
		"unlimited":                        {Bucket{Rate: Unlimited}, []step{{0, math.MaxInt, 0}}},
	} {
		b, now := c.bucket, time.Unix(9, 0)
		for i, step := range c.steps {
			now = now.Add(step.after)
			b.Spend(step.tokens, now)
			if got := b.Delay(now); got != step.delay || got > 0 && !b.Ready().Equal(now.Add(got)) {
				t.Errorf("%s, step %d: a delay of %v until %v, want %v", name, i, got, b.Ready(), step.delay)
			}
		}
	}
}

func TestReprice(t *testing.T) {
	now := time.Unix(9, 0)
	for _, c := range []struct {
		before, after float64
		want          time.Duration
	}{
		{10, 10, 4 * time.Second},
		{10, 20, 2 * time.Second},
		{10, 5, 8 * time.Second},
		{10, 0, time.Minute},
		{10, Unlimited, 0},
		{0, 0, time.Minute},
		{0, 10, 0},
		{Unlimited, 0, 0},
	} {
		b := Bucket{Rate: c.before, DelayMax: time.Minute}
		b.Spend(40, now)
		b.Reprice(c.after, now)
		if got := b.Delay(now); got != c.want || b.Rate != c.after {
			t.Errorf("from %v to %v: a delay of %v at rate %v, want %v", c.before, c.after, got, b.Rate, c.want)
		}
	}
}

func TestResetDropsDebtAndCredit(t *testing.T) {
	now := time.Unix(9, 0)
	for _, spent := range []int{0, 1000} {
		b := Bucket{Rate: 1, Credit: time.Minute}
		b.Spend(spent, now)
		b.Reset(now)
		b.Spend(1, now)
		if got := b.Delay(now); got != time.Second {
			t.Errorf("after %d tokens: a delay of %v", spent, got)
		}
	}
}
