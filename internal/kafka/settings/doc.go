// Package settings holds the tables of all topic, broker, group and process settings. They have Kafka's names and
// types, and the defaults of Kafka 4.3 unless docs/reference/divergence.md says otherwise. The tables decide what
// CreateTopics and AlterConfigs accept, what DescribeConfigs returns, what server.properties may contain, and what
// `chronik-server config describe` and docs/reference/settings.md show.
//
// The package is pure: constant tables, and functions over maps from name to value. It has no goroutines or locks, and
// reads no file, flag or environment variable (package config does).
//
// A new setting or value that can be stored in the metadata needs a new metadata.version (ADR 16).
//
// A setting in a table either takes effect, or its Doc begins with "Does nothing here". The latter are accepted
// because tools set them routinely, and would fail if they were rejected. Kafka's remaining settings are in Unused,
// UnservedTopic and UnservedGroup, each with the reason.
package settings
