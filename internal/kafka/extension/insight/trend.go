package insight

// Trend is a group's lag over the last hours, the oldest first.
type Trend []Sample

// Sample is the lag at one time. A sample without values marks a gap.
type Sample struct {
	TimeMs int64 `json:"time"`
	LagAmount
}
