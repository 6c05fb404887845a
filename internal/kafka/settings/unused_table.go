package settings

// unusedTable holds the broker settings of Kafka 4.4 that have no effect in chronik, with the reason.
var unusedTable = []reasonGroup{
	{ownTLS, []string{
		"security.providers", "ssl.engine.factory.class", "ssl.keymanager.algorithm", "ssl.protocol", "ssl.provider",
		"ssl.secure.random.implementation", "ssl.trustmanager.algorithm",
	}},
	{noConnections, []string{"ssl.endpoint.identification.algorithm"}},
	{noTicket, []string{
		"sasl.kerberos.kinit.cmd", "sasl.kerberos.min.time.before.relogin", "sasl.kerberos.ticket.renew.jitter",
		"sasl.kerberos.ticket.renew.window.factor",
	}},
	{noLogin, []string{
		"sasl.client.callback.handler.class", "sasl.login.callback.handler.class", "sasl.login.class",
		"sasl.login.connect.timeout.ms", "sasl.login.read.timeout.ms", "sasl.login.refresh.buffer.seconds",
		"sasl.login.refresh.min.period.seconds", "sasl.login.refresh.window.factor", "sasl.login.refresh.window.jitter",
		"sasl.login.retry.backoff.max.ms", "sasl.login.retry.backoff.ms", "sasl.mechanism.controller.protocol",
		"sasl.mechanism.inter.broker.protocol", "sasl.oauthbearer.assertion.algorithm", "sasl.oauthbearer.assertion.claim.aud",
		"sasl.oauthbearer.assertion.claim.exp.seconds", "sasl.oauthbearer.assertion.claim.iss",
		"sasl.oauthbearer.assertion.claim.jti.include", "sasl.oauthbearer.assertion.claim.nbf.seconds",
		"sasl.oauthbearer.assertion.claim.sub", "sasl.oauthbearer.assertion.file", "sasl.oauthbearer.assertion.private.key.file",
		"sasl.oauthbearer.assertion.private.key.passphrase", "sasl.oauthbearer.assertion.template.file",
		"sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.credentials.client.secret",
		"sasl.oauthbearer.jwt.retriever.class", "sasl.oauthbearer.scope", "sasl.oauthbearer.token.endpoint.url",
	}},
	{noPlugins, []string{
		"remote.log.metadata.custom.metadata.max.bytes", "remote.log.metadata.manager.class.name",
		"remote.log.metadata.manager.class.path", "remote.log.metadata.manager.impl.prefix", "remote.log.metadata.manager.listener.name",
		"remote.log.storage.manager.class.name", "remote.log.storage.manager.class.path", "remote.log.storage.manager.impl.prefix",
		"remote.log.storage.system.enable",
	}},
	{ownTiering, []string{
		"remote.log.index.file.cache.total.size.bytes", "remote.log.index.file.cache.ttl.ms", "remote.log.manager.copy.quota.window.num",
		"remote.log.manager.copy.quota.window.size.seconds", "remote.log.manager.expiration.thread.pool.size",
		"remote.log.manager.fetch.quota.window.num", "remote.log.manager.fetch.quota.window.size.seconds",
		"remote.log.manager.follower.thread.pool.size", "remote.log.manager.task.interval.ms",
		"remote.log.manager.task.retry.backoff.max.ms", "remote.log.manager.task.retry.backoff.ms",
		"remote.log.manager.task.retry.jitter", "remote.log.manager.thread.pool.size", "remote.log.reader.max.pending.tasks",
	}},
	{fromLocalStart, []string{"follower.fetch.last.tiered.offset.enable"}},
	{noOffload, []string{
		"group.consumer.assignor.offload.enable", "group.share.assignor.offload.enable", "group.streams.assignor.offload.enable",
	}},
	{"regular expressions are matched again when topics are created or deleted", []string{
		"group.consumer.regex.refresh.interval.ms",
	}},
	{"chronik keeps the state of share groups in a compacted topic, with its own rules and timings", []string{
		"group.share.initialize.retry.interval.ms", "share.coordinator.cold.partition.snapshot.interval.ms",
		"share.coordinator.snapshot.update.records.per.snapshot", "share.coordinator.state.topic.prune.interval.ms",
		"share.coordinator.write.timeout.ms",
	}},
	{"two-phase commit (KIP-939) is not supported", []string{
		"transaction.two.phase.commit.enable",
	}},
	{"a transaction is aborted as soon as it times out, not by a periodic check", []string{
		"transaction.abort.timed.out.transaction.cleanup.interval.ms",
	}},
	{"adding a partition waits for the previous transaction to end, without retries", []string{
		"add.partitions.to.txn.retry.backoff.max.ms", "add.partitions.to.txn.retry.backoff.ms",
	}},
	{"throttled replicas are paced batch by batch, without windows", []string{
		"alter.log.dirs.replication.quota.window.num", "alter.log.dirs.replication.quota.window.size.seconds",
		"replication.quota.window.num", "replication.quota.window.size.seconds",
	}},
	{"controlled shutdown is always on", []string{
		"controlled.shutdown.enable",
	}},
	{"chronik's nodes find each other by id, from peers or controller.quorum.voters", []string{
		"controller.quorum.bootstrap.servers",
	}},
	{"chronik's nodes agree on metadata through Raft, with their own log, protocol and timings", []string{
		"controller.performance.always.log.threshold.ms", "controller.performance.sample.period.ms", "controller.quorum.append.linger.ms",
		"controller.quorum.election.backoff.max.ms", "controller.quorum.election.timeout.ms",
		"controller.quorum.fetch.max.bytes", "controller.quorum.fetch.snapshot.max.bytes", "controller.quorum.fetch.timeout.ms",
		"controller.quorum.request.timeout.ms", "controller.quorum.retry.backoff.ms",
		"controller.socket.timeout.ms", "early.start.listeners", "initial.broker.registration.timeout.ms", "inter.broker.listener.name",
		"internal.metadata.delete.delay.millis", "internal.metadata.log.segment.bytes", "internal.metadata.max.batch.size.in.bytes",
		"metadata.log.max.record.bytes.between.snapshots", "metadata.log.max.snapshot.interval.ms",
		"metadata.log.segment.bytes", "metadata.log.segment.ms", "metadata.max.idle.interval.ms", "metadata.max.retention.bytes",
		"metadata.max.retention.ms", "security.inter.broker.protocol",
	}},
	{"chronik replicates over streams of its own, without fetchers", []string{
		"num.replica.fetchers", "replica.fetch.backoff.ms", "replica.fetch.max.bytes", "replica.fetch.min.bytes",
		"replica.fetch.response.max.bytes", "replica.fetch.wait.max.ms", "replica.high.watermark.checkpoint.interval.ms",
		"replica.socket.receive.buffer.bytes", "replica.socket.timeout.ms", "request.timeout.ms",
		"socket.connection.setup.timeout.max.ms", "socket.connection.setup.timeout.ms",
	}},
	{"partitions with unclean.leader.election.enable are checked continuously", []string{"unclean.leader.election.interval.ms"}},
	{"a node stops if any log directory fails; each directory takes one move at a time", []string{
		"log.dir.failure.timeout.ms", "num.replica.alter.log.dirs.threads",
	}},
	{"Go's scheduler sizes the threads", []string{
		"background.threads", "group.coordinator.background.threads", "group.coordinator.threads", "log.cleaner.threads",
		"num.io.threads", "num.network.threads", "num.recovery.threads.per.data.dir", "queued.max.requests",
		"share.coordinator.threads",
	}},
	{"waiting requests are not kept in purgatories", []string{
		"delete.records.purgatory.purge.interval.requests", "fetch.purgatory.purge.interval.requests",
		"producer.purgatory.purge.interval.requests", "share.fetch.purgatory.purge.interval.requests",
	}},
	{"chronik needs no such file, buffer or timer: it groups writes by what the disk can take", []string{
		"group.coordinator.append.linger.ms", "group.coordinator.cached.buffer.max.bytes", "log.cleaner.io.buffer.load.factor",
		"log.cleaner.io.buffer.size", "log.cleaner.io.max.bytes.per.second", "log.initial.task.delay.ms",
		"offsets.commit.timeout.ms", "offsets.load.buffer.size", "offsets.topic.compression.codec",
		"share.coordinator.append.linger.ms",
		"share.coordinator.cached.buffer.max.bytes", "share.coordinator.load.buffer.size",
		"share.coordinator.state.topic.compression.codec", "transaction.state.log.load.buffer.size",
	}},
	{"a new log start offset is durable before the request that moved it is answered", []string{
		"log.flush.start.offset.checkpoint.interval.ms",
	}},
	{"the operating system's own limit (net.core.somaxconn) applies", []string{
		"socket.listen.backlog.size",
	}},
	{"chronik runs no Java classes", []string{
		"alter.config.policy.class.name", "client.quota.callback.class", "create.topic.policy.class.name",
		"group.share.dlq.manager.class.name", "group.share.persister.class.name", "group.streams.topology.description.plugin.class",
	}},
	{noJMX, []string{
		"kafka.metrics.polling.interval.secs", "kafka.metrics.reporters", "metric.reporters", "metrics.num.samples",
		"metrics.recording.level", "metrics.sample.window.ms",
	}},
	{"it is internal to Kafka", []string{
		"server.max.startup.time.ms", "unstable.api.versions.enable", "unstable.feature.versions.enable",
	}},
}
