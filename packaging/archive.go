package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"time"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
)

// installed returns the files that archives and Linux packages share, with paths relative to /usr.
func (r *release) installed(b *built) []file {
	return slices.Concat(below("bin", b.programs), below("share", r.manuals),
		below("share/chronik/monitoring", r.monitoring), below("share/doc/chronik", b.licences))
}

func (r *release) writeArchive(b *built) error {
	pack, suffix := tarGzip, ".tar.gz"
	if b.os == "windows" {
		pack, suffix = zipOf, ".zip"
	}
	stem := r.stem(b.platform)
	data, err := pack(below(stem, r.installed(b)), r.time)
	if err != nil {
		return err
	}
	return r.write(stem+suffix, data)
}

var chartVersions = regexp.MustCompile(`(?m)^(version|appVersion): .*$`)

// writeChart does what `helm package` does, so that a release needs no helm.
func (r *release) writeChart() error {
	files, err := readTree(r.asset("chart"))
	if err != nil {
		return err
	}
	for i, f := range files {
		if f.name == "Chart.yaml" {
			files[i].data = chartVersions.ReplaceAll(f.data, []byte("$1: "+r.version))
		}
	}
	// The templates read the dashboard and the alert rules from there.
	data, err := tarGzip(below("chronik", files, below("monitoring", r.monitoring)), r.time)
	if err != nil {
		return err
	}
	return r.write("chronik-"+r.version+".tgz", data)
}

func tarOf(files []file, at time.Time) ([]byte, error) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, f := range withParents(files) {
		h := tar.Header{Typeflag: tar.TypeReg, Name: f.name, Mode: f.mode, Size: int64(len(f.data)), Uid: f.owner, ModTime: at}
		switch {
		case f.directory:
			h.Typeflag, h.Name = tar.TypeDir, f.name+"/"
		case f.link != "":
			h.Typeflag, h.Linkname, h.Mode = tar.TypeSymlink, f.link, 0o777
		}
		if err := w.WriteHeader(&h); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return b.Bytes(), err
}

func tarGzip(files []file, at time.Time) ([]byte, error) {
	data, err := tarOf(files, at)
	if err != nil {
		return nil, err
	}
	return gzipOf(data, at)
}

func gzipOf(data []byte, at time.Time) ([]byte, error) {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.ModTime = at
	_, err := w.Write(data)
	err = errors.Join(err, w.Close())
	return b.Bytes(), err
}

// zipOf returns a zip archive of files, which must all be regular files.
func zipOf(files []file, at time.Time) ([]byte, error) {
	return zipAtLevel(files, at, flate.DefaultCompression)
}

func zipAtLevel(files []file, at time.Time, level int) ([]byte, error) {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	w.RegisterCompressor(zip.Deflate, func(to io.Writer) (io.WriteCloser, error) { return flate.NewWriter(to, level) })
	for _, f := range files {
		h := zip.FileHeader{Name: f.name, Method: zip.Deflate, Modified: at}
		h.SetMode(fs.FileMode(f.mode))
		entry, err := w.CreateHeader(&h)
		if err != nil {
			return nil, err
		}
		if _, err := entry.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return b.Bytes(), err
}
