package main

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

const (
	// imageUser and startScript are those of Apache Kafka's image.
	imageUser   = 1000
	startScript = "etc/kafka/docker/run"
	entryPoint  = "etc/kafka/docker/entrypoint"
	// confluent has the scripts of Confluent's image, with which most modules of Testcontainers start a broker.
	confluent = "etc/confluent/docker/"
	// applets are the commands of BusyBox that start scripts, health checks and `kubectl cp` use.
	applets = `awk base64 basename cat chmod chown cp cut date df dirname du echo egrep env expr false find grep gzip head
		hostname id ip kill less ln ls mkdir mktemp mv netstat nslookup paste pidof printf ps readlink rm route sed seq sleep
		sort stat tail tar tee test timeout top touch tr true uname uniq wc wget which whoami xargs`
	// standInNames lists the names under which the program chronik acts as one of Kafka's or Confluent's scripts.
	standInNames = "internal/tools/cli/scripts/names.txt"
)

func (r *release) writeImage(b *built) error {
	base, components, err := r.debian.base(b.arch)
	if err != nil {
		return err
	}
	scripts, err := readTree(r.asset("image/scripts"))
	if err != nil {
		return err
	}
	for i := range scripts {
		scripts[i].mode = 0o755
	}
	names, err := os.ReadFile(filepath.Join(r.dir, standInNames))
	if err != nil {
		return err
	}
	files := slices.Concat(base, scripts, skeleton(), scriptLinks(strings.Fields(string(names))),
		below("usr/bin", b.programs), below("usr/share/doc/chronik", b.licences))
	packed, err := tarGzip(files, r.time)
	if err != nil {
		return err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(packed)), nil }
	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return err
	}
	emptyOCI := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	image, err := mutate.ConfigFile(emptyOCI, r.imageConfig(b.platform))
	if err != nil {
		return err
	}
	history := v1.History{Created: v1.Time{Time: r.time}, CreatedBy: "make release"}
	if image, err = mutate.Append(image, mutate.Addendum{Layer: layer, History: history}); err != nil {
		return err
	}
	data, err := r.imageArchive(image, b.platform)
	if err != nil {
		return err
	}
	stem := r.stem(b.platform) + ".image"
	if err := r.write(stem+".tar", data); err != nil {
		return err
	}
	return r.writeSBOM(stem, slices.Concat(components, b.components))
}

// skeleton returns the files that provide the user and the paths of Apache Kafka's image, and those of other images
// that Testcontainers and compose files use.
func skeleton() []file {
	files := []file{
		plain("etc/passwd", []byte("root:x:0:0::/:/bin/bash\nappuser:x:1000:1000::/home/appuser:/bin/bash\n")),
		plain("etc/group", []byte("root:x:0:\nappuser:x:1000:\n")),
		plain("etc/hosts", []byte("127.0.0.1 localhost\n::1 localhost\n")),
		plain("etc/nsswitch.conf", []byte("hosts: files dns\n")),
		plain("etc/chronik-image", []byte("This file tells chronik's programs that they run in its container image.\n")),
		// BusyBox's shell would run its own nc, whatever PATH says.
		{name: "bin/sh", link: "bash"},
		{name: "tmp", mode: 0o1777, directory: true},
		{name: "opt/kafka/config", link: "../../mnt/shared/config"},
		{name: "usr/bin/sh", link: "../../bin/bash"},
		{name: "usr/bin/bash", link: "../../bin/bash"},
		{name: "usr/bin/env", link: "../../bin/busybox"},
		{name: "kafka/bin", link: "../opt/kafka/bin"},
		{name: "bin/nc", link: "../usr/bin/nc"},
		{name: confluent + "launch", link: "run"},
		plain(confluent+"bash-config", nil),
		// Testcontainers edits these two, and writes the third. It appends Kafka's tools to configure, after the exit.
		{name: confluent + "configure", mode: 0o775, owner: imageUser, data: []byte("#!/bin/sh\nexit 0\n")},
		{name: confluent + "ensure", mode: 0o775, owner: imageUser},
		{name: "zookeeper.properties", link: "tmp/zookeeper.properties"},
	}
	// Root's group may write, because OpenShift runs an image as an arbitrary user in that group.
	for _, dir := range [...]string{
		"etc/kafka", "etc/kafka/secrets", "home/appuser", "mnt/shared/config", "opt/kafka", "var/lib/kafka", "var/lib/kafka/data",
		"bitnami", "bitnami/kafka", "bitnami/kafka/data", "opt/bitnami/kafka", "opt/bitnami/kafka/config", "kafka", path.Clean(confluent),
		"kafka/data", "var/lib/redpanda", "var/lib/redpanda/data",
	} {
		files = append(files, file{name: dir, mode: 0o775, directory: true, owner: imageUser})
	}
	for name := range strings.FieldsSeq(applets) {
		files = append(files, file{name: "bin/" + name, link: "busybox"})
	}
	return files
}

