package configs

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/settings"
)

// tighter reports whether a limit has been lowered. A negative limit means none.
func tighter[T ~int64](before, after T) bool { return after >= 0 && (before < 0 || after < before) }

func (e *effect) checkRetention(before, after settings.TopicValues) {
	const when = " Whole segments go, at the next check (log.retention.check.interval.ms)."
	age, size := tighter(before.RetentionAge, after.RetentionAge), tighter(before.RetentionBytes, after.RetentionBytes)
	switch {
	case (age || size) && !after.Delete:
		e.note("Retention deletes nothing from a topic whose cleanup.policy lacks delete.")
	case age:
		e.warn("Records older than the new value are deleted for good, read or not." + when)
	case size:
		e.warn("A partition larger than the new value loses its oldest records for good, read or not." + when)
	case after.Delete && !before.Delete && (after.RetentionAge >= 0 || after.RetentionBytes >= 0):
		e.warn("Records beyond retention.ms or retention.bytes are deleted for good, even the newest of a key." + when)
	case before.Delete && !after.Delete:
		e.note("retention.ms and retention.bytes no longer limit what is on the disks.")
	}
	switch {
	case !after.Compact:
	case !before.Compact:
		e.warn("Compaction keeps only the newest record of each key. Older ones, and records without a key, are deleted for good.")
		e.warn("New records without a key are refused.")
	case after.DeleteRetention < before.DeleteRetention:
		e.warn("Tombstones are deleted sooner. A consumer that is further behind misses the deletion of a key.")
	case after.MinCompactionLag < before.MinCompactionLag, after.MaxCompactionLag < before.MaxCompactionLag:
		e.warn("Compaction may delete the older records of a key sooner.")
	}
}

func (e *effect) checkTiering(before, after settings.TopicValues) {
	was, is := before.Remote, after.Remote
	switch {
	case is.Discard && !was.Discard:
		e.warn("Records that are only in the object store are deleted for good, read or not.")
	case was.Enable && (!is.Enable || is.CopyDisable && !was.CopyDisable):
		e.warn("New records are not copied to the object store. They stay on the disks, and a restore lacks them.")
	case is.Enable && !was.Enable:
		e.note("All records are copied to the object store. They leave the disks as local.retention.ms and local.retention.bytes say.")
	}
}

func (e *effect) checkWrites(before, after settings.TopicValues) {
	switch {
	case after.MaxMessageBytes < before.MaxMessageBytes, after.MaxDecompressedBytes < before.MaxDecompressedBytes:
		e.warn("New batches larger than the new value are refused.")
	case after.LogAppendTime && !before.LogAppendTime:
		e.note("New records get the node's time in place of their producer's timestamp.")
	case !after.LogAppendTime && (after.TimestampBeforeMax < before.TimestampBeforeMax ||
		after.TimestampAfterMax < before.TimestampAfterMax):
		e.warn("New records are refused if their timestamp is further from the node's clock than the new value.")
	case settings.FlushRelaxed(after.FlushMessages, after.FlushInterval) &&
		!settings.FlushRelaxed(before.FlushMessages, before.FlushInterval):
		e.warn("Records are acknowledged before fsync. A power failure can lose acknowledged records.")
	}
}

// checkMinISR warns about a change of min.insync.replicas, which each partition caps at its number of replicas.
func (e *effect) checkMinISR(before, after int, partitions []kmsg.MetadataResponseTopicPartition) {
	for _, p := range partitions {
		replicas := len(p.Replicas)
		if after != before && after > replicas {
			e.note("A value above a partition's number of replicas counts as that number.")
		}
		switch was, needed := min(before, replicas), min(after, replicas); {
		case needed > was && needed > len(p.ISR):
			e.warn("Some partitions have fewer replicas in sync right now. " +
				"They refuse writes with acks=all at once, and consumers get no new records.")
		case needed > was && needed == replicas:
			e.warn("Every replica has to be in sync. While one of their nodes is down or restarts, writes with acks=all are refused.")
		case needed < was && needed < isr.Majority(replicas):
			e.warn("While replicas are out of sync, a minority may acknowledge records. Losing its disks loses those records.")
		}
	}
}

// checkStep warns about changes of settings whose effect is the same for every topic.
func (e *effect) checkStep(name string, s step) {
	if s.Before.Value == nil || s.After.Value == nil || *s.Before.Value == *s.After.Value {
		return
	}
	// Both are 0 unless the setting is a number.
	before, _ := strconv.ParseInt(*s.Before.Value, 10, 64)
	after, _ := strconv.ParseInt(*s.After.Value, 10, 64)
	switch {
	case name == uncleanSetting && *s.After.Value == "true":
		e.warn("When no safe election is possible, a replica that lacks acknowledged records may become leader. " +
			"Those records are lost for good. This includes partitions that have no leader now.")
	case name == "transaction.partition.verification.enable" && *s.After.Value == "false":
		e.warn("A late request of an older client can begin a transaction that never ends. Consumers with read_committed then wait for it.")
	case name == "delete.topic.grace.ms" && after < before:
		e.warn("Deleted topics are removed for good sooner. A value for the whole cluster also applies to topics that are deleted already.")
	case name == "producer.id.expiration.ms" && after < before:
		e.warn("Partitions forget idle producers sooner. A batch that is sent again after that may be stored twice.")
	}
}
