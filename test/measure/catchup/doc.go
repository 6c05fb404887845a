// Package catchup measures how fast a node catches up after missing a lot of data, and a producer's latency meanwhile. It
// also measures that latency while a node is paused. Every record is read back and counted.
package catchup
