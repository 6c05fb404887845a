package meta

import (
	"fmt"
	"strconv"

	"github.com/chronik/chronik/internal/platform/printable"
)

// Version is a version of the metadata's record formats and their meaning: 1, 2 and so on. It is 0 in a cluster that
// has not been initialised.
//
// A record or field is written only once the version that introduced it is in force (Record.since, layoutOf). All
// nodes therefore hold the same image, including those of an earlier release, which would otherwise skip a field and
// drop it from their snapshots. Released records and fields never change.
type Version int16

// The metadata versions. Each has a row in releases.
const (
	Version1 Version = 1
	Version2 Version = 2
	// Version3 adds transactions, ACLs, SCRAM credentials, quotas, delegation tokens, consumer, share and streams
	// groups, and soft-deleted topics.
	Version3 Version = 3
	// Version4 covers what release 0.4 adds to the metadata and to the files of a log.
	Version4 Version = 4
	// Version5 covers what release 0.5 adds to the metadata and to the files of a node.
	Version5 Version = 5
	// Version6 adds the settings that release 0.6 stores.
	Version6 Version = 6
	// Version7 adds the settings that nodes declare.
	Version7 Version = 7
)

const (
	// Oldest is the first version. Its logs and snapshots, like those of every later one, can be read.
	Oldest = Version1
	// Required is the oldest version under which a node serves. The first registration migrates older metadata to it
	// (controller.RegisterBroker).
	Required = Version6
	// Newest is the last version that this build knows. New clusters start at it.
	Newest = Version7
)

// Supported is the range of versions under which this build serves.
var Supported = Range{Oldest: Required, Newest: Newest}

// NeedsMigration reports whether v is the version of an initialised cluster, and older than Required.
func (v Version) NeedsMigration() bool { return v != 0 && v < Required }

// release describes a metadata version.
type release struct {
	version Version
	// level is the version as a level of Kafka's metadata.version, and name is what Kafka's tools show for that level.
	// This does not mean that the records are Kafka's.
	level int16
	name  string
	// since is chronik's first release that knows the version.
	since string
}

// releases lists all versions, oldest first.
var releases = []release{
	{version: Version1, level: 29, name: "4.2-IV1", since: "0.1"},
	// A broker's registration includes the versions that it supports.
	{version: Version2, level: 30, name: "4.3-IV0", since: "0.2"},
	// Logs can contain transaction markers, which release 0.2 would misread. The level is the last that the tools of
	// Kafka 4.3 know.
	{version: Version3, level: 31, name: "4.4-IV0", since: "0.3"},
	{version: Version4, level: 32, name: "4.4-IV1", since: "0.4"},
	{version: Version5, level: 33, name: "4.4-IV2", since: "0.5"},
	{version: Version6, level: 34, name: "4.5-IV0", since: "0.6"},
	{version: Version7, level: 35, name: "4.5-IV1", since: "0.8"},
}

func (v Version) release() release {
	for _, r := range releases {
		if r.version == v {
			return r
		}
	}
	// v is 0, or belongs to a later release.
	return release{version: v, level: releases[0].level + int16(v-releases[0].version), name: "unknown", since: "later than this one"}
}

// Level is the version as a level of Kafka's metadata.version.
func (v Version) Level() int16 { return v.release().level }

// Since is chronik's first release that knows the version.
func (v Version) Since() string { return v.release().since }

// String returns the level with Kafka's name for it, as operators know it.
func (v Version) String() string {
	r := v.release()
	return strconv.Itoa(int(r.level)) + " (" + r.name + ")"
}

// VersionOf returns the version of a level of Kafka's metadata.version, or false if there is none.
func VersionOf(level int16) (Version, bool) {
	for _, r := range releases {
		if r.level == level {
			return r.version, true
		}
	}
	return 0, false
}

// Range is the versions from Oldest to Newest, inclusive. The zero Range means that a node has not reported its versions.
type Range struct{ Oldest, Newest Version }

// IsZero reports whether the range is unknown.
func (r Range) IsZero() bool { return r == Range{} }

// Contains reports whether a version is in the range.
func (r Range) Contains(v Version) bool { return r.Oldest <= v && v <= r.Newest }

func (r Range) String() string {
	if r.Oldest == r.Newest {
		return fmt.Sprintf("%s %s", Feature, r.Newest)
	}
	return fmt.Sprintf("%s %s to %s", Feature, r.Oldest, r.Newest)
}

// UnsupportedVersionError reports that this build does not know the version in force.
type UnsupportedVersionError struct{ Version Version }

func (e *UnsupportedVersionError) Error() string {
	return fmt.Sprintf("the cluster's metadata.version is %s, and this build of chronik knows %s: start the release that the other nodes "+
		"run, or a later one", e.Version, Supported)
}

// VersionNeededError reports that something needs a newer version than the one in force.
type VersionNeededError struct{ Needed, InForce Version }

func (e *VersionNeededError) Error() string {
	return fmt.Sprintf("%s %s is needed, and %s is in force: when all nodes run release %s or later, raise it with %s",
		Feature, e.Needed, e.InForce, e.Needed.Since(), e.Needed.RaiseCommand())
}

// RaiseCommand returns the command that raises a cluster to the version.
func (v Version) RaiseCommand() string {
	return printable.Command("kafka-features upgrade --feature %s=%d", Feature, v.Level())
}

// checkAllowed rejects a record that the version in force cannot hold.
func checkAllowed(r Record, inForce Version) error {
	inForce = max(inForce, Oldest) // before the cluster is initialised
	if needed := r.since(); needed > inForce {
		return &VersionNeededError{Needed: needed, InForce: inForce}
	}
	return nil
}
