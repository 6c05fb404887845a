package modeltest

import (
	"slices"

	"github.com/chronik/chronik/internal/platform/objstore/memstore"
)

// operation is a kind of step in a scenario: a client request, an administrative change or a fault.
type operation struct {
	name string
	// share is the percentage of seeds that use it, and weight its relative frequency in those.
	share, weight int
	// run carries it out, and reports whether it has had an effect.
	run        func(*world, arguments) bool
	parameters []parameter
}

// parameter lists the values that seeds choose from, the simplest first.
type parameter struct {
	name   string
	values []int
	shared bool // a seed uses the same values in all operations, so that they interact
}

func oneOf(name string, values ...int) parameter { return parameter{name: name, values: values} }

func shared(name string, values ...int) parameter {
	return parameter{name: name, values: values, shared: true}
}

func row(name string, share, weight int, run func(*world, arguments) bool, parameters ...parameter) *operation {
	return &operation{name, share, weight, run, parameters}
}

// clusterLine has the parameters of a scenario's first line.
func clusterLine() *operation {
	return row("cluster", 0, 0, nil,
		oneOf("nodes", 3, 3, 3, 3, 3, 4, 4, 5), oneOf("faulty-max", 1, 1, 1, 2, 5), oneOf("latency-us", 500, 0, 5000),
		oneOf("lag-ms", 3000, 10_000), oneOf("producer-expiration-ms", 3_600_000, 3_600_000, 6000),
		oneOf("checkpoint-ms", 60_000, 1000), oneOf("internal-segment-ms", 3_600_000, 500),
		oneOf("volume-kib", 0, 0, 32, 256), oneOf("log-dirs", 1, 1, 2), oneOf("reserve-kib", 0, 0, 64),
		oneOf("snapshot-entries", 0, 5, 30), oneOf("log-files", 0, 1, 3),
		oneOf("windows", 0), oneOf("tiered", 0), oneOf("mirrored", 0), oneOf("schemas", 0), oneOf("staged", 0), oneOf("sides", 0),
		oneOf("producer-states", 0), oneOf("racks", 0), oneOf("checksums", 0), oneOf("logins", 0),
		oneOf("controllers", 0), oneOf("bare", 0), // Generate sets these
		oneOf("object-bytes", 1<<20, 1, 300), oneOf("cache-bytes", 1<<20, 1<<20, 1), oneOf("copy-ms", 700, 700, 2500, 3_600_000),
		oneOf("bucket-lag-ms", 1000, 1000, 1000, 200, -1), oneOf("points-ms", 0, 2000), oneOf("grace-ms", 3_600_000, 3000),
		oneOf("retention-check-ms", 700, 150))
}

