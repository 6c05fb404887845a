package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const metadataDirSetting = "metadata.log.dir"

// withMetadataDir makes metadata.log.dir the data directory, unless log.dir overrides it from a higher layer. An adoption
// reads Kafka's metadata there, and builds the data directory among the log directories.
func withMetadataDir(g given) (given, error) {
	v, ok := g.get(metadataDirSetting)
	usual := dataDir(g)
	if !ok || g.values["log.dir"].Rank > v.Rank || filepath.Clean(g.text(metadataDirSetting)) == filepath.Clean(usual) {
		return g, nil
	}
	switch owner, err := datadir.ReadOwner(vfs.OS(), usual); {
	case err != nil:
		return g, err
	case owner.Stage == datadir.Native && !owner.LogOnly:
		return g, fmt.Errorf("%s: %s is %s, and the node's metadata is in %s: leave %[2]s out",
			v.Origin, metadataDirSetting, g.text(metadataDirSetting), usual)
	case owner.Stage != datadir.Native && owner.Stage != datadir.Unformatted:
		return g, nil
	}
	placed := layer{"log.dir": v}
	if g.hasAny("log.dir", "log.dirs") {
		placed["log.dirs"] = value{Text: strings.Join(logDirs(g), ","), Origin: cmp.Or(g.values["log.dirs"].Origin, v.Origin), Rank: v.Rank}
	}
	return merge(g.values, placed), nil
}
