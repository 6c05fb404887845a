package settings

// topicTable holds the topic settings, sorted by name.
var topicTable = inScope(TopicScope, []Definition{
	{Name: "cleanup.policy", Type: List, Default: "delete", rule: cleanupPolicies(), Fallbacks: []string{"log.cleanup.policy"},
		Doc: "What happens to old segments: delete applies retention by age and size, and compact keeps the newest record of each key. " +
			"Both may be given; an empty list keeps everything."},
	{Name: "compression.gzip.level", Type: Int, Default: "-1", rule: gzipLevels(), Fallbacks: []string{"compression.gzip.level"},
		Doc: "The compression level if compression.type is gzip; -1 is gzip's own default."},
	{Name: "compression.lz4.level", Type: Int, Default: "9", rule: between(1, 17), Fallbacks: []string{"compression.lz4.level"},
		Doc: "The compression level if compression.type is lz4."},
	{Name: "compression.type", Type: String, Default: "producer", rule: compressionTypes(),
		Fallbacks: []string{"compression.type"},
		Doc: "The codec in which batches are stored. producer keeps each batch as it was sent; any other value recompresses batches " +
			"that arrive in a different codec."},
	{Name: "compression.zstd.level", Type: Int, Default: "3", rule: between(-131072, 22),
		Fallbacks: []string{"compression.zstd.level"},
		Doc:       "The compression level if compression.type is zstd."},
	{Name: "delete.retention.ms", Type: Long, Default: "86400000", rule: atLeast(0),
		Fallbacks: []string{"log.cleaner.delete.retention.ms"},
		Doc:       "How long compaction keeps a tombstone, so that a consumer reading from the start still learns of the deletion."},
	{Name: "errors.deadletterqueue.group.enable", Type: Boolean, Default: "false",
		Doc: "Whether share groups may use this topic as their dead-letter topic. A group names it in errors.deadletterqueue.topic.name."},
	{Name: "file.delete.delay.ms", Type: Long, Default: "60000", rule: atLeast(0),
		Fallbacks: []string{"log.segment.delete.delay.ms"},
		Doc:       "How long the files of a deleted segment stay on disk, for reads that are still in progress."},
	{Name: "flush.messages", Type: Long, Default: "9223372036854775807", rule: atLeast(1),
		Fallbacks: []string{"log.flush.interval.messages"},
		Doc: "By default, chronik fsyncs every batch before it acknowledges it. If set above 1, records are acknowledged once they are " +
			"written, and fsynced after this many records."},
	{Name: "flush.ms", Type: Long, Default: "9223372036854775807", rule: atLeast(0),
		Fallbacks: []string{"log.flush.interval.ms", "log.flush.scheduler.interval.ms"},
		Doc: "By default, chronik fsyncs every batch before it acknowledges it. If set above 0, records are acknowledged once they are " +
			"written, and fsynced within this time."},
	{Name: "follower.replication.throttled.replicas", Type: List, Default: "", rule: throttledReplicas(),
		Doc: "The replicas that follower.replication.throttled.rate applies to while they are out of sync, " +
			"as partition:broker,partition:broker, or * for all. kafka-reassign-partitions sets and clears it."},
	{Name: "index.interval.bytes", Type: Int, Default: "4096", rule: atLeast(0), Fallbacks: []string{"log.index.interval.bytes"},
		Doc: "How many bytes of log lie between two entries of a segment's offset index."},
	{Name: "key.schema.validation", Type: String, Own: true, Default: "none", rule: validationLevels(),
		Doc: "As value.schema.validation, for keys."},
	{Name: "key.subject.name.strategy", Type: String, Own: true, Default: string(TopicNameStrategy),
		rule: subjectStrategies(),
		Doc:  "As value.subject.name.strategy, for keys."},
	{Name: "leader.replication.throttled.replicas", Type: List, Default: "", rule: throttledReplicas(),
		Doc: "The leaders that leader.replication.throttled.rate applies to when they send to out-of-sync followers, " +
			"as partition:broker,partition:broker, or * for all. kafka-reassign-partitions sets and clears it."},
	{Name: "local.retention.bytes", Type: Long, Default: "-2", rule: atLeast(-2),
		Fallbacks: []string{"log.local.retention.bytes"},
		Doc: "With remote.storage.enable, how much of a partition stays on disk once it is copied; -2 means as much as retention.bytes. " +
			"Compacted topics stay whole on disk."},
	{Name: "local.retention.ms", Type: Long, Default: "-2", rule: atLeast(-2), Fallbacks: []string{"log.local.retention.ms"},
		Doc: "With remote.storage.enable, how long records stay on disk if they are copied; -2 means as long as retention.ms. " +
			"Compacted topics stay whole on disk."},
	{Name: "max.compaction.lag.ms", Type: Long, Default: "9223372036854775807", rule: atLeast(1),
		Fallbacks: []string{"log.cleaner.max.compaction.lag.ms"},
		Doc:       "The maximum time that a record stays uncompacted, regardless of the dirty ratio."},
	{Name: "max.decompressed.message.bytes", Type: Int, Default: "268435456", rule: atLeast(1),
		Fallbacks: []string{"max.decompressed.message.bytes"},
		Doc:       "The maximum size of a batch's records after decompression. A larger batch is rejected as too large."},
	{Name: "max.message.bytes", Type: Int, Default: "1048588", rule: atLeast(0), Fallbacks: []string{"message.max.bytes"},
		Doc: "The maximum size of a record batch, as compressed by its producer."},
	{Name: "message.timestamp.after.max.ms", Type: Long, Default: "3600000", rule: atLeast(0),
		Fallbacks: []string{"log.message.timestamp.after.max.ms"},
		Doc:       "How far a record's timestamp may lie ahead of the broker's clock. Only with message.timestamp.type=CreateTime."},
	{Name: "message.timestamp.before.max.ms", Type: Long, Default: "9223372036854775807", rule: atLeast(0),
		Fallbacks: []string{"log.message.timestamp.before.max.ms"},
		Doc:       "How far a record's timestamp may lie behind the broker's clock. Only with message.timestamp.type=CreateTime."},
	{Name: "message.timestamp.type", Type: String, Default: "CreateTime", rule: timestampTypes(),
		Fallbacks: []string{"log.message.timestamp.type"},
		Doc:       "Whether a record carries the time its producer gave it or the time the broker appended it."},
	{Name: "min.cleanable.dirty.ratio", Type: Double, Default: "0.5", rule: between(0, 1),
		Fallbacks: []string{"log.cleaner.min.cleanable.ratio"},
		Doc:       "The uncompacted fraction of a log above which compaction starts; 1.0 leaves compaction to max.compaction.lag.ms."},
	{Name: "min.compaction.lag.ms", Type: Long, Default: "0", rule: atLeast(0),
		Fallbacks: []string{"log.cleaner.min.compaction.lag.ms"},
		Doc:       "The minimum time that a record stays uncompacted."},
	{Name: "min.insync.replicas", Type: Int, Null: true, rule: atLeast(1), Fallbacks: []string{"min.insync.replicas"},
		Doc: "The minimum size of the ISR for a produce with acks=all to be accepted. If unset, a majority of the replication factor."},
	{Name: "preallocate", Type: Boolean, Default: "false", Fallbacks: []string{"log.preallocate"},
		Doc: "Whether a segment's disk space is allocated ahead of its records: as much as it has already, and at most 64 MiB."},
	{Name: PreferredLeaderRacks, Type: List, Own: true, Default: "", rule: distinctItems(),
		Fallbacks: []string{PreferredLeaderRacks},
		Doc: "The racks whose replicas should lead the topic's partitions. Other replicas lead only while those cannot. " +
			"An empty list means no preference."},
	{Name: "remote.copy.lag.bytes", Type: Long, Default: "-1", rule: atLeast(-1),
		Fallbacks: []string{"log.remote.copy.lag.bytes"},
		Doc: "Records are copied to the object store once this many newer bytes follow them, or remote.copy.lag.ms has passed. " +
			"-1 means local.retention.bytes."},
	{Name: "remote.copy.lag.ms", Type: Long, Default: "0", rule: atLeast(-1), Fallbacks: []string{"log.remote.copy.lag.ms"},
		Doc: "Records are copied to the object store once they are this old, or remote.copy.lag.bytes follow them. " +
			"-1 means local.retention.ms. A restore lacks the records that are held back."},
	{Name: "remote.log.copy.disable", Type: Boolean, Default: "false",
		Doc: "Whether copying to the object store stops. What is there can still be read, and expires by retention."},
	{Name: "remote.log.delete.on.disable", Type: Boolean, Default: "false",
		Doc: "Must be true to set the topic's own remote.storage.enable to false, which deletes the records that are only in " +
			"the object store."},
	{Name: "remote.storage.enable", Type: Boolean, Default: "false", Fallbacks: []string{"log.remote.storage.enable"},
		Doc: "Whether the topic is copied to the object store of remote.storage.url, so that its older records can leave the disks. " +
			"true needs metadata.version 32."},
	{Name: "retention.bytes", Type: Long, Default: "-1", Fallbacks: []string{"log.retention.bytes"},
		Doc: "Retention by size: how large a partition may grow before its oldest segments are deleted; -1 means no limit."},
	{Name: "retention.ms", Type: Long, Default: "604800000", rule: atLeast(-1),
		Fallbacks: []string{"log.retention.ms", "log.retention.minutes", "log.retention.hours"},
		Doc:       "Retention by time: how long records are kept before their segment is deleted; -1 means no limit."},
	{Name: "schema.validation.action", Type: String, Own: true, Default: "reject", rule: oneOf("reject", "log"),
		Doc: "What happens to a batch with a record that fails key.schema.validation or value.schema.validation: " +
			"reject answers INVALID_RECORD, and log counts and logs the record and accepts it."},
	{Name: "segment.bytes", Type: Int, Default: "1073741824", rule: atLeast(1 << 20), Fallbacks: []string{"log.segment.bytes"},
		Doc: "The size at which a new segment is rolled. Retention and compaction work on whole segments."},
	{Name: "segment.index.bytes", Type: Int, Default: "10485760", rule: atLeast(4),
		Fallbacks: []string{"log.index.size.max.bytes"},
		Doc:       "The size of a segment's index at which a new segment is rolled."},
	{Name: "segment.jitter.ms", Type: Long, Default: "0", rule: atLeast(0),
		Fallbacks: []string{"log.roll.jitter.ms", "log.roll.jitter.hours"},
		Doc:       "The maximum random time that is subtracted from segment.ms, so that partitions do not all roll segments at once."},
	{Name: "segment.ms", Type: Long, Default: "604800000", rule: atLeast(1),
		Fallbacks: []string{"log.roll.ms", "log.roll.hours"},
		Doc:       "The age at which a new segment is rolled even if the current one is not full."},
	{Name: "unclean.leader.election.enable", Type: Boolean, Default: "false",
		Fallbacks: []string{"unclean.leader.election.enable"},
		Doc: "Whether a replica that may lack acknowledged records can be elected leader, after no clean election has been possible for " +
			"some seconds. Those records are then lost."},
	{Name: "value.schema.validation", Type: String, Own: true, Default: "none", rule: validationLevels(),
		Doc: "What the broker checks in a value that is not null: id, that its schema is registered under the topic's subject; " +
			"payload, also that the data fits that schema."},
	{Name: "value.subject.name.strategy", Type: String, Own: true, Default: string(TopicNameStrategy),
		rule: subjectStrategies(),
		Doc:  "The subject that value.schema.validation looks in: TOPIC-value, the name of the record's type, or TOPIC-TYPE."},
})

func cleanupPolicies() rule { return oneOf("compact", "delete") }

func timestampTypes() rule { return oneOf("CreateTime", "LogAppendTime") }

func compressionTypes() rule {
	return oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer")
}

func gzipLevels() rule {
	r := notZero(-1, "0 is not a level; use -1 for the default, 1 to 9, or compression.type=uncompressed", "[1,...,9] or -1")
	r.high, r.hasHigh = 9, true
	return r
}

// unservedTopicTable holds Kafka's other topic settings, with the reason.
var unservedTopicTable = []reasonGroup{
	{"it is internal to Kafka's tests", []string{"internal.segment.bytes"}},
	{"Kafka itself has removed it", []string{
		"message.downconversion.enable", "message.format.version", "message.timestamp.difference.max.ms"}},
}