// operations returns the operations of all scenarios. Numbers of nodes, partitions and records wrap around, so that every
// value is valid.
func operations() []*operation {
	var (
		node      = oneOf("node", 1, 2, 3, 4, 5)
		power     = oneOf("power", 0, 1, 1)
		topic     = shared("topic", 0, 0, 1)
		partition = shared("partition", 0, 0, 1, 2)
		replicas  = oneOf("replicas", 3, 3, 3, 2, 2, 1, 4)
		txn       = shared("producer", 0, 1, 2, 3) // see newProducers
		group     = shared("group", 0, 1, 2, 3)    // see newGroups
		batch     = []parameter{
			partition, oneOf("records", 1, 2, 3, 5), shared("key", 0, 1, 2), oneOf("tombstone", 0, 0, 1), oneOf("compressed", 0, 0, 0, 1),
			oneOf("kib", 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, largeBatchKiB),
		}
		settings = []parameter{
			shared("policy", policyDelete, policyCompact, policyBoth, policyBoth), oneOf("retention-ms", -1, -1, 4000, 9000),
			oneOf("retention-bytes", -1, -1, -1, -1, -1, 1000), shared("delete-retention-ms", 500, 500, 3000),
			shared("segment-ms", 100, 1, 1000, 3_600_000), shared("min-isr", 0, 0, 1, 2),
			oneOf("tier", tierOn, tierOn, tierOn, tierOn, tierOn, tierOn, tierOff, tierReadOnly, tierDelayed),
			shared("local-ms", 0, 0, 1000, -2), oneOf("local-bytes", -2, -2, 300),
		}
		with = func(some []parameter, more ...parameter) []parameter { return slices.Concat(more, some) }
	)
	return []*operation{
		row("check", 0, 0, (*world).check),
		row("wait", 90, 4, (*world).wait, oneOf("ms", 10, 200, 1000, 2500, 7000)),

		row("write", 100, 6, (*world).write, with(batch, oneOf("acks", -1, -1, -1, 1))...),
		row("trickle", 50, 2, (*world).trickle, oneOf("batches", 3, 5), oneOf("pause-ms", 700, 150, 1300, 2500, 2500)),
		row("write-idempotent", 50, 5, (*world).writeIdempotent, with(batch, oneOf("producer", 0, 1))...),
		row("raise-epoch", 20, 1, (*world).raiseEpoch, oneOf("producer", 0, 1)),
		row("resend", 40, 2, (*world).resend, partition, oneOf("back", 0, 1, 2, 4, 7)),
		row("reuse-sequence", 10, 2, (*world).reuseSequence, partition, oneOf("back", 0, 1, 2, 4, 7), oneOf("alike", 0, 1)),
		row("write-txn", 60, 6, (*world).writeInTransaction, with(batch, txn, oneOf("end", leaveOpen, leaveOpen, commit, abort))...),
		row("offsets-txn", 30, 2, (*world).commitInTransaction, txn, group, partition),
		row("end-txn", 70, 3, (*world).endTransaction, txn, oneOf("end", commit, abort)),
		row("fence", 25, 1, (*world).fence, txn, partition),
		row("read", 50, 2, (*world).read, partition),
		row("commit", 30, 3, (*world).commitOffset, group, partition),
		row("leave", 20, 1, (*world).leave, group, partition),
		row("consume-shared", 20, 3, (*world).consumeShared,
			partition, oneOf("records", 500, 1, 3), oneOf("acknowledge", accept, accept, release)),
		row("retry-shared", 15, 2, (*world).retryShared, partition, oneOf("backoff-ms", 0, 300, 3000, 3000), oneOf("delay-ms", 0, 0, 2000)),

		row("delete-records", 55, 3, (*world).deleteRecords,
			partition, oneOf("keep", 0, keepUncommitted, keepUncommitted, askTooMuch, 1, 2, 4), oneOf("uncommitted", 0, 1),
			oneOf("timeout-ms", requestTimeoutMillis, requestTimeoutMillis, 0)),
		row("configure", 50, 3, (*world).configure, with(settings, topic)...),
		row("create", 30, 1, (*world).create, with(settings, topic, oneOf("partitions", 1, 1, 2), replicas, node)...),
		row("add-partition", 15, 1, (*world).addPartition, topic),
		row("delete-topic", 20, 1, (*world).deleteTopic, topic, oneOf("then", 0, 0, undeleteIt)),
		row("undelete", 30, 2, (*world).undelete, topic),
		row("backup", 15, 1, (*world).backup),
		row("reassign", 55, 2, (*world).reassign,
			partition, oneOf("internal", 0, 0, 0, 1), replicas, node, oneOf("cancel-after-hops", -1, -1, -1, -1, 0, 2, 5)),
		row("cordon", 10, 1, (*world).cordon, node),
		row("cancel", 20, 1, (*world).cancelReassignment, partition),
		row("move-dir", 60, 2, (*world).moveDir, partition, node, oneOf("dir", 0, 1)),
		row("elect", 50, 3, (*world).elect, partition, oneOf("internal", 0, 0, 0, 1), oneOf("replica", 1, 2)),

		row("crash", 55, 2, (*world).crash, node, power),
		row("crash-later", 35, 2, (*world).crashLater,
			node, power, oneOf("all", 0, 0, 1), oneOf("disk-operations", 1, 2, 3, 4, 5, 7, 9, 12, 16, 21, 27, 34, 45, 60)),
		row("crash-all", 20, 1, (*world).crashAll, node, power),
		row("crash-between-generations", 15, 1, (*world).crashBetweenGenerations, node, power, partition),
		row("fail-journal", 20, 1, (*world).failJournal, node, power, oneOf("journal-operations", 1, 2, 3, 4, 5, 6, 9, 14)),
		row("stop", 25, 1, (*world).stop, node),
		row("isolate", 45, 2, (*world).isolate, node),
		row("cut", 25, 2, (*world).cut, node, oneOf("other", 1, 2, 3, 4), oneOf("ways", 3, 1, 2)),
		row("slow", 25, 1, (*world).slow, node, oneOf("ms", 3, 20, 150)),
		row("repair", 60, 2, (*world).repairOldest),
	}
}

