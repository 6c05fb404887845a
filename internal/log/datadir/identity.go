package datadir

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/properties"
)

// MetaFile identifies a directory. It has Kafka's format, with additional keys that Kafka ignores:
//
//	version=1
//	software=chronik
//	cluster.id=4L6g3nShT-eMCtK--X86sw
//	node.id=1
//	directory.id=0T2Lw2m4QpaI3uE9v8T1yQ
//
// Kafka's own directories lack the second line. Without that check, chronik would begin a new metadata log beside
// Kafka's partitions, or on top of Kafka's own.
//
// A node with log directories besides its data directory has version 2, so that a build that does not know of them
// does not recreate their partitions empty. The data directory names each, and where it was when the node was last
// started:
//
//	log.directory.dE5xW2vLQ7mTq1kq0pJ9bw=/disk2/chronik
//
// and each of them says that it is one:
//
//	directory.role=log
//
// A directory that was Kafka's has version 3, which Kafka refuses. It has its Stage, and the number of directories that
// were adopted together:
//
//	adoption.stage=adopted
//	adoption.directories=2
//
// MetaCopyFile describes two more lines.
const (
	MetaFile     = "meta.properties"
	software     = "chronik"
	logRole      = "log"
	logDirPrefix = "log.directory."
	// lost is what an operator writes in place of the path of a log directory whose disk is lost.
	lostPath = "lost"

	metaBytesMax = 64 << 10
)

// identity is what MetaFile says.
type identity struct {
	cluster string // "": not known yet
	node    model.NodeID
	id      model.DirectoryID
	// log is set for a log directory that is not the data directory.
	log bool
	// logs has the paths of the log directories by id. Only the data directory has it.
	logs map[model.DirectoryID]string

	stage   Stage
	adopted int // adoption.directories
}

func parseIdentity(text []byte) (identity, error) {
	all, err := properties.Parse(text)
	if err != nil {
		return identity{}, fmt.Errorf("it is not a properties file: %w", err)
	}
	given := make(map[string]string, len(all))
	for _, p := range all {
		given[p.Name] = p.Value
	}
	version, ours := given["version"], given["software"] == software
	if !ours && cmp.Or(version, "0") == "0" && given["broker.id"] != "" {
		return identity{stage: ZooKeeper}, nil
	}
	if version != "1" && (!ours || version != "2" && version != "3") {
		return identity{}, fmt.Errorf("it has version %q, which this build cannot read; is the directory another program's?", version)
	}
	node, err := strconv.ParseInt(given["node.id"], 10, 32)
	if err != nil {
		return identity{}, fmt.Errorf("node.id: %w", err)
	}
	i := identity{cluster: given["cluster.id"], node: model.NodeID(node), logs: make(map[model.DirectoryID]string)}
	if !ours {
		i.stage = Kafka
		return i, nil
	}
	if version == "3" {
		i.stage = Stage(given["adoption.stage"])
		i.adopted, err = strconv.Atoi(given["adoption.directories"])
		if err != nil || i.stage != Moving && i.stage != Building && i.stage != Adopted {
			return identity{}, fmt.Errorf("adoption.stage is %q, and adoption.directories %q", i.stage, given["adoption.directories"])
		}
	}
	if i.id, err = model.ParseUUID(given["directory.id"]); err != nil {
		return identity{}, fmt.Errorf("directory.id: %w", err)
	}
	switch role := given["directory.role"]; role {
	case "":
	case logRole:
		i.log = true
	default:
		return identity{}, fmt.Errorf("directory.role is %q, and this build knows %s", role, logRole)
	}
	for name, path := range given {
		text, ok := strings.CutPrefix(name, logDirPrefix)
		if !ok {
			continue
		}
		id, err := model.ParseUUID(text)
		if err != nil {
			return identity{}, fmt.Errorf("%s: %w", name, err)
		}
		i.logs[id] = path
	}
	return i, nil
}

func (i *identity) format() []byte {
	var b strings.Builder
	version := 1
	if i.log || len(i.logs) > 0 {
		version = 2
	}
	if i.stage != Native {
		version = 3
	}
	fmt.Fprintf(&b, "version=%d\nsoftware=%s\n", version, software)
	if i.stage != Native {
		fmt.Fprintf(&b, "adoption.stage=%s\nadoption.directories=%d\n", i.stage, i.adopted)
	}
	if i.cluster != "" {
		fmt.Fprintf(&b, "cluster.id=%s\n", escapeProperty(i.cluster))
	}
	fmt.Fprintf(&b, "node.id=%d\ndirectory.id=%s\n", i.node, i.id)
	if i.log {
		fmt.Fprintf(&b, "directory.role=%s\n", logRole)
	}
	ids := slices.SortedFunc(maps.Keys(i.logs), func(a, b model.DirectoryID) int { return strings.Compare(a.String(), b.String()) })
	for _, id := range ids {
		fmt.Fprintf(&b, "%s%s=%s\n", logDirPrefix, id, escapeProperty(i.logs[id]))
	}
	return []byte(b.String())
}

// escapeProperty escapes a value for a properties file.
func escapeProperty(value string) string {
	escaped := strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`, "\t", `\t`, "\f", `\f`).Replace(value)
	if strings.HasPrefix(escaped, " ") {
		escaped = `\` + escaped
	}
	return escaped
}
