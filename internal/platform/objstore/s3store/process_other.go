//go:build !unix

package s3store

import "os/exec"

// cancelWithChildren keeps the default, which kills only the command's own process.
func cancelWithChildren(*exec.Cmd) {}