// allOperations returns the operations that a scenario may have.
func allOperations() []*operation {
	return slices.Concat(operations(), addedOperations(),
		[]*operation{policyOperation(), serveOperation(), outlastOperation(), preferRackOperation(), moveByHandOperation(), dedicateOperation()},
		[]*operation{failSyncsOperation(), loseControllersOperation()}, controllerOperations(),
		plannedOperations(), diskOperations(), storeOperations(), schemaOperations(), mirrorOperations(),
		stagedOperations(), sidesOperations())
}

// diskOperations returns the operations that only scenarios with faulty disks have.
func diskOperations() []*operation {
	var (
		node   = oneOf("node", 1, 2, 3, 4, 5)
		outage = []parameter{node, oneOf("stop", cleanStop, kill, powerLoss), oneOf("all", 0, 1), oneOf("behind", 0, 1)}
	)
	return []*operation{
		row("damage", 70, 3, (*world).damage, append([]parameter{
			oneOf("part", segments, segments, derivedFiles, partitionDirs, partitionFiles, journalFiles, metadataFiles, otherFiles),
			oneOf("how", missing, emptied, shortened, flipped, outdated), oneOf("nth", 0, 1, 2, 3, 4, 5, 7, 11),
		}, outage...)...),
		row("replace-disk", 35, 2, (*world).replaceDisk, append([]parameter{oneOf("old", 0, 1, 2)}, outage...)...),
		row("fill-disk", 35, 2, (*world).fillDisk, node, oneOf("to", exhausted, onlyReserve)),
		row("slow-disk", 45, 2, (*world).slowDisk, node, oneOf("ms", 200, 5, 30, 1500, hung)),
		row("crash-throttled", 15, 1, (*world).crashThrottled, node, oneOf("power", 0, 1, 1), oneOf("partition", 0, 1), oneOf("ms", 5000, 2000)),
		row("start-copies", 20, 1, (*world).startCopies, node, oneOf("cold", 1, 0)),
		outlastRow("outlast-disk", 40, hungDisk, slowSyncs, fullDisk, badSegment, badSegment, badDisk),
	}
}

// addedOperations returns the operations that Generate adds to a finished scenario, so that they change no other step of a seed.
func addedOperations() []*operation {
	all := operations()
	create := all[slices.IndexFunc(all, func(o *operation) bool { return o.name == "create" })]
	return []*operation{
		row("adopt", 0, 0, (*world).configureAdopted, append([]parameter{
			oneOf("txn-partitions", 3, 50), oneOf("uneven", 0, 1, 1, 2, 2), oneOf("open", 0, 1), oneOf("end", commit, abort),
			oneOf("start", 0, 0, 3),
		}, create.parameters...)...),
		row("tune", 0, 0, (*world).tune,
			oneOf("setting", 0, 1, 2, 3, 4, metricsSubscription), oneOf("value", 0, 1, 1, 2), oneOf("node", 0, 0, 1, 2, 3)),
		row("crash-rack", 0, 0, (*world).crashRack, oneOf("node", 1, 1, 2, 3), oneOf("power", 0, 1, 1)),
	}
}

func serveOperation() *operation { return row("serve", 0, 0, (*world).serve) }

func moveByHandOperation() *operation {
	return row("move-by-hand", 0, 0, (*world).moveByHand,
		oneOf("node", 1, 2, 3, 4, 5), oneOf("stop", cleanStop, kill, kill, powerLoss), oneOf("every", 1, 2, 3), oneOf("all", 0, 1))
}

func failSyncsOperation() *operation {
	return row("fail-syncs", 0, 0, (*world).failSyncs, oneOf("syncs", 1, 1, 2, 3, 5), oneOf("segments", 1, 0),
		oneOf("partition", 0, 1, 2), oneOf("producer", 0, 1), oneOf("kib", largeBatchKiB, largeBatchKiB, 0), oneOf("node", 1, 2, 3))
}

func outlastOperation() *operation {
	return outlastRow("outlast", 0, killed, powerLost, stopped, isolated, cutOutward, cutInward, blockedOutward, blockedInward)
}

func outlastRow(name string, share int, faults ...int) *operation {
	return row(name, share, 1, (*world).outlast, shared("partition", 0, 0, 1, 2), oneOf("fault", faults...),
		oneOf("victim", theLeader, theLeader, theLeader, aFollower, theController), oneOf("vote", 1, 1, 0), oneOf("longer-ms", 0, 0, 6000))
}

