// Package cli is what all commands of the program chronik share: the global flags, the way to
// a cluster and its admin listeners, output in three formats, questions and exit codes.
//
// Each noun is a package below this one, and takes an Env. Results go to Env.Out, and all else
// to Env.Err, so that a pipe gets only what --format promises.
//
// Connect, Options, Admin and a Progress may be used concurrently; the rest belongs to the
// command's goroutine. A Progress has a goroutine until Done. A question that is interrupted
// leaves one behind that reads the terminal, until the program ends.
package cli
