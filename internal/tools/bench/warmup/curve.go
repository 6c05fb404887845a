package warmup

import "fmt"

// Point is the end of one round.
type Point struct {
	Seconds  float64 `json:"seconds"`  // since the warm-up began
	Rate     float64 `json:"rate"`     // in this round
	Compiled float64 `json:"compiled"` // seconds that a JVM has compiled since the warm-up began
}

func (p Point) String() string {
	return fmt.Sprintf("after %.0f s: %.0f a second, %.1f s compiled", p.Seconds, p.Rate, p.Compiled)
}

// Curve is the course of a warm-up.
type Curve struct {
	Points  []Point `json:"points"`
	Settled bool    `json:"settled"`
}

// Seconds returns how long the warm-up took.
func (c Curve) Seconds() float64 {
	if len(c.Points) == 0 {
		return 0
	}
	return c.Points[len(c.Points)-1].Seconds
}

// String is such as "settled after 190 s" or "not settled after 600 s".
func (c Curve) String() string {
	if c.Settled {
		return fmt.Sprintf("settled after %.0f s", c.Seconds())
	}
	return fmt.Sprintf("not settled after %.0f s", c.Seconds())
}
