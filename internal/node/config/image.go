package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
)

const (
	// imageVariable is set by the start script of chronik's image. The node then has the
	// defaults of Apache Kafka's image.
	imageVariable    = environmentPrefix + "IN_IMAGE"
	logLevelVariable = kafkaPrefix + "LOG4J_ROOT_LOGLEVEL"
	// imageAddress is what a node advertises if no setting has an address.
	imageAddress = "PLAINTEXT://localhost:9092"
)

// clusterIDVariables give the id of the cluster: that of Apache Kafka's image, and then those of Bitnami's.
var clusterIDVariables = [...]string{"CLUSTER_ID", kafkaPrefix + "CLUSTER_ID", kafkaPrefix + "KRAFT_CLUSTER_ID"}

func (s Surroundings) inImage() bool { return lookupEnvironment(s.Environ, imageVariable) == "true" }

// isReadInImage reports whether a variable is no setting, but has a meaning in the image.
func isReadInImage(variable string) bool {
	return slices.Contains([]string{logLevelVariable, firstTopicsVariable, topicSeparatorVariable, redpandaVariable}, variable) ||
		bitnamiVariables.MatchString(variable)
}

// clusterID returns the id that the variables give the cluster of a data directory, or "". As in Bitnami's image, its variables
// apply only to a new directory.
func (s Surroundings) clusterID(dir string) (string, error) {
	var id value
	for _, variable := range clusterIDVariables {
		v := s.variable(variable)
		if !isClusterID(v.Text) {
			continue
		}
		if id.Text != "" && id.Text != v.Text {
			return "", fmt.Errorf("%s and %s both give the cluster's id, and differ; leave one of them out", id.Origin, v.Origin)
		}
		id = cmp.Or(id, v)
	}
	stored := s.storedIn(dir, "cluster.id")
	switch {
	case stored == "" || model.SameClusterID(stored, id.Text):
		return id.Text, nil
	case id.Origin == clusterIDVariables[0]:
		return "", fmt.Errorf("%s is %s, and %s has the data of cluster %s: to keep that data, set %[1]s=%[4]s; "+
			"for another cluster, use an empty data directory", id.Origin, id.Text, dir, stored)
	}
	return "", nil
}

// isClusterID reports whether a text has the form of a Kafka cluster id. Other software sets CLUSTER_ID too, and two
// clusters must not share an id by accident.
func isClusterID(text string) bool {
	_, err := model.ParseUUID(text)
	return err == nil && !strings.ContainsAny(text, "\r\n") // base64 skips these
}

// imageDefaults returns the lowest layer in the container image. It sets only what no other layer sets, under any name.
func imageDefaults(s Surroundings, others []layer) layer {
	said := func(names ...string) bool {
		return slices.ContainsFunc(others, func(l layer) bool { return given{values: l}.hasAny(names...) })
	}
	l, g := make(layer), merge(others...)
	set := func(name, text string) { l[name] = value{Text: text, Origin: "the image", Rank: fromDefault} }
	if !said("listeners") { // a published port does not reach the container's loopback
		set("listeners", "PLAINTEXT://:9092")
		// Clients of several brokers cannot find them all at localhost.
		if !said("advertised.listeners", "advertised.addr", "kafka.port") && strings.TrimSpace(g.values["process.roles"].Text) != "broker" {
			set("advertised.listeners", imageAddress)
		}
	}
	unmapped := !strings.Contains(","+strings.ToUpper(g.values[protocolMapSetting].Text), ",CONTROLLER:")
	if v := g.values["listeners"]; strings.Contains(","+v.Text, ",CONTROLLER://") && (v.Origin == bitnamiPrefix+"LISTENERS" || unmapped) {
		set("controller.listener.names", "CONTROLLER") // the default of Debezium's image, and of Bitnami's until Kafka 3.4
	}
	maps.Copy(l, s.defaultDirs(g, brokerID(g)))
	if level := levelOfLog4j(lookupEnvironment(s.Environ, logLevelVariable)); level != "" {
		set("log.level", level)
	}
	return l
}

// defaultDirs returns the image's log.dirs as a layer, unless g names a directory.
func (s Surroundings) defaultDirs(g given, node string) layer {
	if g.hasAny("log.dir", "log.dirs") {
		return nil
	}
	return layer{"log.dirs": {Text: s.defaultData(node), Origin: "the image", Rank: fromDefault}}
}

// levelOfLog4j returns the log.level nearest to a Log4j level, or "" if the text is not one.
func levelOfLog4j(text string) string {
	switch level := strings.ToLower(text); level {
	case "all", "trace":
		return "debug"
	case "debug", "info", "warn", "error":
		return level
	case "fatal", "off":
		return "error"
	}
	return ""
}
