package modeltest

import (
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// askOffset sends ListOffsets to a partition's leader in a healthy cluster.
func (w *world) askOffset(p *partition, timestamp int64) (offset int64) {
	w.must("list the offsets of "+p.String(), func() error {
		return w.atLeader(p, func(l leader) error {
			answer, err := w.listOffset(&view{leader: l, partition: p}, timestamp, readUncommitted)
			offset = answer.Offset
			return err
		})
	})
	return offset
}

// localStart returns the offset from which a partition's leader says that it has the records on its disk.
func (w *world) localStart(p *partition) int64 { return w.askOffset(p, earliestLocal) }

// holdEviction ends a topic's local retention, so that its local starts stay. It returns the settings as they were.
func (w *world) holdEviction(t *topic) arguments {
	before := w.reconfigure(t, arguments{"local-ms": -2, "local-bytes": -2})
	time.Sleep(confirmedMax)
	return before
}

// confirmedMax is how long a node may take to act on what it has just confirmed, with a delayed call to the store.
const confirmedMax = 1600 * time.Millisecond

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
	w.stabilize()
	w.holdEviction(p.topic)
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
