package mistakes

const (
	transactionDir = "internal/coordinator/transaction/"
	idsGo          = transactionDir + "transactions.go"
	txnGo          = transactionDir + "txn.go"
	initGo         = transactionDir + "init.go"
	addGo          = transactionDir + "partitions.go"
	endGo          = transactionDir + "end.go"
	verifyGo       = "internal/storage/verify.go"
	markersGo      = "internal/storage/markers.go"
	stableGo       = "internal/storage/transactions.go"
	offsetsGo      = "internal/coordinator/group/txn_offsets.go"
	simShardGo     = "internal/sim/shard.go"
	simGroupsGo    = "internal/sim/offsets.go"
	simMarkersGo   = "internal/sim/markers.go"
)

func transactional(name, what string, edits ...Edit) Mistake {
	return Mistake{Name: name, What: what, Edits: edits, Transactional: true}
}

// transactions are mistakes in how transactions begin and end. Those in the shell around the
// coordinator are planted in the simulator's own.
func transactions() []Mistake {
	return []Mistake{
		transactional("epoch-not-raised", "gives a client the producer epoch of the one before",
			Edit{initGo, `next.producer = t.producer.raised()`, `next.producer = t.producer`},
		),
		transactional("timeout-fences-nobody", "aborts a transaction for its timeout, and lets its producer go on with the epoch",
			Edit{txnGo, `next.producer, next.last, next.generation = t.producer.raised(), last, Raising`, `next.last, next.generation = last, Raising`},
		),
		transactional("timeout-after-commit", "aborts a transaction for its timeout although its commit is decided",
			Edit{idsGo, `
	if next.state == Ongoing {`, `
	if next.state == Ongoing || next.state == PrepareCommit {`},
		),
		transactional("verification-skipped", "takes a transaction's first batch without asking its coordinator",
			Edit{verifyGo, `
	return &UnverifiedError{`, `
	return nil
	_ = &UnverifiedError{`},
		),
		transactional("verified-for-ever", "believes the coordinator's word after the transaction has ended",
			Edit{verifyGo, ` && ended < token.end {`, ` && ended < token.end+1<<40 {`},
		),
		transactional("next-joins-open", "takes a producer's next transaction for the one that has no marker yet",
			Edit{verifyGo, `p.txnFirst != model.NoOffset && b.ProducerEpoch() == p.epoch`, `p.txnFirst != model.NoOffset`},
		),
		transactional("verifies-anything", "says that a partition is in a transaction that has ended",
			Edit{addGo, `
	case r.VerifyOnly:`, `
	case r.VerifyOnly:
		return answer(w, s.txnID(t))
	case false:`},
		),
		transactional("begins-before-markers", "begins the next transaction before all markers are written",
			Edit{addGo, `case t.state.ending() && !r.VerifyOnly:`, `case false:`},
		),
		transactional("decision-forgotten", "leaves to nobody what an earlier coordinator has decided",
			Edit{idsGo, `
			out.Effects = append(out.Effects, s.markers(t))`, ``},
		),
		transactional("partition-forgotten", "forgets the partitions that a transaction had when more are added",
			Edit{txnGo, `slices.Concat(t.partitions, partitions)`, `slices.Clone(partitions)`},
		),
		transactional("late-marker-taken", "ends a transaction with a marker of the one before",
			Edit{markersGo, `if epoch > p.epoch || epoch == p.epoch && !ending.Raised && !ending.Txn.Before(t.idOfOpen(p)) {`, `if epoch >= p.epoch {`},
		),
		transactional("late-end-taken", "ends a transaction by a request that was delayed since the one before",
			Edit{endGo, `r.Generation == Plain && r.Connection < t.connection`, `false`},
		),
		transactional("overtaken-offsets-taken", "takes offsets by a connection that their client has replaced",
			Edit{transactionDir + "connections.go", `connection < max(c.recent[p], c.older[p])`, `false`},
		),
		transactional("abort-called-commit", "tells a client whose transaction was aborted that it is committed",
			Edit{endGo, `
	case t.state.committed() == r.Commit:`, `
	case true:`},
		),
		transactional("marker-told-uncommitted", "tells of a marker that is written and not committed",
			Edit{markersGo, `end = p.marker + 1`, `end = 0`},
		),
		transactional("marker-not-awaited", "forgets a marker that dies with its leader",
			Edit{simMarkersGo, `
		end, written = p.write(to.partition, h, b, as, done)`, `
		end, written = p.write(to.partition, h, b, as, func(bool) {})
		done(true)`},
		),
		transactional("marker-before-decision", "sends markers before the decision is committed",
			Edit{simShardGo, `s.p.await(s.h, next.after,`, `s.p.await(s.h, 0,`},
		),
		transactional("commit-told-undecided", "tells a client of a commit before that is committed",
			Edit{simShardGo, `s.p.await(s.h, s.written, func`, `s.p.await(s.h, 0, func`},
		),
		transactional("offsets-count-early", "counts offsets before their transaction is committed",
			Edit{offsetsGo, `
	s.held[producer][at] = *o
	return nil`, `
	s.held[producer][at] = *o
	s.groups[at.group].offsets.set(at.Topic, at.Partition, *o)
	return nil`},
		),
		transactional("offsets-count-aborted", "counts offsets although their transaction was aborted",
			Edit{offsetsGo, `commit && (!ok || last.at < o.at)`, `!ok || last.at < o.at`},
		),
		transactional("late-offsets-taken", "takes offsets that were admitted before their transaction ended",
			Edit{simGroupsGo, `case a.ended:`, `case false:`},
		),
		transactional("open-transaction-read", "gives consumers records of transactions that are open",
			Edit{stableGo, `stable = min(stable, u.open)`, ``},
		),
		transactional("unsure-end-read", "gives consumers records of transactions whose marker is not committed",
			Edit{stableGo, `stable = min(stable, u.ended[i].first)`, ``},
		),
	}
}
