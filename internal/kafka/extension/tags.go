// Package extension lists everything that chronik adds to Kafka's protocol and to its coordinators' records. An extension
// is a tagged field (KIP-482), which Kafka and older nodes skip. docs/reference/extensions.md is generated from Table.
// resources.go has the types of config resources that Kafka lacks.
//
// The larger payloads have packages of their own:
//
//   - nodeinfo: a node's report on its replicas, disks, traffic and connections.
//   - insight: a group's lag in seconds, its rebalances and its earlier offsets.
//   - bucketjob: restoring a cluster from the object store, and verifying the bucket.
//   - mirrorjob: administering mirrors.
package extension

// The tags, which Table describes. They begin at 10,000 because Kafka counts its own from 0. A tag need only be unique
// within one structure. Released tags never change.
const (
	NodeReportTag        = 10_000
	GroupInsightTag      = 10_000
	GroupWatchTag        = 10_001
	UncommittedLagTag    = 10_002
	UnpacedFetchTag      = 10_021
	TransactionTopicsTag = 10_024
	LastProducerEpochTag = 10_025
	SoftDeletedTopicsTag = 10_028
	GatewayTicketTag     = 10_029
	SCRAMKeysTag         = 10_030
	BucketJobTag         = 10_034
	MirrorJobTag         = 10_036
	MirroredOffsetTag    = 10_036
	SchemaRegistryTag    = 10_037
	TrimmedTopicTag      = 10_038
	ErasuresTag          = 10_041
	PasswordsTag         = 10_043
)

// UndeleteSetting makes CreateTopics undelete the topic whose id is the setting's value (ADR 28). It is the one extension
// that is not a tagged field: a broker that skipped it would create an empty topic.
const UndeleteSetting = "undelete.topic.id"

// Field describes one tagged field. The texts are Markdown.
type Field struct {
	Tag     uint32
	In      string // the structure that has the field
	Purpose string
	// Request and Response are the field's values on the wire, and Stored is its value in a record. "" means absent.
	Request, Response, Stored string
	Notes                     string
	Source                    string // the package below internal that defines the value
}

