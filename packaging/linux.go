package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

// packageFormat is what differs between .deb and .rpm.
type packageFormat struct {
	suffix   string
	packager nfpm.Packager
	useradd  string // the dependency that provides useradd
	zsh      string // where zsh looks for completions
}

func (r *release) writeLinuxPackages(b *built) error {
	for _, format := range [...]packageFormat{
		{".deb", deb.Default, "passwd", "zsh/vendor-completions"},
		{".rpm", rpm.DefaultRPM, "/usr/sbin/useradd", "zsh/site-functions"},
	} {
		contents, err := r.packageContents(b, format)
		if err != nil {
			return err
		}
		info := nfpm.WithDefaults(&nfpm.Info{
			Name: "chronik", Arch: b.arch, Version: r.version, Release: "1", MTime: r.time, Section: "net", Priority: "optional",
			Description: summary + "\nThe broker chronik-server, its systemd service, and the command line chronik.",
			Maintainer:  "The chronik maintainers", Homepage: homepage, License: licence, DisableGlobbing: true,
			Depends: []string{format.useradd}, Recommends: []string{"ca-certificates"}, Contents: contents,
			RPM: nfpm.RPM{BuildHost: "reproducible"},
			Scripts: nfpm.Scripts{
				PostInstall: r.asset("linux/after-install"), PreRemove: r.asset("linux/before-remove"),
				PostRemove: r.asset("linux/after-remove"),
			},
		})
		var data bytes.Buffer
		if err := format.packager.Package(info, &data); err != nil {
			return fmt.Errorf("pack the %s: %w", format.suffix, err)
		}
		if err := r.write(r.stem(b.platform)+format.suffix, data.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// packageContents lists a package's files, and stages them on disk, because nfpm reads them from there.
func (r *release) packageContents(b *built, format packageFormat) (files.Contents, error) {
	var all files.Contents
	add := func(kind, source, target string, mode int64) {
		all = append(all, &files.Content{
			Type: kind, Source: source, Destination: target, FileInfo: &files.ContentFileInfo{Mode: fs.FileMode(mode), MTime: r.time},
		})
	}
	add(files.TypeDir, "", "/usr/share/chronik", 0o755)
	add(files.TypeDir, "", "/usr/share/chronik/monitoring", 0o755)
	add(files.TypeDir, "", "/usr/share/doc/chronik", 0o755)
	add(files.TypeConfigNoReplace, r.asset("linux/server.properties"), "/etc/chronik/server.properties", 0o644)
	add(files.TypeFile, r.asset("linux/chronik.service"), "/usr/lib/systemd/system/chronik.service", 0o644)
	for i, f := range below("/usr", r.installed(b)) {
		staged := filepath.Join(r.scratch, "staged-"+strconv.Itoa(i))
		if err := os.WriteFile(staged, f.data, 0o600); err != nil {
			return nil, err
		}
		add(files.TypeFile, staged, strings.Replace(f.name, "zsh/site-functions", format.zsh, 1), f.mode)
	}
	return all, nil
}
