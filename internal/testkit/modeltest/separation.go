package modeltest

// Values of by: what keeps the clusters apart.
const (
	byPause = iota
	byLink
	byOutage // all of the standby's nodes are down
)

// separate keeps the clusters apart for longer than delete.retention.ms. The standby has a key's value and an open transaction.
// The other cluster deletes the key, aborts the transaction, and compacts both the tombstone and the marker away. The same
// producer's next transaction commits, so its marker is the first that the standby could get.
//
// After a promotion or a failover the clusters are apart anyway, and the standby has what they had in common.
func (w *world) separate(a arguments) bool {
	p := w.partition(a)
	if p == nil || w.mirror.state == notCreated {
		return false
	}
	w.stabilize()
	w.reconfigure(p.topic, arguments{"policy": policyCompact, "delete-retention-ms": 500, "segment-ms": 100})
	transact := func(end int) {
		if a["txn"] == 1 {
			w.writeInTransaction(arguments{"partition": a["partition"], "producer": a["producer"], "key": 8, "end": end})
		}
	}
	if w.following() {
		w.write(arguments{"partition": a["partition"], "key": a["key"], "acks": -1})
		transact(leaveOpen)
		w.catchUp()
		w.awaitMirroredSettings()
		w.keepApart(a["by"])
	}
	w.write(arguments{"partition": a["partition"], "key": a["key"], "tombstone": 1, "acks": -1})
	transact(abort)
	w.trickle(arguments{"batches": 2, "pause-ms": 700})
	transact(commit)
	w.trickle(arguments{"batches": 5, "pause-ms": 700})
	if w.following() && a["by"] == byOutage {
		w.onStandby(w.restartCrashed)
	}
	return true
}

func (w *world) keepApart(by int) {
	switch by {
	case byPause:
		w.pause(nil)
	case byLink:
		w.cutLink(arguments{"reset": 1})
	case byOutage:
		w.mirror.standby.calm = false
		for _, n := range w.mirror.standby.members() {
			n.process.crash(false, 0)
		}
	}
}
