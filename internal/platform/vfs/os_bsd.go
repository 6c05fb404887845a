//go:build unix && !linux

package vfs

import "golang.org/x/sys/unix"

// countedBlockBytes returns the unit of statfs's counts.
func countedBlockBytes(s *unix.Statfs_t) uint64 { return uint64(s.Bsize) } //nolint:unconvert // 32 bits on Darwin