// Table returns all tagged fields, ordered by tag.
func Table() []Field {
	return []Field{{
		Tag: NodeReportTag, In: "DescribeCluster", Purpose: "Node report", Source: "kafka/extension/nodeinfo",
		Request:  "JSON that names the wanted parts, such as `{\"layout\":true}`; at most 10 KiB.",
		Response: "JSON with those parts.",
		Notes:    "Parts that the client may not describe are left out.",
	}, {
		Tag: GroupInsightTag, In: "each group of OffsetFetch", Purpose: "Group lag and history", Source: "kafka/extension/insight",
		Request:  "`lag`, `trend` (the lag over time) or `past` (rebalances and earlier offsets).",
		Response: "The result as JSON.",
		Notes:    "Needs version 8 or later. `trend` and `past` are answered only for the first group of a request.",
	}, {
		Tag: GroupWatchTag, In: "each group of OffsetFetch", Purpose: "Lag sampling", Source: "kafka/extension/insight",
		Request:  "The byte 1, beside a request for `lag`.",
		Response: "The group's number of members, as decimal text.",
		Notes:    "The node then samples the lag of its groups for some hours. A request for `trend` returns the samples.",
	}, {
		Tag: UncommittedLagTag, In: "each group of OffsetFetch", Purpose: "Lag without a committed offset", Source: "kafka/extension/insight",
		Response: "JSON like that of `lag`, for partitions in which the group has no offset.",
		Notes:    "These partitions have a field of their own, because older clients would mistake their offset of -1 for a real offset.",
	}, {
		Tag: UnpacedFetchTag, In: "Fetch", Purpose: "Unpaced fetch", Source: "client/scan",
		Request: "Empty.",
		Notes: "Marks a short read that a person waits for, so the node does not [pace](../adr/0021-cold-readers-give-way.md) it. " +
			"Quotas still apply.",
	}, {
		Tag: TransactionTopicsTag, In: "TransactionLogValue", Purpose: "Topic ids of a transaction", Source: "coordinator/transaction",
		Stored: "For each topic, in order: its id (16 bytes), and the leader epoch of its last undelete (int32).",
	}, {
		Tag: LastProducerEpochTag, In: "TransactionLogValue", Purpose: "Previous producer epoch", Source: "coordinator/transaction",
		Stored: "The producer's previous epoch, as an int16.",
		Notes:  "Only a transaction in the state Empty needs the field. In the other states, the previous epoch can be derived.",
	}, {
		Tag: SoftDeletedTopicsTag, In: "Metadata", Purpose: "Deleted topics", Source: "kafka/model",
		Request:  "Empty.",
		Response: "A JSON array of the deleted topics that are still kept, and that the client may describe.",
		Notes: "To undelete one, send CreateTopics with only that topic, and only the setting `" + UndeleteSetting +
			"` with the topic's id. Kafka rejects this setting.",
	}, {
		Tag: GatewayTicketTag, In: "ApiVersions", Purpose: "Gateway ticket", Source: "gateway/forward",
		Request:  "The issuing node's id (int32), and 16 random bytes.",
		Response: "Empty; present if the ticket was accepted.",
		Notes: "With a ticket, the console and the HTTP API tell a node for which user they have opened a connection. " +
			"The node asks the issuer for that user over the cluster port. A ticket works once.",
	}, {
		Tag: SCRAMKeysTag, In: "DescribeUserScramCredentials", Purpose: "Backup of SCRAM keys", Source: "kafka/model",
		Request:  "Empty.",
		Response: "A JSON array with each credential's salt, stored key and server key.",
		Notes:    "Only a super user who has logged in gets keys, which is audited.",
	}, {
		Tag: SCRAMKeysTag, In: "each upsertion of AlterUserScramCredentials", Purpose: "Restore of SCRAM keys", Source: "kafka/model",
		Request: "One credential of a backup as JSON. It replaces the upsertion's salt, salted password and iterations.",
		Notes: "Kafka's protocol takes only a salted password, which no broker keeps. " +
			"The upsertion has 0 iterations, so that a broker that skips the field refuses it.",
	}, {
		Tag: BucketJobTag, In: "UpdateFeatures", Purpose: "Restore and bucket verification", Source: "kafka/extension/bucketjob",
		Request:  "JSON that starts a job, or polls one by its id; at most 4 KiB. The request has no feature updates.",
		Response: "JSON with the job's id, and its progress or result.",
		Notes:    "The job runs on the node that was asked. Starting needs ALTER on the cluster; polling needs only the id.",
	}, {
		Tag: MirrorJobTag, In: "UpdateFeatures", Purpose: "Mirror commands", Source: "kafka/extension/mirrorjob",
		Request:  "JSON that starts a job, or polls one by its id; at most 8 MiB. The request has no feature updates.",
		Response: "JSON with the job's id, and its progress or result.",
		Notes:    "The job runs on the active controller. Status and polling need DESCRIBE on the cluster. All other jobs need ALTER.",
	}, {
		Tag: MirroredOffsetTag, In: "OffsetCommitValue", Purpose: "Mirrored offset", Source: "coordinator/group",
		Stored: "Empty; present if a mirror has copied the offset, absent if a client has committed it.",
	}, {
		Tag: SchemaRegistryTag, In: "DescribeCluster", Purpose: "Schema registry request", Source: "schema/rest",
		Request:  "The method, target and body of a request to the registry's REST API.",
		Response: "The HTTP status and body.",
		Notes: "With this field, `chronik` and the console reach the schema registry over their Kafka connection, and need no second " +
			"login.",
	}, {
		Tag: TrimmedTopicTag, In: "each topic of DeleteRecords", Purpose: "Id of a trimmed topic", Source: "client/admin/trim",
		Request: "The topic's id (16 bytes).",
		Notes: "If another topic has taken the name, the node answers UNKNOWN_TOPIC_ID and deletes nothing. " +
			"The client also checks the id just before, for brokers that skip the field.",
	}, {
		Tag: ErasuresTag, In: "Metadata", Purpose: "Erased offsets", Source: "client",
		Request:  "Empty.",
		Response: "A JSON object that has, for each topic and partition, the highest offset that was given to DeleteRecords.",
		Notes: "Only topics that were mirrored record it, and only those that the client may describe are listed. " +
			"A reversed mirror uses the offsets to tell deliberate deletions from retention.",
	}, {
		Tag: PasswordsTag, In: "DescribeUserScramCredentials", Purpose: "Versions of passwords", Source: "client/admin/holdings",
		Request:  "Empty.",
		Response: "A JSON object with a short digest of each user's salts. Salts are not secret: every SCRAM login reveals them.",
		Notes:    "A mirror compares these digests to notice that a password has changed in only one of its two clusters.",
	}}
}
