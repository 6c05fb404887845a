package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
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

// mountedFile returns the configuration file that is mounted for the image of Apache or Bitnami, or "".
func (s Surroundings) mountedFile() string {
	for _, dir := range [...]string{"/mnt/shared/config", "/bitnami/kafka/config", "/opt/bitnami/kafka/config"} {
		if file := dir + "/server.properties"; s.has(file) {
			return file
		}
	}
	return ""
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

func (s Surroundings) isMounted(place string) bool { return s.mountSource(place) != "" }

// mountSource returns the directory that is mounted at a place, within its file system, or "".
func (s Surroundings) mountSource(place string) string {
	if s.Root == nil {
		return ""
	}
	mountinfo, _ := fs.ReadFile(s.Root, "proc/self/mountinfo") // none: nothing is known to be mounted
	const placeField = 4
	for line := range strings.Lines(string(mountinfo)) {
		if fields := strings.Fields(line); len(fields) > placeField && fields[placeField] == place {
			return fields[placeField-1]
		}
	}
	return ""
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

// anonymousVolume matches the directory of a volume that the container engine has made by itself, as it does for imageData.
var anonymousVolume = regexp.MustCompile(`/[0-9a-f]{64}(/_data)?$`)

// unusedVolumes warns of each volume for data that holds none of the node's directories.
func (s Surroundings) unusedVolumes(c *Config) []string {
	var all []string
	volumes := s.volumes(fmt.Sprint(c.NodeID))
	if source := s.mountSource(imageData); s.inImage() && source != "" && !anonymousVolume.MatchString(source) {
		volumes = append(volumes, volume{imageData, imageData})
	}
	for _, v := range volumes {
		holds := func(dir string) bool { return strings.HasPrefix(path.Join("/", dir)+"/", v.mount+"/") }
		if !holds(c.DataDir) && !slices.ContainsFunc(c.LogDirs, holds) {
			all = append(all, fmt.Sprintf("the volume at %s gets no data, which is in %s: mount a volume there, "+
				"or move the data to %s and name that in KAFKA_LOG_DIRS", v.mount, c.DataDir, v.data))
		}
	}
	return all
}
