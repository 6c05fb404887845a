package nodeinfo

// Load is how busy and how fast a node is. Its counters run from the node's start, so two reports give the recent values.
// A figure of the CPU or the memory is 0 if the operating system does not report it.
type Load struct {
	Started int64 `json:"started"`
	// Cores is how many the process may use, and CPUMillis the time for which it has used them.
	Cores     float64 `json:"cores"`
	CPUMillis int64   `json:"cpu_ms"`
	// MemoryBytes is resident, without mapped files. MemoryLimitBytes is the container's limit, or else the machine's memory.
	MemoryBytes      int64 `json:"memory_bytes"`
	MemoryLimitBytes int64 `json:"memory_limit_bytes"`
	// Produce includes the wait for replicas. Fetch has only fetches that returned records, without their wait for new ones.
	Produce Latency `json:"produce"`
	Fetch   Latency `json:"fetch"`
	Fsync   Latency `json:"fsync"`
}

// Latency is a histogram. A duration counts for the first bound that is at least as great.
type Latency struct {
	Bounds []int64 `json:"bounds_ns"`
	// Counts has one more element than Bounds, for greater durations.
	Counts []int64 `json:"counts"`
}
