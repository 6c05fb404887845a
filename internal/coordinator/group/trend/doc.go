// Package trend remembers the lag of groups over the last hours, in memory.
//
// A Store is told of lag that was measured for any reason. A Sampler has it measured regularly,
// but only for some hours after somebody has asked, and has a goroutine only then. Each has one
// lock, which it never holds while it calls out.
package trend
