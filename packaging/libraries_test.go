package main

import (
	"archive/zip"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/packaging/check"
)

func TestAWheelHasAVersionOfPEP440(t *testing.T) {
	for version, want := range map[string]string{
		"1.2.0":      "1.2.0",
		"1.2.0-rc.1": "1.2.0rc1",
		"1.2.0-snapshot.19700101000000.g0123456.modified": "1.2.0.dev19700101000000+g0123456.modified",
		"1.2.0-dev": "",
	} {
		if got, err := pythonVersion(version); got != want || (err == nil) != (want != "") {
			t.Errorf("%s: %q, %v; want %q", version, got, err, want)
		}
	}
}

// Only the packages of Linux are run by a test, so this looks into the others.
func TestEachPlatformsLibrariesNameItAsTheirEcosystemDoes(t *testing.T) {
	f := func(p platform, server, wheel, os, cpu string) {
		t.Helper()
		r := release{out: t.TempDir(), version: "1.2.0"}
		b := &built{platform: p, programs: []file{plain(server, nil)}, licences: []file{plain("copyright", nil)}}
		check.Must(t, errors.Join(r.writeWheel(b, nil), r.writeNpmPackage(b, []file{plain("package.json", []byte("{}"))}),
			r.writeJar(b, []file{plain("pom.xml", nil)})))
		stem := filepath.Join(r.out, r.libraryStem(p))
		manifest := strings.Join(strings.Fields(check.Run(t, "tar", "-xOf", stem+".tgz", "package/package.json", "package/copyright")), "")
		check.Contains(t, manifest, `{"bin":{"chronik-server":"bin/`+server+`"},"cpu":["`+cpu+`"],"os":["`+os+`"]`)
		zipHas(t, stem+".jar", "io/github/chronik/test/"+p.os+"-"+p.arch+"/"+server, "META-INF/copyright")
		zipHas(t, filepath.Join(r.out, "chroniktest-1.2.0-py3-none-"+wheel+".whl"),
			"chroniktest-1.2.0.data/scripts/"+server, "chroniktest-1.2.0.dist-info/licenses/copyright")
	}
	f(platform{"linux", "arm64"}, "chronik-server", "manylinux_2_17_aarch64.musllinux_1_1_aarch64", "linux", "arm64")
	f(platform{"darwin", "amd64"}, "chronik-server", "macosx_13_0_x86_64", "darwin", "x64")
	f(platform{"darwin", "arm64"}, "chronik-server", "macosx_13_0_arm64", "darwin", "arm64")
	f(platform{"windows", "amd64"}, "chronik-server.exe", "win_amd64", "win32", "x64")
	f(platform{"windows", "arm64"}, "chronik-server.exe", "win_arm64", "win32", "arm64")
}

func zipHas(t *testing.T, archive string, names ...string) {
	t.Helper()
	z, err := zip.OpenReader(archive)
	check.Must(t, err)
	for _, name := range names {
		_, err := fs.Stat(z, name)
		check.Must(t, err)
	}
	check.Must(t, z.Close())
}
