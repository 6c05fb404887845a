package configs

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/settings"
)

// Effect says in sentences what a change of settings would do.
type Effect struct {
	Notes    []string `json:"notes"`
	Warnings []string `json:"warnings"` // about data loss, rejected writes, and checks that are not made
	// Deletes is set if the change deletes records that would otherwise stay, or stay for longer.
	Deletes bool `json:"-"`
}

// Note adds a note, unless it is there.
func (e *Effect) Note(text string) { e.Notes = appendNew(e.Notes, text) }

// Warn adds a warning, unless it is there.
func (e *Effect) Warn(text string) { e.Warnings = appendNew(e.Warnings, text) }

func (e *Effect) warnOfDeletion(text string) {
	e.Deletes = true
	e.Warn(text)
}

func appendNew(all []string, text string) []string {
	if slices.Contains(all, text) {
		return all
	}
	return append(all, text)
}

// CheckTopic adds the effects on a topic whose settings change.
func (e *Effect) CheckTopic(before, after settings.TopicValues, partitions []kmsg.MetadataResponseTopicPartition) {
	e.checkRetention(before, after)
	e.checkTiering(before, after)
	e.checkWrites(before, after)
	e.checkMinISR(before.MinInsyncReplicas, after.MinInsyncReplicas, partitions)
}

// tighter reports whether a limit has been lowered. A negative limit means none.
func tighter[T ~int64](before, after T) bool { return after >= 0 && (before < 0 || after < before) }

func (e *Effect) checkRetention(before, after settings.TopicValues) {
	const when = " Whole segments go, at the next check (log.retention.check.interval.ms)."
	age, size := tighter(before.RetentionAge, after.RetentionAge), tighter(before.RetentionBytes, after.RetentionBytes)
	switch {
	case (age || size) && !after.Delete:
		e.Note("Retention deletes nothing from a topic whose cleanup.policy lacks delete.")
	case age:
		e.warnOfDeletion("Records older than the new value are deleted for good, read or not." + when)
	case size:
		e.warnOfDeletion("A partition larger than the new value loses its oldest records for good, read or not." + when)
	case after.Delete && !before.Delete && (after.RetentionAge >= 0 || after.RetentionBytes >= 0):
		e.warnOfDeletion("Records beyond retention.ms or retention.bytes are deleted for good, even the newest of a key." + when)
	case before.Delete && !after.Delete:
		e.Note("retention.ms and retention.bytes no longer limit what is on the disks.")
	}
	switch {
	case !after.Compact:
	case !before.Compact:
		e.warnOfDeletion("Compaction keeps only the newest record of each key. Older ones, and records without a key, are deleted for good.")
		e.Warn("New records without a key are refused.")
	case after.DeleteRetention < before.DeleteRetention:
		e.warnOfDeletion("Tombstones are deleted sooner. A consumer that is further behind misses the deletion of a key.")
	case after.MinCompactionLag < before.MinCompactionLag, after.MaxCompactionLag < before.MaxCompactionLag:
		e.warnOfDeletion("Compaction may delete the older records of a key sooner.")
	}
}

func (e *Effect) checkTiering(before, after settings.TopicValues) {
	was, is := before.Remote, after.Remote
	switch {
	case is.Discard && !was.Discard:
		e.warnOfDeletion("Records that are only in the object store are deleted for good, read or not.")
	case was.Enable && (!is.Enable || is.CopyDisable && !was.CopyDisable):
		e.Warn("New records are not copied to the object store. They stay on the disks, and a restore lacks them.")
	case is.Enable && !was.Enable:
		e.Note("All records are copied to the object store. They leave the disks as local.retention.ms and local.retention.bytes say.")
	}
}

func (e *Effect) checkWrites(before, after settings.TopicValues) {
	switch {
	case after.MaxMessageBytes < before.MaxMessageBytes, after.MaxDecompressedBytes < before.MaxDecompressedBytes:
		e.Warn("New batches larger than the new value are refused.")
	case after.LogAppendTime && !before.LogAppendTime:
		e.Note("New records get the node's time in place of their producer's timestamp.")
	case !after.LogAppendTime && (after.TimestampBeforeMax < before.TimestampBeforeMax ||
		after.TimestampAfterMax < before.TimestampAfterMax):
		e.Warn("New records are refused if their timestamp is further from the node's clock than the new value.")
	case settings.FlushRelaxed(after.FlushMessages, after.FlushInterval) &&
		!settings.FlushRelaxed(before.FlushMessages, before.FlushInterval):
		e.Warn("Records are acknowledged before fsync. A power failure can lose acknowledged records.")
	}
}

// checkMinISR warns about a change of min.insync.replicas, which each partition caps at its number of replicas.
func (e *Effect) checkMinISR(before, after int, partitions []kmsg.MetadataResponseTopicPartition) {
	for _, p := range partitions {
		replicas := len(p.Replicas)
		if after != before && after > replicas {
			e.Note("A value above a partition's number of replicas counts as that number.")
		}
		switch was, needed := min(before, replicas), min(after, replicas); {
		case needed > was && needed > len(p.ISR):
			e.Warn("Some partitions have fewer replicas in sync right now. " +
				"They refuse writes with acks=all at once, and consumers get no new records.")
		case needed > was && needed == replicas:
			e.Warn("Every replica has to be in sync. While one of their nodes is down or restarts, writes with acks=all are refused.")
		case needed < was && needed < isr.Majority(replicas):
			e.Warn("While replicas are out of sync, a minority may acknowledge records. Losing its disks loses those records.")
		}
	}
}

// CheckSetting warns about changes of settings whose effect is the same for every topic.
func (e *Effect) CheckSetting(name string, from, to *string) {
	if from == nil || to == nil || *from == *to {
		return
	}
	// Both are 0 unless the setting is a number.
	before, _ := strconv.ParseInt(*from, 10, 64)
	after, _ := strconv.ParseInt(*to, 10, 64)
	switch {
	case name == "unclean.leader.election.enable" && *to == "true":
		e.Warn("When no safe election is possible, a replica that lacks acknowledged records may become leader. " +
			"Those records are lost for good. This includes partitions that have no leader now.")
	case name == "transaction.partition.verification.enable" && *to == "false":
		e.Warn("A late request of an older client can begin a transaction that never ends. Consumers with read_committed then wait for it.")
	case name == "delete.topic.grace.ms" && after < before:
		e.Warn("Deleted topics are removed for good sooner. A value for the whole cluster also applies to topics that are deleted already.")
	case name == "producer.id.expiration.ms" && after < before:
		e.Warn("Partitions forget idle producers sooner. A batch that is sent again after that may be stored twice.")
	}
}
