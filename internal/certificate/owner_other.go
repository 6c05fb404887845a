//go:build !unix

package certificate

import "io/fs"

// isOwn is false: a mode does not say who may read a file here.
func isOwn(fs.FileInfo) bool { return false }
