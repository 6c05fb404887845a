package main

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// debian is the directory of the Debian packages from which the image takes files.
type debian string

// openDebian downloads the packages once. A tagged release must use the pinned versions. A snapshot takes
// what apt offers, because mirrors drop a version when the next one comes.
func (r *release) openDebian(dir string) (debian, error) {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		if _, err := output(r.dir, nil, r.asset("image/fetch-debian"), dir); err != nil {
			return "", err
		}
	}
	if r.isSnapshot() {
		return debian(dir), nil
	}
	pinned, err := os.ReadFile(r.asset("image/debian.sha256"))
	if err != nil {
		return "", err
	}
	all, err := readTree(dir)
	for _, f := range all {
		if !strings.Contains(string(pinned), checksumLine(f.name, f.data)) {
			return "", fmt.Errorf("%s is not pinned in packaging/image/debian.sha256: "+
				"put the pinned files into %s, or update the pins before you tag (docs/internals/packages.md)", f.name, dir)
		}
	}
	return debian(dir), err
}

// debianPackage is an unpacked .deb file.
type debianPackage struct {
	component
	origin string // the control fields that identify its sources
	files  []file // regular files only
}

// read unpacks a package. apt names its file name_version_arch.deb.
func (d debian) read(name, arch string) (debianPackage, error) {
	found, _ := fs.Glob(os.DirFS(string(d)), name+"_*_"+arch+".deb") // the pattern is valid
	if len(found) != 1 {
		return debianPackage{}, fmt.Errorf("%s has %d files of %s for %s: remove it to have them downloaded again", d, len(found), name, arch)
	}
	archive := filepath.Join(string(d), found[0])
	version, versionErr := output("", nil, "dpkg-deb", "--showformat=${Version}", "--show", archive)
	origin, originErr := output("", nil, "dpkg-deb", "--field", archive, "Package", "Version", "Source", "Built-Using")
	content, contentErr := output("", nil, "dpkg-deb", "--fsys-tarfile", archive)
	if err := errors.Join(versionErr, originErr, contentErr); err != nil {
		return debianPackage{}, err
	}
	purl := "pkg:deb/debian/" + name + "@" + url.QueryEscape(version) + "?arch=" + arch
	p := debianPackage{origin: origin, component: component{"library", name, version, purl}}
	for entries := tar.NewReader(strings.NewReader(content)); ; {
		h, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return p, nil
		} else if err != nil {
			return p, fmt.Errorf("read %s: %w", archive, err)
		}
		data, err := io.ReadAll(entries)
		if err != nil {
			return p, fmt.Errorf("read %s: %w", archive, err)
		}
		if h.Typeflag == tar.TypeReg {
			p.files = append(p.files, file{name: path.Clean(h.Name), mode: h.Mode, data: data})
		}
	}
}

// base returns the image's files from Debian: the shells that Testcontainers needs to start a broker,
// CA certificates for HTTPS to OAuth providers, and their licences. The shells link libc6 statically.
func (d debian) base(arch string) (files []file, components []component, err error) {
	var authorities []byte
	origins := "This image has unchanged files of these Debian packages. Debian publishes their sources.\n"
	for _, from := range [...][2]string{
		{"base-files", arch}, {"bash-static", arch}, {"busybox-static", arch}, {"ca-certificates", "all"}, {"libc6", arch},
	} {
		p, err := d.read(from[0], from[1])
		if err != nil {
			return nil, nil, err
		}
		if p.Name != "libc6" { // only its licence is taken; the shells' Built-Using field names the linked version
			components, origins = append(components, p.component), origins+"\n"+p.origin
		}
		for _, f := range p.files {
			switch dir, name := path.Split(strings.TrimPrefix(f.name, "usr/")); {
			case dir == "bin/" && (name == "bash-static" || name == "busybox"):
				f.name = dir + strings.TrimSuffix(name, "-static")
				files = append(files, f)
			case dir == "share/ca-certificates/mozilla/":
				authorities = append(append(authorities, f.data...), '\n')
			case dir == "share/common-licenses/", dir == "share/doc/"+p.Name+"/" && name == "copyright":
				files = append(files, f)
			}
		}
	}
	files = append(files, plain("etc/ssl/certs/ca-certificates.crt", authorities), plain("usr/share/doc/debian-sources", []byte(origins)))
	return files, components, nil
}
