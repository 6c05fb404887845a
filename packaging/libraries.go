package main

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/klauspost/compress/flate"
)

// libraries holds the parts of the packages for tests that are the same on every platform. Their sources are in testing/.
type libraries struct{ python, node, java []file }

// placeholderVersion stands for the release's version in the sources of the wheel's and the jar's metadata.
const placeholderVersion = "local"

func (r *release) makeLibraries() (libraries, error) {
	dir := filepath.Join(r.dir, "testing")
	_, err := output(filepath.Join(dir, "java"), []string{"MAVEN_ARGS=", "MAVEN_OPTS=-XX:TieredStopAtLevel=1"},
		"mvn", "--batch-mode", "--quiet", "validate", "compiler:compile", "-Doutput="+filepath.Join(r.scratch, "java"))
	if err != nil {
		return libraries{}, fmt.Errorf("the jar for tests needs a JDK and Maven 3.10: %w", err)
	}
	python, pythonErr := readMatching(filepath.Join(dir, "python"), "chroniktest/*.py", "chroniktest/py.typed", "dist-info/*")
	node, nodeErr := readMatching(filepath.Join(dir, "node"), "dist/*", "package.json")
	pom, pomErr := readMatching(filepath.Join(dir, "java"), "pom.xml")
	classes, classesErr := readTree(filepath.Join(r.scratch, "java", "classes"))
	java := slices.Concat(below("META-INF/maven/io.github.chronik/chroniktest", pom), classes)
	return libraries{python, node, java}, errors.Join(pythonErr, nodeErr, pomErr, classesErr)
}

// wheelPlatforms are the wheels' tags. The programs are static, so they run with any C library. Go 1.27 needs macOS 13.
func wheelPlatforms(p platform) []string {
	return map[platform][]string{
		{"linux", "amd64"}:   {"manylinux_2_17_x86_64", "musllinux_1_1_x86_64"},
		{"linux", "arm64"}:   {"manylinux_2_17_aarch64", "musllinux_1_1_aarch64"},
		{"darwin", "amd64"}:  {"macosx_13_0_x86_64"},
		{"darwin", "arm64"}:  {"macosx_13_0_arm64"},
		{"windows", "amd64"}: {"win_amd64"},
		{"windows", "arm64"}: {"win_arm64"},
	}[p]
}

var pep440 = regexp.MustCompile(`^\d+(\.\d+)*((a|b|rc)\d+)?(\.dev\d+\+[a-z0-9.]+)?$`)

// pythonVersion spells a version as PEP 440 does.
func pythonVersion(version string) (string, error) {
	spelled := strings.NewReplacer("-snapshot.", ".dev", ".g", "+g", "-alpha.", "a", "-beta.", "b", "-rc.", "rc").Replace(version)
	if !pep440.MatchString(spelled) {
		return "", fmt.Errorf("a wheel cannot have the version %s: end a prerelease with -alpha.N, -beta.N or -rc.N", version)
	}
	return spelled, nil
}

func (r *release) writeWheel(b *built, library []file) error {
	version, err := pythonVersion(r.version)
	if err != nil {
		return err
	}
	stem, tags := "chroniktest-"+version, wheelPlatforms(b.platform)
	info := stem + ".dist-info"
	files := below(stem+".data/scripts", b.programs)
	for _, f := range library {
		if f.name == "dist-info/METADATA" {
			f.data = []byte(strings.Replace(string(f.data), "Version: "+placeholderVersion, "Version: "+version, 1))
			for _, l := range b.licences {
				f.data = fmt.Appendf(f.data, "License-File: %s\n", l.name)
			}
		}
		f.name = strings.Replace(f.name, "dist-info", info, 1)
		files = append(files, f)
	}
	wheel := []byte("Wheel-Version: 1.0\nGenerator: chronik\nRoot-Is-Purelib: false\n")
	for _, tag := range tags {
		wheel = fmt.Appendf(wheel, "Tag: py3-none-%s\n", tag)
	}
	files = append(append(files, below(info+"/licenses", b.licences)...), plain(info+"/WHEEL", wheel))
	var record []byte
	for _, f := range files {
		sum := sha256.Sum256(f.data)
		record = fmt.Appendf(record, "%s,sha256=%s,%d\n", f.name, base64.RawURLEncoding.EncodeToString(sum[:]), len(f.data))
	}
	data, err := zipOf(append(files, plain(info+"/RECORD", fmt.Appendf(record, "%s/RECORD,,\n", info))), r.time)
	if err != nil {
		return err
	}
	return r.write(stem+"-py3-none-"+strings.Join(tags, ".")+".whl", data)
}

func (r *release) writeNpmPackage(b *built, library []file) error {
	files := slices.Concat(library, below("bin", b.programs), b.licences)
	commands := make(map[string]string)
	for _, p := range b.programs {
		commands[strings.TrimSuffix(p.name, ".exe")] = path.Join("bin", p.name)
	}
	manifest := &files[slices.IndexFunc(files, func(f file) bool { return f.name == "package.json" })]
	var members map[string]any
	err := json.Unmarshal(manifest.data, &members)
	if err != nil {
		return err
	}
	maps.Copy(members, map[string]any{
		"version": r.version, "bin": commands,
		"os":  []string{strings.Replace(b.os, "windows", "win32", 1)},
		"cpu": []string{strings.Replace(b.arch, "amd64", "x64", 1)},
	})
	if manifest.data, err = json.MarshalIndent(members, "", "  "); err != nil {
		return err
	}
	data, err := tarGzip(below("package", files), r.time)
	if err != nil {
		return err
	}
	return r.write(r.libraryStem(b.platform)+".tgz", data)
}

// writeJar leaves out the command line, which nobody could run from a jar. It does not compress,
// because each start of a cluster unpacks the server.
func (r *release) writeJar(b *built, library []file) error {
	server := slices.DeleteFunc(slices.Clone(b.programs), func(f file) bool { return !strings.HasPrefix(f.name, "chronik-server") })
	manifest := plain("META-INF/MANIFEST.MF", []byte("Manifest-Version: 1.0\r\nAutomatic-Module-Name: io.github.chronik.test\r\n\r\n"))
	files := slices.Concat([]file{manifest}, library, below("META-INF", b.licences), below("io/github/chronik/test/"+b.os+"-"+b.arch, server))
	pom := &files[slices.IndexFunc(files, func(f file) bool { return path.Base(f.name) == "pom.xml" })]
	pom.data = []byte(strings.Replace(string(pom.data), "<version>"+placeholderVersion+"<", "<version>"+r.version+"<", 1))
	data, err := zipAtLevel(files, r.time, flate.NoCompression)
	if err != nil {
		return err
	}
	return r.write(r.libraryStem(b.platform)+".jar", data)
}

func (r *release) libraryStem(p platform) string {
	return fmt.Sprintf("chroniktest-%s-%s-%s", r.version, p.os, p.arch)
}
