package kafka

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
)

// JVM is a java command line up to the main class, with Kafka's jars on its class path. Tools.Java returns one.
type JVM []string

// Format returns the command that formats a broker's log directories. properties is the path of its configuration.
func (j JVM) Format(clusterID, properties string) command.Line {
	args := append(slices.Clone(j), "kafka.tools.StorageTool", "format", "--ignore-formatted", "-t", clusterID, "-c", properties)
	return command.Line{Name: "storage format", Args: args}
}

// Broker returns the command line of a broker.
func (j JVM) Broker(properties string) []string {
	return append(slices.Clone(j), "kafka.Kafka", properties)
}

// Format returns the command that formats a broker's log directories, in a JVM that starts fast.
func (t *Tools) Format(clusterID, properties string) command.Line {
	return JVM(append(t.java(), "-cp", filepath.Join(t.jars, "*"))).Format(clusterID, properties)
}

// Broker returns the command line of a broker.
func (t *Tools) Broker(properties string) []string { return t.server().Broker(properties) }

// server returns a JVM with the compilers, collector and heap size of Kafka's start script.
func (t *Tools) server() JVM {
	return JVM{"java", "-Xmx1g", "-Xms1g", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
		"-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15",
		"-Dlog4j2.configurationFile=" + filepath.Join(t.sources, "kafka", "log4j2.properties"),
		"-cp", strings.Join(append([]string{filepath.Join(t.jars, "*")}, t.plugins...), string(filepath.ListSeparator))}
}

// WithPlugins returns a copy whose brokers also have the classes in these directories.
func (t *Tools) WithPlugins(classes ...string) *Tools {
	with := *t
	with.plugins = classes
	return &with
}

const mirrorMakerClass = "org.apache.kafka.connect.mirror.MirrorMaker"

// MirrorMaker returns the command line of MirrorMaker 2 with the given configuration file, in a JVM that starts fast.
func (t *Tools) MirrorMaker(properties string) []string {
	return append(t.Java("512m"), mirrorMakerClass, properties)
}

// MirrorMakerServer is MirrorMaker in a broker's JVM, which a measurement needs: only that has the optimizing compiler.
func (t *Tools) MirrorMakerServer(properties string) []string {
	return append(t.server(), mirrorMakerClass, properties)
}
