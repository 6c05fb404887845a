// Package release has chronik's version, which is also known in builds without a git repository.
package release

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
)

// Version is the release, or with -dev the upcoming one. CHANGELOG.md has a section of the same name.
const Version = "0.8.0-dev"

// Describe returns the version with the commit, the Go version and the platform.
func Describe() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	return fmt.Sprintf("%s (%s, %s, %s/%s)", Version, source(info), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// source names the commit, as Go knows it from the repository, or from the version of a
// module that "go install" has fetched.
func source(info *debug.BuildInfo) string {
	commit, modified := "", ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			modified = ", modified"
		}
	}
	switch {
	case commit != "":
		return "commit " + commit[:min(len(commit), 12)] + modified
	case strings.HasPrefix(info.Main.Version, "v"):
		return "module " + info.Main.Version
	default:
		return "commit unknown"
	}
}
