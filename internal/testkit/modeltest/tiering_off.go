package modeltest

import (
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// evictionMax is how long after the last write a healthy leader may still give records up: a segment has to be closed, to
// expire, and to be copied.
const evictionMax = 4 * time.Second

// localStart returns the offset from which a partition's leader has the records on its disk.
func (w *world) localStart(p *partition) (offset int64) {
	w.must("learn the local start of "+p.String(), func() error {
		return w.atLeader(p, func(l leader) error {
			local, err := w.listOffset(&view{leader: l, partition: p}, earliestLocal, readUncommitted)
			offset = local.Offset
			return err
		})
	})
	return offset
}

// reconfigure changes some of a topic's settings in a healthy cluster, and returns all as they were.
func (w *world) reconfigure(t *topic, changes arguments) arguments {
	before := t.settings[len(t.settings)-1].args
	args := maps.Clone(before)
	maps.Copy(args, changes)
	t.settings = append(t.settings, &settings{args: args})
	w.must("change the settings of "+t.name, func() error { return w.putSettings(t) })
	return before
}

// switchOff switches the tiering of an idle topic off. That may delete only what is below the local start that clients were told.
func (w *world) switchOff(a arguments) bool {
	p := w.partition(a)
	if w.store == nil || p == nil {
		return false
	}
	w.commitTransactions()
	if !w.store.healthySince(time.Now()) {
		return false
	}
	time.Sleep(evictionMax)
	local := w.localStart(p)
	w.reconfigure(p.topic, arguments{"tier": tierOff})
	time.Sleep(time.Second)
	v := w.examine(p)
	for _, e := range p.entries() {
		if e.committed() && local <= e.offset && e.offset < v.start && !p.expendable(e, v.end) && !p.compactable(e, v.end) {
			w.report(kindStartAhead, "%s starts at %d without tiering, and has had %s on its disk", v, v.start, e)
		}
	}
	return true
}

// switchDefaultOff lets a topic be tiered by the cluster's default, and then sets that to false, or with unset=1 removes it. The
// cluster may refuse that. No record may go, although the topic has remote.log.delete.on.disable.
func (w *world) switchDefaultOff(a arguments) bool {
	p := w.partition(a)
	if w.store == nil || w.mirror != nil || p == nil {
		return false
	}
	w.stabilize()
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: "log.remote.storage.enable", Value: new("true")}
	w.must("make tiering the default", func() error { return w.alter(w.anyNode(), kmsg.ConfigResourceTypeBroker, "", change) })
	before := w.reconfigure(p.topic, arguments{"tier": tierByDefault})
	w.trickle(arguments{"batches": 2, "pause-ms": 1000})
	change.Value = new("false")
	if a["unset"] == 1 {
		change.Op, change.Value = kmsg.IncrementalAlterConfigOpDelete, nil
	}
	w.must("switch the default off", func() error {
		if err := w.alter(w.anyNode(), kmsg.ConfigResourceTypeBroker, "", change); !isAny(err, kerr.InvalidConfig) {
			return err
		}
		return nil
	})
	time.Sleep(time.Second)
	w.checkRecords(w.examine(p))
	w.reconfigure(p.topic, before)
	return true
}
