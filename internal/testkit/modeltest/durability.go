package modeltest

import "strconv"

// durability is the settings in effect that decide whether a topic's acknowledged records survive a failure.
type durability struct {
	minInSync int
	unclean   bool
}

func durabilityOf(values map[string]string) durability {
	n, _ := strconv.Atoi(values["min.insync.replicas"])
	return durability{n, values["unclean.leader.election.enable"] == "true"}
}

// durabilityParameters are those of the operations that set a topic's durability, or a mirror's overrides for it.
func durabilityParameters() []parameter {
	return []parameter{oneOf("min-isr", inherited, 1, 1, 2), oneOf("unclean", inherited, inherited, 0, 1)}
}

// addDurability adds the settings that an operation names by durabilityParameters.
func (w *world) addDurability(to map[string]string, a arguments) map[string]string {
	if a["min-isr"] != inherited {
		to["min.insync.replicas"] = strconv.Itoa(min(a["min-isr"], len(w.nodes)))
	}
	if a["unclean"] != inherited {
		to["unclean.leader.election.enable"] = strconv.FormatBool(a["unclean"] == 1)
	}
	return to
}

// compareDurability checks that a change of direction has not weakened a side's durability. Only scenarios with sides wait until a
// mirror has its source's last settings.
func (w *world) compareDurability(c comparison, name string) {
	was, is := c.before[c.was].topics[name], c.after[c.is].topics[name]
	if w.sides == nil || c.was != c.is || c.other == nil || is == nil || is.id != was.id {
		return
	}
	if now, then := is.retention.durability, was.retention.durability; now.minInSync < then.minInSync || now.unclean && !then.unclean {
		w.report(kindHistory, "%s has the durability %+v for %s, and had %+v", c, now, name, then)
	}
}