// plannedOperations returns the operations that only harmless scenarios have.
func plannedOperations() []*operation {
	var (
		partition = shared("partition", 0, 0, 1, 2)
		node      = oneOf("node", 1, 2, 3, 4, 5)
		delay     = oneOf("delay-ms", 0, 30, 300, 300)
	)
	return []*operation{
		row("roll", 100, 6, (*world).roll, partition, node, delay),
		row("elect-under-load", 70, 3, (*world).electUnderLoad, partition, oneOf("replica", 1, 2), delay),
		row("move-under-load", 70, 3, (*world).moveUnderLoad, partition, oneOf("replicas", 3, 2, 2, 1), node, delay),
	}
}

// storeOperations returns the operations that only scenarios with an object store have.
func storeOperations() []*operation {
	var (
		partition = shared("partition", 0, 0, 1, 2)
		how       = oneOf("how", missing, missing, emptied, shortened, flipped)
		stop      = oneOf("stop", cleanStop, kill, powerLoss)
	)
	return []*operation{
		row("fail-store", 75, 3, (*world).failStore,
			storeFaults(memstore.Fail, memstore.Hang, memstore.LoseAnswer, memstore.Late, memstore.WrongBytes, memstore.Stale, memstore.None),
			oneOf("calls", allCalls, allCalls, putCalls, getCalls, deleteCalls|listCalls), oneOf("every", 1, 2, 3, 7),
			oneOf("node", 0, 0, 0, 1, 2), oneOf("delay-ms", 0, 0, 30, 1500)),
		row("read-faulty-store", 50, 1, (*world).readFaultyStore, partition,
			storeFaults(memstore.WrongBytes, memstore.WrongBytes, memstore.Fail, memstore.None),
			oneOf("every", 2, 3), oneOf("delay-ms", 0, 0, 700)),
		row("repair-store", 50, 1, (*world).repairStore),
		row("outlast-store", 0, 0, (*world).outlastStore, partition, storeFaults(memstore.Fail, memstore.Hang)),
		row("switch-off", 0, 0, (*world).switchOff, partition),
		row("switch-default-off", 0, 0, (*world).switchDefaultOff, partition, oneOf("unset", 0, 1)),
		row("await-sweep", 0, 0, (*world).awaitSweep),
		row("restore", 0, 0, (*world).restore, oneOf("calm", 0, 0, 1), oneOf("take-over", 0, 1), oneOf("back-ms", 0, 0, 0, 500, 2000),
			shared("producer", 0, 1, 2, 3), oneOf("hops", 0, 0, 0, 0, 1, 3, 5, 7, 9, 11, 13, 15),
			oneOf("with", 0, 0, 0, 0, 0, 0, 0, oldDisks, formerCluster, lostObject)),

		row("unmount", 20, 1, (*world).unmount, partition, oneOf("node", 0, 0, 1, 2), oneOf("watch", 0, 0, 0, 1)),
		row("damage-object", 0, 0, (*world).damageObject, partition, how, oneOf("nth", 0, 1, 2, -1),
			oneOf("kind", dataObjects, dataObjects, manifests, manifests, tailObjects, newestPoint, newestPointer, folderMarker, ownerObjects)),
		row("lose-object", 0, 0, (*world).loseObject, partition, how, oneOf("nth", 0, 1, 2), oneOf("back", 0, 0, 1)),
		row("lose-replica", 0, 0, (*world).loseReplica, partition, oneOf("node", 1, 2, 3), oneOf("stale", 0, 1), oneOf("lost", 0, 2)),
		row("clone", 0, 0, (*world).cloneCluster, oneOf("same", 0, 1, 1), oneOf("busy", 0, 1)),
		row("move-bucket", 0, 0, (*world).moveBucket, stop, oneOf("keep", 0, 1)),
		row("replace-bucket", 0, 0, (*world).replaceBucket, stop),
	}
}

