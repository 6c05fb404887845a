package upgrade

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/test/interop/groups"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// release is a release that clusters are upgraded from, with its error texts for what this build does.
type release struct {
	release     string
	tag, commit string
	// goesBack: the upgrade is taken back once, before it is completed.
	goesBack bool
	// getsStuck: it cannot fill a new replica of a log whose start is inside a batch.
	getsStuck bool
	// trustsBucket: it neither checks nor repairs its bucket, and its restore does not fence the lost cluster.
	trustsBucket bool
	// takesInvalidDefaults: its registry does not check the defaults of a new Avro schema.
	takesInvalidDefaults bool
	// level is the newest of metadata.version that it knows, and levelName what Kafka's tools
	// call it.
	level, levelName string
	// raiseCode and raiseText are an active controller's answer to somebody who wants a later
	// level, once this build has one.
	raiseCode error
	raiseText string
	// ends is why it stops in a cluster of a later level.
	ends string
}

// earlierReleases returns all releases, the oldest first.
func earlierReleases() []release {
	return []release{
		{
			release: "0.1", tag: "v0.1.0", commit: "935b547990f64d18f67e97ae52ed8cd85684c759", level: "29", levelName: "4.2-IV1",
			raiseCode: kerr.UnsupportedVersion, raiseText: "UpdateFeatures is not known to the node that is the active controller",
			ends: fmt.Sprintf("metadata version %d is not supported: this version of chronik knows 1; start a later version", meta.Newest),
		},
		{
			release: "0.2", goesBack: true, tag: "v0.2.0", commit: "e44528fe30e8299e0fc8b906d97edfd74c695c11", level: "30",
			levelName: "4.3-IV0",
			raiseCode: kerr.InvalidUpdateVersion, raiseText: "The controller knows metadata.version 29 (4.2-IV1) to 30 (4.3-IV0).",
			ends: "and this build of chronik knows metadata.version 29 (4.2-IV1) to 30 (4.3-IV0): start release later than this one or later",
		},
		{
			release: "0.3", goesBack: true, getsStuck: true, tag: "v0.3.0", commit: "8b33c1eeb8f67534fa0b70cad904278e4e9dbb1c",
			level: levelTransactions, levelName: nameTransactions,
			raiseCode: kerr.InvalidUpdateVersion, raiseText: "The controller knows metadata.version 29 (4.2-IV1) to 31 (4.4-IV0).",
			ends: "and this build of chronik knows metadata.version 29 (4.2-IV1) to 31 (4.4-IV0): start release later than this one or later",
		},
		{
			release: "0.4", goesBack: true, tag: "v0.4.0", commit: "7fb8b7be1b191730d30bac82440efc7705fb2c05",
			level: levelBuckets, levelName: nameBuckets, trustsBucket: true, takesInvalidDefaults: true,
			raiseCode: kerr.InvalidUpdateVersion, raiseText: "The controller knows metadata.version 29 (4.2-IV1) to 32 (4.4-IV1).",
			ends: "and this build of chronik knows metadata.version 29 (4.2-IV1) to 32 (4.4-IV1): start release later than this one or later",
		},
		{
			release: "0.5", goesBack: true, tag: "v0.5.0", commit: "7fadaa863f7e452d48b52bd2c3b938c09fb130b8",
			level: "33", levelName: "4.4-IV2",
			raiseCode: kerr.InvalidUpdateVersion, raiseText: "The controller knows metadata.version 29 (4.2-IV1) to 33 (4.4-IV2).",
			ends: "and this build of chronik knows metadata.version 29 (4.2-IV1) to 33 (4.4-IV2): start release later than this one or later",
		},
		{
			release: "0.6", goesBack: true, tag: "v0.6.0", commit: "e9f7a504556ee75fb1e9113fbd7a8e39660dce9f",
			level: "34", levelName: "4.5-IV0",
			raiseCode: kerr.InvalidUpdateVersion, raiseText: "The controller knows metadata.version 29 (4.2-IV1) to 34 (4.5-IV0).",
			ends: "and this build of chronik knows metadata.version 29 (4.2-IV1) to 34 (4.5-IV0): start release later than this one or later",
		},
		{
			release: "0.7", goesBack: true, tag: "v0.7.0", commit: "dd84e8d1f351584bfcd7b733f2687960cd753f7b",
			level: "34", levelName: "4.5-IV0",
			raiseCode: kerr.InvalidUpdateVersion, raiseText: "The controller knows metadata.version 29 (4.2-IV1) to 34 (4.5-IV0).",
			ends: "and this build of chronik knows metadata.version 29 (4.2-IV1) to 34 (4.5-IV0): start release later than this one or later",
		},
	}
}

