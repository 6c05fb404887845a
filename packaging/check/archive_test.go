package check

import (
	"testing"
)

func TestArchiveHasProgramsManualsAndLicences(t *testing.T) {
	begin(t)
	dir := t.TempDir()
	run(t, "tar", "-xf", released(t, forHost+".tar.gz"), "--strip-components=1", "-C", dir)
	for program, page := range map[string]string{"chronik": "chronik-topic-create", "chronik-server": "chronik-server-quorum"} {
		contains(t, run(t, dir+"/bin/"+program, "--version"), program)
		contains(t, run(t, "zcat", dir+"/share/man/man1/"+page+".1.gz"), ".SH EXAMPLES")
		run(t, "bash", "-ec", `. "$0/share/bash-completion/completions/$1"; complete -p "$1"`, dir, program)
	}
	contains(t, read(t, dir+"/share/chronik/monitoring/alerts.yml"), "ChronikNodeDown")
	contains(t, read(t, dir+"/share/doc/chronik/third-party-licences"), "go.etcd.io/raft")
	contains(t, read(t, released(t, forHost+".cdx.json")), "pkg:golang/go.etcd.io/raft")
	contains(t, read(t, released(t, forHost+".cdx.json")), "pkg:npm/preact@")
	contains(t, read(t, dir+"/share/doc/chronik/console-licences"), "uplot")
	contains(t, read(t, released(t, forHost+".image.cdx.json")), "pkg:deb/debian/busybox-static")
}

// The module cache is a new one, so that the trial's tag does not stay in the real one.
func TestGoInstallsFromAGitAddress(t *testing.T) {
	begin(t, repository)
	const module = "github.com/chronik/chronik"
	dir, tag := t.TempDir(), run(t, "git", "-C", *repository, "describe", "--tags")
	run(t, "env", "GOBIN="+dir, "GOMODCACHE="+t.TempDir(), "GOPRIVATE="+module, "GOSUMDB=off",
		"GOPROXY=file://"+run(t, "go", "env", "GOMODCACHE")+"/cache/download",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+*repository+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+module,
		"go", "install", "-pgo=off", module+"/cmd/chronik@"+tag, module+"/cmd/chronik-server@"+tag)
	contains(t, run(t, dir+"/chronik", "--version"), "module "+tag)
	contains(t, run(t, dir+"/chronik-server", "--version"), "module "+tag)
}