// schemaOperations returns the operations that only scenarios with schemas have. Those that begin with registry- are the faults
// and moves of operations, aimed at the registry's topic.
func schemaOperations() []*operation {
	var (
		node    = oneOf("node", 0, 0, 0, 1, 2, 3)
		subject = shared("subject", 0, 1)
		read    = shared("read", everything, everything, latestVersion, highestID)
		with    = func(more ...parameter) []parameter {
			return append(more, subject, node, shared("read-back", 0, 1, 1), read)
		}
	)
	all := []*operation{
		row("register", 100, 8, (*world).register, with(oneOf("doc", 0, 0, 1, 2), oneOf("field", 0, 0, 1), oneOf("refers", 0, 1))...),
		row("delete-schemas", 80, 5, (*world).deleteSchemas, with(oneOf("which", wholeSubject, lastVersion, lastVersion, firstVersion),
			oneOf("how", softly, permanently, softlyThenPermanently, softlyThenPermanently))...),
		row("set-level", 60, 2, (*world).setLevel, with(oneOf("level", 0, 1, 2), oneOf("global", 0, 1))...),
		row("trickle-levels", 60, 2, (*world).trickleLevels, oneOf("changes", 3, 5), oneOf("pause-ms", 700, 1300)),
		row("read-schemas", 70, 3, (*world).readSchemas, subject, node, read),
		row("evolve", 70, 3, (*world).evolve, shared("topic", 0, 0, 1), node),
		row("write-invalid", 90, 5, (*world).writeInvalid, shared("partition", 0, 0, 1, 2), oneOf("flaw", noFrame, unknownID, foreignID, cutShort),
			oneOf("by", plainProducer, idempotentProducer, transactionalProducer), shared("producer", 0, 1, 2, 3),
			oneOf("records", 1, 3), oneOf("compressed", 0, 1), oneOf("acks", -1, 1)),
	}
	for _, o := range operations() {
		if slices.Contains([]string{"crash", "crash-later", "stop", "isolate", "cut", "slow", "elect", "reassign"}, o.name) {
			all = append(all, onRegistry(o))
		}
	}
	return all
}

// mirrorOperations returns the operations that only scenarios with two clusters have. Those that begin with standby- are
// the faults and moves of operations, in the cluster that clients do not use.
func mirrorOperations() []*operation {
	var (
		partition = shared("partition", 0, 0, 1, 2)
		group     = shared("group", 0, 1, 2, 3)
		node      = oneOf("node", 1, 2, 3)
		written   = oneOf("written", 0, 1, 3, 5)
		cutLink   = oneOf("cut-link", 0, 1)
	)
	all := []*operation{
		interruptible(row("mirror", 0, 0, (*world).createMirror, oneOf("interval-ms", 1000, 300), oneOf("replicas", 0, 0, 2, 3)), 0),
		row("cut-link", 70, 3, (*world).cutLink, oneOf("node", 0, 0, 0, 1, 2), oneOf("reset", 0, 1)),
		row("repair-link", 60, 2, (*world).repairLink),
		row("pause", 20, 1, (*world).pause),
		interruptible(row("resume", 90, 2, (*world).pauseAndResume), 0),
		row("visit-standby", 60, 3, (*world).visitStandby, partition),
		row("move-group", 45, 2, (*world).moveGroup, group, partition, oneOf("by-commit", 0, 1), oneOf("then", 1, 0)),
		interruptible(row("elect-uncleanly", 30, 1, (*world).electUncleanly, partition, oneOf("lost", 1, 3), written, cutLink), 0),
		interruptible(row("lose-source", 20, 1, (*world).loseSource, partition, oneOf("lost", lostPartition, lostWrites), node, written, cutLink), 0),
		row("separate", 0, 0, (*world).separate,
			partition, oneOf("by", byPause, byLink, byOutage), shared("key", 0, 1, 2), oneOf("txn", 0, 1), oneOf("producer", 0, 1)),
		interruptible(row("promote", 0, 0, (*world).promote, oneOf("heal", 0, 1, healBoth), oneOf("end", commit, abort, leaveOpen),
			oneOf("fence", 0, 1), oneOf("give-up", 0, 0, 1), group, partition), 0, 0, 1),
		interruptible(row("failover", 0, 0, (*world).failover,
			oneOf("calm", 0, 0, 0, 1), oneOf("crash", 0, 1), shared("producer", 0, 1, 2, 3), oneOf("busy-ms", 0, 0, 400, 1100, 2300),
			oneOf("lost", 0, 0, 0, 0, 0, 0, 0, 0, lostPartition, lostWrites, lostCluster, lostTopic), partition, node, written, cutLink), 0),
		interruptible(row("reverse", 0, 0, (*world).reverse), 0, 0, 1),
	}
	faults := []string{"crash", "crash-later", "crash-all", "stop", "isolate", "slow", "repair", "elect", "reassign", "fail-store"}
	for _, o := range slices.Concat(operations(), storeOperations()) {
		if slices.Contains(faults, o.name) {
			all = append(all, row("standby-"+o.name, o.share, o.weight, func(w *world, a arguments) (effective bool) {
				w.onStandby(func() { effective = o.run(w, a) })
				return effective
			}, o.parameters...))
		}
	}
	return all
}
