// Package logging gives each of a node's loggers a level, which can be changed while the node runs. A log line
// belongs to the logger of the package that writes it (names.go). A Queue keeps a node from waiting for
// whoever reads its log, and has the only goroutine. The locks are leaves.
package logging
