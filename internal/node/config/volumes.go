package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/properties"
)

// Where other images keep their data. chronik's image has these directories, so that a new volume
// there belongs to its user.
const (
	imageData    = "/var/lib/kafka/data"
	bitnamiData  = "/bitnami/kafka/data"
	debeziumData = "/kafka/data" // with a directory for each node id
	redpandaData = "/var/lib/redpanda/data"
)

// has reports whether an absolute path may exist. An inaccessible path counts, so that a mount with the wrong owner
// stops startup.
func (s Surroundings) has(path string) bool {
	if s.Root == nil {
		return false
	}
	_, err := fs.Stat(s.Root, strings.TrimPrefix(path, "/"))
	return !errors.Is(err, fs.ErrNotExist)
}

// dataMark is a file in every data directory that chronik has initialised.
const dataMark = "meta.properties"

// storedIn returns a value of the dataMark in a directory, such as cluster.id, or "".
func (s Surroundings) storedIn(dir, name string) string {
	if s.Root == nil {
		return ""
	}
	dir, _ = filepath.Abs(dir)                                                       // it fails only without a working directory
	text, _ := fs.ReadFile(s.Root, path.Join("./", filepath.ToSlash(dir), dataMark)) // the node reports a file that is unusable
	all, _ := properties.Parse(text)
	if i := slices.IndexFunc(all, func(p properties.Property) bool { return p.Name == name }); i >= 0 {
		return all[i].Value
	}
	return ""
}

// hasData reports whether a directory belongs to a cluster. Until then nothing is stored in it.
func (s Surroundings) hasData(dir string) bool { return s.storedIn(dir, "cluster.id") != "" }

// refuseLeftData refuses a KAFKA_ variable that names an empty data directory, while the directory that applies without the variable
// has data. without has the other layers.
func (s Surroundings) refuseLeftData(g, without given) error {
	v, dir, left := cmp.Or(g.values["log.dir"], g.values["log.dirs"]), dataDir(g), dataDir(without)
	if v.Rank != fromKafkaVariable || s.hasData(dir) || !s.hasData(left) {
		return nil
	}
	return fmt.Errorf("%s names %s, which has no data, and there is data in %s: to keep that data, move it or leave %[1]s out; "+
		"to begin anew, move that data from %[3]s to a backup", v.Origin, dir, left)
}

// mountedFile returns the configuration file that is mounted for the image of Apache, Bitnami or Debezium, or "". It refuses one that
// replaces a file of another image, since only that image's command says which of its files counts.
func (s Surroundings) mountedFile() (string, error) {
	const name, usual = "server.properties", "/mnt/shared/config/server.properties"
	for _, file := range [...]string{usual, s.bitnamiFile(name), "/kafka/config/" + name} {
		if file != "" && s.has(file) {
			return file, nil
		}
	}
	for _, dir := range [...]string{"/opt/kafka/config", "/opt/kafka/config/kraft", "/etc/kafka", "/etc/kafka/kraft", "/etc/kafka/docker"} {
		for _, file := range [...]string{path.Join(dir, name), path.Join(dir, "kafka.properties")} {
			if s.Root != nil && s.hasText(file) {
				return "", fmt.Errorf("%s would be ignored: set %s=%[1]s, mount the file at %[3]s instead, or remove it", file, configVariable, usual)
			}
		}
	}
	return "", nil
}

// hasText reports whether a path is a file that is not empty.
func (s Surroundings) hasText(file string) bool {
	info, err := fs.Stat(s.Root, file[1:])
	return err == nil && info.Mode().IsRegular() && info.Size() > 0
}

// volume is a mount in which another image keeps its data.
type volume struct{ mount, data string }

// volumes returns the mounts that were made for the data of another image, the preferred one first.
func (s Surroundings) volumes(node string) []volume {
	if s.Root == nil || !s.inImage() {
		return nil
	}
	var all []volume
	for _, v := range [...]volume{
		{"/tmp/kafka-logs", "/tmp/kafka-logs"}, {"/tmp/kraft-combined-logs", "/tmp/kraft-combined-logs"},
		{bitnamiData, bitnamiData}, {"/bitnami/kafka", bitnamiData}, {"/bitnami", bitnamiData}, {"/kafka", "/kafka/kafka-logs"},
		{debeziumData, path.Join(debeziumData, cmp.Or(node, "1"))}, {redpandaData, redpandaData}, {path.Dir(redpandaData), redpandaData},
	} {
		// The image has no such directory in /tmp, so one that exists is in a volume.
		if s.isMounted(v.mount) || strings.HasPrefix(v.data, "/tmp/") && s.has(v.data) {
			all = append(all, v)
		}
	}
	return all
}

func (s Surroundings) isMounted(place string) bool { return s.mounts()[place] != "" }

// mounts returns, for each mount point, the directory that is mounted there, within its file system.
func (s Surroundings) mounts() map[string]string {
	if s.Root == nil {
		return nil
	}
	mountinfo, _ := fs.ReadFile(s.Root, "proc/self/mountinfo") // none: nothing is known to be mounted
	const placeField = 4
	all := make(map[string]string)
	for line := range strings.Lines(string(mountinfo)) {
		if fields := strings.Fields(line); len(fields) > placeField {
			all[fields[placeField]] = fields[placeField-1]
		}
	}
	return all
}

