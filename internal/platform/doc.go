// Package platform is the folder for what knows nothing of Kafka: the operating system, Go's runtime and text.
//
//   - vfs is the interface to the file system: the real one, one in memory that can lose power, and injected faults.
//   - objstore is the interface to object stores, with backends for S3, Azure, a directory and memory.
//   - sendfile, tuning and host use the kernel: zero-copy sends, garbage collection and timers, facts about the machine.
//   - errno recognizes the errors of sockets, also on Windows.
//   - fips refuses or exempts what GODEBUG=fips140=only would panic at.
//   - invariants switches on the checks that only builds for tests make.
//   - logging has the loggers' names and levels; histogram counts latencies; release has the version.
//   - bounded, loopback, plaintext, printable, properties and units handle input that others have chosen.
//   - turns shares a bounded resource among users; retry has sleeps and backoff; jobs runs work that a client polls.
//   - timeout is a wait for others that does not count this process's own pause against them.
//   - headroom decides how many connections fit into the memory that is left.
//   - tokens is the token bucket that limits the rates of copying and reading.
//   - radix is an immutable map that is cheap to change; pattern matches regular expressions at a bounded cost.
//
// The package itself has no code.
package platform