// scriptLinks returns the links that put scripts where the images of Apache, Confluent, Bitnami and wurstmeister have them.
// Only the image has these: a package must not hide the scripts of a Kafka on the same machine.
func scriptLinks(standIns []string) (links []file) {
	add := func(target string, names ...string) {
		for _, name := range names {
			if name != target {
				links = append(links, file{name: name, link: strings.Repeat("../", strings.Count(name, "/")) + target})
			}
		}
	}
	everywhere := func(target, name string) {
		for _, dir := range [...]string{"bin/", "usr/bin/", "opt/kafka/bin/", "opt/bitnami/kafka/bin/"} {
			add(target, dir+name)
			if strings.Contains(name, "-") { // cub and ub have no such form
				add(target, dir+name+".sh")
			}
		}
	}
	for _, name := range standIns {
		everywhere("usr/bin/chronik", name)
	}
	for _, name := range [...]string{"kafka-server-start", "kafka-storage", "zookeeper-server-start"} {
		everywhere("usr/bin/"+name, name)
	}
	const bitnami = "opt/bitnami/scripts/kafka/"
	add(startScript, bitnami+"run.sh", "run.sh", "usr/bin/start-kafka.sh", "etc/kafka/docker/launch")
	add(bitnami+"entrypoint.sh", bitnami+"setup.sh", "entrypoint.sh", "__cacert_entrypoint.sh", "docker-entrypoint.sh")
	add("usr/bin/rpk", "usr/bin/redpanda")
	return links
}

// imageConfig returns the image's configuration. The user is numeric, which Kubernetes needs for runAsNonRoot.
func (r *release) imageConfig(p platform) *v1.ConfigFile {
	const label = "org.opencontainers.image."
	return &v1.ConfigFile{
		OS: p.os, Architecture: p.arch, Created: v1.Time{Time: r.time}, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			User: "1000:1000", Entrypoint: []string{"/" + entryPoint}, Cmd: []string{"/" + startScript}, WorkingDir: "/",
			// An arbitrary user has no home of its own.
			Env:          []string{"PATH=/usr/bin:/bin", "HOME=/home/appuser", "KAFKA_HOME=/opt/kafka"},
			ExposedPorts: map[string]struct{}{"9092/tcp": {}},
			Volumes:      map[string]struct{}{"/etc/kafka/secrets": {}, "/mnt/shared/config": {}, "/var/lib/kafka/data": {}},
			Labels: map[string]string{
				label + "title": "chronik", label + "description": summary, label + "source": homepage,
				label + "version": r.version, label + "revision": r.commit,
			},
		},
	}
}

// imageArchive returns the image as a tar of an OCI layout, plus the manifest.json that `docker load` looks for.
func (r *release) imageArchive(image v1.Image, p platform) ([]byte, error) {
	name := "chronik:" + r.version
	dir, err := layout.Write(filepath.Join(r.scratch, "image-"+p.arch), empty.Index)
	if err != nil {
		return nil, err
	}
	// containerd wants the name in full, as Docker expands it.
	names := map[string]string{"org.opencontainers.image.ref.name": r.version, "io.containerd.image.name": "docker.io/library/" + name}
	err = dir.AppendImage(image, layout.WithPlatform(v1.Platform{OS: p.os, Architecture: p.arch}), layout.WithAnnotations(names))
	if err != nil {
		return nil, err
	}
	manifest, err := image.Manifest()
	if err != nil {
		return nil, err
	}
	blob := func(d v1.Descriptor) string { return path.Join("blobs", d.Digest.Algorithm, d.Digest.Hex) }
	forDocker, err := json.Marshal(tarball.Manifest{
		{Config: blob(manifest.Config), RepoTags: []string{name}, Layers: []string{blob(manifest.Layers[0])}},
	})
	if err != nil {
		return nil, err
	}
	files, err := readTree(string(dir))
	if err != nil {
		return nil, err
	}
	return tarOf(append(files, plain("manifest.json", forDocker)), r.time)
}
