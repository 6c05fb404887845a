package settings

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// Owner says whose file decides a setting, if the files of a cluster's nodes differ (ADR 52).
type Owner int8

// The owners. A node declares its values of all settings but those of OwnedByNode in the metadata.
const (
	// OwnedByNode is a setting that concerns only its own node, such as a listener or a directory.
	OwnedByNode Owner = iota
	// OwnedByBrokers is a setting that the brokers apply, such as log.retention.hours. The active controller takes their value, also
	// if that is the default.
	OwnedByBrokers
	// OwnedByCluster is a setting that the active controller applies, such as balancer.enable. Kafka's files have some of these on
	// the controllers. So it takes the brokers' value if they set one, and else the controllers'.
	OwnedByCluster
	// NeededByAll is a setting that the active controller cannot take from the brokers, such as a secret. A node whose value differs
	// from theirs is named.
	NeededByAll
)

// The settings of NeededByAll.
const (
	AuditDestination = "audit.log.destination"
	MirrorSecretKey  = "mirror.secret.key"
	RestoreSecretKey = "remote.restore.secret.key"
	StoreEncryption  = "remote.storage.encryption"
	StoreKeyID       = "remote.storage.encryption.key.id"
	StoreURL         = "remote.storage.url"
)

// OwnerOf returns the owner of a setting of brokers or processes. A setting belongs to the brokers unless this file says otherwise, so
// a new one governs the cluster without further ado. An unknown name is OwnedByNode.
func OwnerOf(name string) Owner {
	d, ok := LookupBroker(name)
	if !ok {
		d, ok = LookupProcess(name)
	}
	switch name {
	case AuditDestination, MirrorSecretKey, RestoreSecretKey, StoreEncryption, StoreKeyID, StoreURL:
		return NeededByAll
	case "auto.leader.rebalance.enable", "leader.imbalance.check.interval.seconds", "unclean.leader.election.enable", SessionTimeout,
		"balancer.check.interval.seconds", "balancer.enable", "balancer.max.bytes.per.second",
		"delete.topic.grace.ms", "num.partitions", DefaultFactor,
		"mirror.schema.registry.allowed.urls", "org.apache.kafka.sasl.oauthbearer.allowed.urls",
		"remote.restore.retention.ms", "remote.storage.lag.max.ms", "remote.sweep.interval.ms":
		return OwnedByCluster
	}
	if !ok || d.Sensitive || d.PerListener || d.Update == DynamicOnly || d.Update == PerBroker || concernsOneNode(name) {
		return OwnedByNode
	}
	return OwnedByBrokers
}

// concernsOneNode reports whether a setting gives a node's identity, addresses, files or resources.
func concernsOneNode(name string) bool {
	switch name {
	case "bootstrap", "broker.heartbeat.interval.ms", "broker.id", "broker.rack", "config.providers", "dynamic.listener.config.enable",
		"kafka.port", "listener.security.protocol.map", "listeners", "log.dir", "log.dir.reserve.bytes", "log.dirs", "log.format", "log.level",
		"metadata.log.dir", "node.id", "peers", Roles, "queued.max.request.bytes", "raft.addr", "remote.log.cache.bytes",
		"remote.storage.addressing", "remote.storage.ca.file", "remote.storage.endpoint", "remote.storage.profile.name", "remote.storage.region",
		"secret.files.check.enable":
		return true
	}
	for _, prefix := range [...]string{
		"admin.", "adopt.", "advertised.", "audit.log.", "cluster.", "console.", "controller.listener.", "controller.quorum.", "http.", "java.",
		"remote.storage.credentials.", "socket.",
	} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return strings.HasSuffix(name, ".per.user")
}

// Roles is the setting that says whether a node is a broker, a controller or both.
const Roles = "process.roles"

// Declare returns what a node puts into the metadata, given the settings of its file. A secret is replaced by its fingerprint. The
// result always has Roles, so it is never empty. It also has log.dirs, from which a check of a mirror learns that there are more disks.
func Declare(given map[string]string) map[string]string {
	declared := map[string]string{Roles: "broker,controller"}
	for name, value := range given {
		owner := OwnerOf(name)
		if owner == OwnedByNode && name != Roles && name != "log.dirs" {
			continue
		}
		d, ok := LookupBroker(name)
		if !ok {
			d, _ = LookupProcess(name)
		}
		switch value = d.Normalize(value); {
		case owner == NeededByAll && value == d.Default: // the same as none
		case d.Sensitive:
			declared[name] = fingerprint(name, value)
		default:
			declared[name] = value
		}
	}
	return declared
}

// fingerprint returns 16 bits of a secret's hash. They tell two secrets apart, but are too few to confirm a guess of one.
func fingerprint(name, secret string) string {
	sum := sha256.Sum256([]byte(name + "=" + secret))
	return hex.EncodeToString(sum[:2])
}
