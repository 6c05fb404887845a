package config

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/model"
)

const (
	// imageVariable is set by the start script of chronik's image. The node then has the
	// defaults of Apache Kafka's image.
	imageVariable     = environmentPrefix + "IN_IMAGE"
	clusterIDVariable = "CLUSTER_ID"
	logLevelVariable  = kafkaPrefix + "LOG4J_ROOT_LOGLEVEL"

	imageFile = "/mnt/shared/config/server.properties"
	imageData = "/var/lib/kafka/data"
)

func (s Surroundings) inImage() bool { return lookupEnvironment(s.Environ, imageVariable) == "true" }

// has reports whether an absolute path may exist. One that cannot be looked at counts, so that
// a mount with the wrong owner stops the start.
func (s Surroundings) has(path string) bool {
	if s.Root == nil {
		return false
	}
	_, err := fs.Stat(s.Root, strings.TrimPrefix(path, "/"))
	return !errors.Is(err, fs.ErrNotExist)
}

// isClusterID reports whether a text has the form of Kafka's ids. Other software sets a
// CLUSTER_ID too, and two clusters must not share an id by accident.
func isClusterID(text string) bool {
	_, err := model.ParseUUID(text)
	return err == nil && !strings.ContainsAny(text, "\r\n") // base64 skips these
}

// imageDefaults is the weakest layer in the image. It has only what no other layer says,
// under whichever name.
func imageDefaults(s Surroundings, others []layer) layer {
	said := func(names ...string) bool {
		return slices.ContainsFunc(others, func(l layer) bool { return given{values: l}.hasAny(names...) })
	}
	l := make(layer)
	set := func(name, text string) { l[name] = value{Text: text, Origin: "the image", Rank: fromDefault} }
	if !said("listeners") { // a published port does not reach the container's loopback
		set("listeners", "PLAINTEXT://:9092")
		if !said("advertised.listeners", "advertised.addr", "kafka.port") {
			set("advertised.listeners", "PLAINTEXT://localhost:9092")
		}
	}
	if !said("log.dir", "log.dirs") {
		set("log.dirs", imageData)
		// Kafka's image writes to one of these. Ours has neither, so one that exists is a volume.
		for _, dir := range [...]string{"/tmp/kraft-combined-logs", "/tmp/kafka-logs"} {
			if s.has(dir) {
				set("log.dirs", dir)
			}
		}
	}
	if level := levelOfLog4j(lookupEnvironment(s.Environ, logLevelVariable)); level != "" {
		set("log.level", level)
	}
	return l
}

// levelOfLog4j is the log.level nearest to a level of Log4j's; "": the text is none.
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