// defaultData returns the image's log.dirs: a volume of another image, if there is one. A node that has its data in
// imageData stays there, since an earlier release did not know every such volume.
func (s Surroundings) defaultData(node string) string {
	hasData := func(dir string) bool { return s.has(path.Join(dir, dataMark)) }
	switch all := s.volumes(node); {
	case len(all) == 0, hasData(imageData) && (all[0].data == bitnamiData || all[0].mount == debeziumData || !hasData(all[0].data)):
		return imageData
	default:
		return all[0].data
	}
}

// refuseRedpandasData refuses a directory in which Redpanda has kept its data, before anything is written there.
func (s Surroundings) refuseRedpandasData(g given) error {
	if s.Root == nil {
		return nil
	}
	for _, dir := range items(g.values["log.dirs"].Text + "," + g.values["log.dir"].Text) {
		if _, err := fs.Stat(s.Root, path.Join("./", dir, "redpanda/controller")); err == nil {
			return fmt.Errorf("%s holds Redpanda's data, which chronik cannot read and has not changed: mount an empty volume there. "+
				"chronik mirror copies the topics of a running Redpanda", dir)
		}
	}
	return nil
}

var (
	// anonymousVolume matches the directory of a volume that the container engine has made by itself, as it does for imageData.
	anonymousVolume = regexp.MustCompile(`/[0-9a-f]{64}(/_data)?$`)
	// dataPlace matches the mount points whose names suggest a broker's data, unless otherPlace does too.
	dataPlace  = regexp.MustCompile(`(?i)(kafka|kraft|broker|chronik|data|storage|persist|volume)[^/]*$`)
	otherPlace = regexp.MustCompile(`(?i)^/(var/log|etc|proc|sys|dev|run)/|(secret|conf|cert|ssl|jmx|script|plugin)[^/]*$`)
)

// misplacedData says for each volume that would stay empty, or else for each directory that lacks a volume while others have one, what
// to change. A volume at the data path of an image counts, unless it has other files and the data is on a volume too. An empty one
// at a dataPlace counts if the data is on none.
func (s Surroundings) misplacedData(g given, c *Config) (all []string) {
	if !s.inImage() {
		return nil
	}
	mounts, places := s.mounts(), map[string]string{imageData: imageData}
	for _, v := range s.volumes(fmt.Sprint(c.NodeID)) {
		places[v.mount] = v.data
	}
	isVolume := func(mount string) bool { return mount != "/" && !anonymousVolume.MatchString(mounts[mount]) }
	dirs := slices.Compact(append([]string{c.DataDir}, c.LogDirs...))
	bare := slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool {
		for dir = path.Join("/", dir); dir != "/" && mounts[dir] == ""; {
			dir = path.Dir(dir)
		}
		return isVolume(dir)
	})
	if len(bare) > 0 && len(bare) < len(dirs) {
		return []string{fmt.Sprintf("%s is on no volume, and would be lost with the container, unlike the node's other data: "+
			"mount a volume there, or correct %s", bare[0], strings.Join(dirOrigins(g), " and "))}
	}
	for _, mount := range slices.Sorted(maps.Keys(mounts)) {
		data, known := places[mount]
		holds := slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(path.Join("/", dir)+"/", mount+"/") })
		switch {
		case !isVolume(mount):
			continue
		case known && !holds && len(bare) == 0 && s.isEmpty(mount):
			all = append(all, fmt.Sprintf("the volume at %s gets no data, which goes to another volume, at %s: remove one of the two",
				mount, c.DataDir))
			continue
		case known && !holds && len(bare) > 0:
		case !known && len(bare) > 0 && dataPlace.MatchString(mount) && !otherPlace.MatchString(mount) &&
			(!holds || mount == path.Dir(imageData)) && s.isEmpty(mount):
			data = path.Join(mount, "kafka-logs") // the volume that the image has at imageData hides one above it
		default:
			continue
		}
		remedy := "set KAFKA_LOG_DIRS=" + data
		if others := slices.DeleteFunc(dirOrigins(g), func(origin string) bool { return origin == "KAFKA_LOG_DIRS" }); len(others) > 0 {
			remedy += " in place of " + strings.Join(others, " and ")
		}
		all = append(all, fmt.Sprintf("the volume at %s gets no data, which goes to %s: %s, or mount the volume at %[2]s", mount, c.DataDir, remedy))
	}
	return all
}

// dirOrigins returns where the user has named the node's directories.
func dirOrigins(g given) (all []string) {
	for _, name := range [...]string{"log.dir", "log.dirs"} {
		if v, ok := g.get(name); ok && v.Rank != fromDefault && !slices.Contains(all, v.Origin) {
			all = append(all, v.Origin)
		}
	}
	return all
}

// isEmpty reports whether a path is a directory without any file that the node can see.
func (s Surroundings) isEmpty(dir string) bool {
	empty := true
	_ = fs.WalkDir(s.Root, dir[1:], func(_ string, entry fs.DirEntry, _ error) error { // nobody may read lost+found
		if empty = entry == nil || entry.IsDir(); !empty {
			return fs.SkipAll
		}
		return nil
	})
	return empty
}

// checkVolumes stops a new node whose data is misplaced. A node with data gets warnings: to change its settings one has to
// replace the container, which would destroy that data unless it is copied out first.
func (s Surroundings) checkVolumes(g given, c *Config) {
	for _, unused := range s.misplacedData(g, c) {
		if s.hasData(c.DataDir) {
			c.Warnings = append(c.Warnings, unused+"; first stop the node, and copy its data to the volume")
		} else {
			c.Refusals = append(c.Refusals, unused)
		}
	}
}
