//go:build !linux

package host

import "os"

// AwaitClosedPipe returns false: here only the next write shows that a pipe has no reader.
func AwaitClosedPipe(*os.File) bool { return false }
