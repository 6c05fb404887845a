package check

import (
	"os"
	"testing"
)

func TestArchiveHasProgramsManualsAndLicences(t *testing.T) {
	Begin(t)
	dir := t.TempDir()
	Run(t, "tar", "-xf", Released(t, ForHost+".tar.gz"), "--strip-components=1", "-C", dir)
	for program, page := range map[string]string{"chronik": "chronik-topic-create", "chronik-server": "chronik-server-quorum"} {
		Contains(t, Run(t, dir+"/bin/"+program, "--version"), program)
		Contains(t, Run(t, "zcat", dir+"/share/man/man1/"+page+".1.gz"), ".SH EXAMPLES")
		Run(t, "bash", "-ec", `. "$0/share/bash-completion/completions/$1"; complete -p "$1"`, dir, program)
	}
	Contains(t, Read(t, dir+"/share/chronik/monitoring/alerts.yml"), "ChronikNodeDown")
	Contains(t, Read(t, dir+"/share/chronik/monitoring/dashboard.json"), `"uid": "chronik"`)
	Contains(t, Read(t, dir+"/share/doc/chronik/third-party-licences"), "go.etcd.io/raft")
	Contains(t, Read(t, Released(t, ForHost+".cdx.json")), "pkg:golang/go.etcd.io/raft")
	Contains(t, Read(t, Released(t, ForHost+".cdx.json")), "pkg:npm/preact@")
	Contains(t, Read(t, dir+"/share/doc/chronik/console-licences"), "uplot")
	Contains(t, Read(t, Released(t, ForHost+".image.cdx.json")), "pkg:deb/debian/busybox-static")
}

// The module cache is a new one, so that the trial's tag does not stay in the real one.
func TestGoInstallsFromAGitAddress(t *testing.T) {
	Begin(t)
	repository := os.Getenv("CHECK_REPOSITORY")
	if repository == "" {
		t.Skip("make packages LONG=1 runs this")
	}
	const module = "github.com/chronik/chronik"
	dir, tag := t.TempDir(), Run(t, "git", "-C", repository, "describe", "--tags")
	Run(t, "env", "GOBIN="+dir, "GOMODCACHE="+t.TempDir(), "GOPRIVATE="+module, "GOSUMDB=off",
		"GOPROXY=file://"+Run(t, "go", "env", "GOMODCACHE")+"/cache/download",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+repository+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+module,
		"go", "install", module+"/cmd/chronik@"+tag, module+"/cmd/chronik-server@"+tag)
	Contains(t, Run(t, dir+"/chronik", "--version"), "module "+tag)
	Contains(t, Run(t, dir+"/chronik-server", "--version"), "module "+tag)
}
