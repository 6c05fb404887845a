package settings

import (
	"fmt"
	"strconv"
	"strings"
)

// CheckGroupBounds checks a group's valid settings against this broker's. A value that the group
// had before passes: bounds that have moved since must not block other changes.
func (l Layers) CheckGroupBounds(before map[string]string) error {
	changed := func(name string) bool { return l.Group[name] != before[name] }
	for i := range groupTable {
		d := &groupTable[i]
		if problem := l.boundsProblem(d, l.Group[d.Name]); problem != "" && changed(d.Name) {
			return &ValueError{Name: d.Name, Problem: problem}
		}
	}
	for _, kind := range groupKinds {
		heartbeat, session := kind+heartbeatSuffix, kind+sessionSuffix
		if problem := l.heartbeatProblem(heartbeat, session); problem != "" && (changed(heartbeat) || changed(session)) {
			return &ValueError{Name: heartbeat, Problem: problem}
		}
	}
	return nil
}

// CheckGroupDefault checks a new value of a broker's setting, if that is the default of a group's
// setting with bounds.
func (l Layers) CheckGroupDefault(name, value string) error {
	if d, ok := LookupBroker(name); !ok || d.Update == ReadOnly {
		return nil // it is refused for that
	}
	if d, ok := LookupGroup(strings.TrimPrefix(name, "group.")); ok {
		if problem := l.boundsProblem(d, value); problem != "" {
			return &ValueError{Name: name, Problem: problem}
		}
	}
	return nil
}

// GroupContradictions finds the broker's settings for groups that contradict each other. Each
// sentence says what counts meanwhile.
func GroupContradictions(static map[string]string) []string {
	l := Layers{Static: static}
	var all []string
	for i := range groupTable {
		d := &groupTable[i]
		value, _ := l.value(d)
		if problem := l.boundsProblem(d, value); problem != "" {
			all = append(all, d.Fallbacks[0]+": "+problem+"; it counts all the same, for groups without a value of their own")
		}
	}
	for _, kind := range groupKinds {
		heartbeat, session := "group."+kind+heartbeatSuffix, "group."+kind+sessionSuffix
		if problem := l.heartbeatProblem(heartbeat, session); problem != "" {
			all = append(all, heartbeat+": "+problem+"; a third of the timeout counts instead")
		}
	}
	return all
}

func (l Layers) boundsProblem(d *Definition, value string) string {
	switch n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64); {
	case err != nil: // the setting has no number
	case d.Least != "" && n < l.number(d.Least):
		return fmt.Sprintf("%d is below the broker's %s, which is %d", n, d.Least, l.number(d.Least))
	case d.Most != "" && n > l.number(d.Most):
		return fmt.Sprintf("%d is above the broker's %s, which is %d", n, d.Most, l.number(d.Most))
	}
	return ""
}

func (l Layers) heartbeatProblem(heartbeat, session string) string {
	if interval, timeout := l.number(heartbeat), l.number(session); interval >= timeout {
		return fmt.Sprintf("%d is not below %s, which is %d", interval, session, timeout)
	}
	return ""
}
