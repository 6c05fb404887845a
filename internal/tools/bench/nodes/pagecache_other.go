//go:build !linux

package nodes

import (
	"context"
	"os"
)

// Evict fsyncs a directory's files. They stay in the page cache on this platform.
func Evict(ctx context.Context, dir string) error { return eachFile(ctx, dir, (*os.File).Sync) }
