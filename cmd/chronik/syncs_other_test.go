//go:build !linux

package main

// skipSyncs does nothing, since it needs Linux.
func skipSyncs() bool { return false }
