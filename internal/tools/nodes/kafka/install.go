package kafka

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/install"
)

// Tools are the jars of one Kafka release.
type Tools struct {
	// oldVersion is the release if it is not the one in the pom, and otherwise empty.
	oldVersion string
	jars       string // a directory
	sources    string // test/clients
	// archive is the path of a class data sharing archive, which cuts a JVM's start from 1.4 s to 0.5 s. It is valid for one
	// set of jars.
	archive string
	classes string   // our compiled Java programs
	plugins []string // directories of classes that brokers get
}

// Install gets the release that the pom names.
func Install(ctx context.Context, p *install.Place) (*Tools, error) {
	t, err := installJars(ctx, p, "kafka", "kafka", "")
	if err != nil {
		return nil, err
	}
	t.archive = filepath.Join(filepath.Dir(t.jars), "tools.jsa")
	return t, nil
}

// InstallVersion gets an older release, without the logging backend that it may bring along.
func InstallVersion(ctx context.Context, p *install.Place, version string) (*Tools, error) {
	return installJars(ctx, p, "kafka", "kafka-"+version, version, "-Dkafka.version="+version,
		"-DexcludeArtifactIds=slf4j-reload4j,reload4j")
}

// InstallWithZooKeeper gets the broker of a release before 4.0, and a release of ZooKeeper. Both log through slf4j-simple.
func InstallWithZooKeeper(ctx context.Context, p *install.Place, version, zooKeeper string) (*Tools, error) {
	return installJars(ctx, p, "zookeeper", "kafka-"+version+"-zookeeper-"+zooKeeper, version, "-Dkafka.version="+version,
		"-Dzookeeper.version="+zooKeeper, "-DexcludeArtifactIds=slf4j-log4j12,slf4j-reload4j,logback-classic,logback-core")
}

// InstallMirrorMaker gets MirrorMaker 2, and nothing else.
func InstallMirrorMaker(ctx context.Context, p *install.Place) (*Tools, error) {
	return installJars(ctx, p, "mirror", "mirror", "")
}

// InstallAvro gets Apache Avro, and nothing of Kafka.
func InstallAvro(ctx context.Context, p *install.Place) (*Tools, error) {
	return installJars(ctx, p, "avro", "avro", "")
}

// InstallSchemaClient gets Confluent's client of the Schema Registry, and Kafka's clients.
func InstallSchemaClient(ctx context.Context, p *install.Place) (*Tools, error) {
	return installJars(ctx, p, "schemas/java", "schemas/java", "")
}

// InstallStreams gets Kafka Streams, and nothing else.
func InstallStreams(ctx context.Context, p *install.Place) (*Tools, error) {
	return installJars(ctx, p, "streams", "streams", "")
}

// InstallTestKit gets Kafka's embedded test cluster, and its clients.
func InstallTestKit(ctx context.Context, p *install.Place) (*Tools, error) {
	return installJars(ctx, p, "testkit", "testkit", "")
}

// InstallSpark gets Spark SQL and its Kafka connector.
func InstallSpark(ctx context.Context, p *install.Place) (*Tools, error) {
	return installJars(ctx, p, "spark", "spark", "")
}

// InstallDebezium gets Debezium's PostgreSQL connector, and returns the plugin.path on which Kafka Connect finds it.
func InstallDebezium(ctx context.Context, p *install.Place) (string, error) {
	plugin, err := installJars(ctx, p, "debezium", "debezium", "")
	if err != nil {
		return "", err
	}
	return filepath.Dir(plugin.jars), nil
}

// installJars downloads the dependencies of the pom in the directory source of test/clients.
func installJars(ctx context.Context, p *install.Place, source, name, older string, args ...string) (*Tools, error) {
	if err := errors.Join(p.Need(ctx, "javac", "default-jdk-headless"), p.Need(ctx, "mvn", "maven")); err != nil {
		return nil, err
	}
	pom := filepath.Join(p.Sources, source, "pom.xml")
	dir, err := p.Installed(name, pom, func(dir string) error {
		line := append([]string{"mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies",
			"-DoutputDirectory=" + filepath.Join(dir, "jars")}, args...)
		return command.Succeed(ctx, command.Line{Limit: command.InstallMax, Args: line})
	})
	if err != nil {
		return nil, err
	}
	return &Tools{oldVersion: older, jars: filepath.Join(dir, "jars"), sources: p.Sources}, nil
}

// Release returns the Kafka version, taken from the name of the client jar.
func (t *Tools) Release() (string, error) {
	jar, err := t.clientJar()
	return strings.TrimSuffix(strings.TrimPrefix(filepath.Base(jar), clientJarPrefix), ".jar"), err
}

// clientJarPrefix is the name of the client jar up to its version.
const clientJarPrefix = "kafka-clients-"

func (t *Tools) clientJar() (string, error) {
	jars, err := filepath.Glob(filepath.Join(t.jars, clientJarPrefix+"*[0-9].jar")) // not those of its tests
	if err != nil || len(jars) != 1 {
		return "", errors.Join(fmt.Errorf("%d %s jars", len(jars), strings.TrimSuffix(clientJarPrefix, "-")), err)
	}
	return jars[0], nil
}

// CompilePrograms compiles our Java programs against the client.
func (t *Tools) CompilePrograms(ctx context.Context, p *install.Place) (err error) {
	t.classes, err = t.Compile(ctx, p, filepath.Join(p.Sources, "java"), "java-classes")
	return err
}

// Compile compiles the Java programs in sources against the jars, into the cache directory name.
func (t *Tools) Compile(ctx context.Context, p *install.Place, sources, name string) (classes string, err error) {
	programs, err := filepath.Glob(filepath.Join(sources, "*.java"))
	if err != nil {
		return "", err
	}
	classes = filepath.Join(p.Cache, name)
	args := []string{"javac", "-Xlint:all,-serial", "-Werror", "-proc:none", "-cp", filepath.Join(t.jars, "*"), "-d", classes}
	return classes, command.Succeed(ctx, command.Line{Args: append(args, programs...), Limit: command.InstallMax})
}

// Java returns the start of a java command line with the given heap size, and with classes and Kafka's jars on the class
// path.
func (t *Tools) Java(heap string, classes ...string) []string {
	return []string{"java", "-Xmx" + heap, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-Dlog4j2.configurationFile=" + filepath.Join(t.sources, "kafka", "log4j2.properties"),
		"-cp", strings.Join(append(classes, filepath.Join(t.jars, "*")), string(filepath.ListSeparator))}
}