// releasesToTest returns the releases that this run upgrades from, the oldest first.
func releasesToTest(t *toolchain.Tools) []release {
	all := earlierReleases()
	if t.NewestReleaseOnly {
		return all[len(all)-1:]
	}
	return all
}

// hasLevelNow reports whether the release knows this build's newest level. Then there is nothing to raise, and the way back stays open.
func (e release) hasLevelNow() bool { return e.level == levelNow() }

// hasTransactions reports whether the release has transactions, and with them the new group types, ACLs, soft-deleted
// topics and the chronik command.
func (e release) hasTransactions() bool { return e.level >= levelTransactions }

// hasBuckets reports whether the release has tiered storage, and with it mirrors, schemas and the journal.
func (e release) hasBuckets() bool { return e.level >= levelBuckets }

// Install builds the earlier releases from the git history, if there is one.
func Install(ctx context.Context, t *toolchain.Tools) error {
	if err := groups.Install(ctx, t); err != nil {
		return err
	}
	root := t.Checkout()
	if !install.Exists(filepath.Join(root, ".git")) {
		return nil
	}
	t.EarlierServers = nil
	for _, e := range releasesToTest(t) {
		commit, err := e.find(ctx, root)
		if err != nil {
			return err
		}
		// By its commit: what is built of it does not change.
		programs, dir := []string{"chronik-server"}, filepath.Join(t.Cache, "chronik-"+commit[:12])
		if e.hasTransactions() {
			programs = append(programs, "chronik")
		}
		if !install.Exists(dir) {
			if err := buildCommit(ctx, root, commit, dir, programs); err != nil {
				return err
			}
		}
		t.EarlierServers = append(t.EarlierServers, filepath.Join(dir, programs[0]))
	}
	return nil
}

// find is the release's commit in a clone.
func (e release) find(ctx context.Context, root string) (string, error) {
	for _, name := range []string{e.tag, e.commit} {
		out, err := command.Run(ctx, command.Line{Dir: root,
			Args: []string{"git", "rev-parse", "--verify", "--quiet", name + "^{commit}"}})
		if err != nil {
			return "", err
		}
		if out.Code == 0 {
			return strings.TrimSpace(out.Stdout), nil
		}
	}
	return "", fmt.Errorf("this clone has neither the tag %s nor the commit %s, of which the build to upgrade from is made: run "+
		"git fetch --tags --unshallow",
		e.tag, e.commit)
}

// buildCommit builds programs of a commit into a new directory.
func buildCommit(ctx context.Context, root, commit, to string, programs []string) error {
	dir, err := os.MkdirTemp("", "chronik-previous-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	sources, archive, part := filepath.Join(dir, "sources"), filepath.Join(dir, "sources.tar"), to+".part"
	if err := os.Mkdir(sources, 0o700); err != nil {
		return err
	}
	build := []string{"go", "build", "-trimpath", "-buildvcs=false", "-pgo=off", "-o", part + "/"}
	for _, program := range programs {
		build = append(build, "./cmd/"+program)
	}
	for _, step := range []command.Line{
		{Dir: root, Args: []string{"git", "archive", "--format=tar", "-o", archive, commit}},
		{Dir: sources, Args: []string{"tar", "-xf", archive}},
		{Dir: sources, Args: build, Env: []string{"CGO_ENABLED=0"}, Limit: command.InstallMax},
	} {
		if err := command.Succeed(ctx, step); err != nil {
			return err
		}
	}
	return os.Rename(part, to)
}
