// Command packaging builds everything that a release consists of. `make release` runs it.
//
// The output depends on the commit, the versions of Go and the JDK, and the Debian packages of
// image/debian.sha256, and on nothing else: every timestamp is the commit's, and every list is sorted.
// It is a separate module, to keep its dependencies out of the product's go.mod.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sync/errgroup"
)

const (
	summary  = "Kafka-compatible message broker"
	homepage = "https://github.com/chronik/chronik"
	licence  = "Apache-2.0"
)

// release holds the inputs and directories of one release build.
type release struct {
	source
	out        string
	scratch    string // removed at the end
	debian     debian
	manuals    []file // man pages and completions, with paths relative to /usr/share
	monitoring []file // alert rules, dashboard and example configuration
	libraries  libraries
}

func main() {
	platforms := flag.String("platforms", "", "`os/arch,...` to build for (default: all)")
	out := flag.String("out", "../dist", "empty `directory` for the result")
	flag.Parse()
	if err := run(*platforms, *out); err != nil {
		fmt.Fprintln(os.Stderr, "packaging:", err)
		os.Exit(1)
	}
}

func run(platformList, out string) (err error) {
	platforms, err := parsePlatforms(platformList)
	if err != nil {
		return err
	}
	if left, _ := os.ReadDir(out); len(left) > 0 {
		return fmt.Errorf("%s is not empty: remove it, or choose another DIST", out)
	}
	r := release{out: out}
	if r.scratch, err = os.MkdirTemp("", "chronik-release-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(r.scratch)) }()
	checkout, err := filepath.Abs("..")
	if err != nil {
		return err
	}
	if r.source, err = openSource(checkout, r.scratch); err != nil {
		return err
	}
	if slices.ContainsFunc(platforms, platform.isLinux) {
		if r.debian, err = r.openDebian(filepath.Join(checkout, ".cache/packaging/debian")); err != nil {
			return err
		}
	}
	var g errgroup.Group
	g.Go(func() (err error) { r.manuals, err = r.makeManuals(); return err })
	g.Go(func() (err error) { r.libraries, err = r.makeLibraries(); return err })
	if err := g.Wait(); err != nil {
		return err
	}
	if r.monitoring, err = readTree(filepath.Join(r.dir, "monitoring")); err != nil {
		return err
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return err
	}
	for _, p := range platforms {
		if err := r.writePlatform(p); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
	}
	if err := r.writeChart(); err != nil {
		return err
	}
	return r.writeChecksums()
}

func (r *release) writePlatform(p platform) error {
	b, err := r.build(p)
	if err != nil {
		return err
	}
	var g errgroup.Group
	g.Go(func() error { return r.writeArchive(b) })
	g.Go(func() error { return r.writeSBOM(r.stem(p), b.components) })
	g.Go(func() error { return r.writeWheel(b, r.libraries.python) })
	g.Go(func() error { return r.writeNpmPackage(b, r.libraries.node) })
	g.Go(func() error { return r.writeJar(b, r.libraries.java) })
	if p.isLinux() {
		g.Go(func() error { return r.writeLinuxPackages(b) })
		g.Go(func() error { return r.writeImage(b) })
	}
	return g.Wait()
}

// stem returns the common prefix of a platform's file names.
func (r *release) stem(p platform) string {
	return fmt.Sprintf("chronik_%s_%s_%s", r.version, p.os, p.arch)
}

func (r *release) write(name string, data []byte) error {
	fmt.Fprintf(os.Stderr, "%10d %s\n", len(data), name)
	return os.WriteFile(filepath.Join(r.out, name), data, 0o644)
}

func (r *release) writeChecksums() error {
	all, err := readTree(r.out)
	if err != nil {
		return err
	}
	var sums []byte
	for _, f := range all {
		sums = append(sums, checksumLine(f.name, f.data)...)
	}
	return r.write("SHA256SUMS", sums)
}

// checksumLine returns a line in the format of sha256sum.
func checksumLine(name string, data []byte) string {
	return fmt.Sprintf("%x  %s\n", sha256.Sum256(data), name)
}
