package settings

import (
	"fmt"
	"strconv"
	"strings"
)

// CheckGroupBounds checks a group's validated settings against this broker's minimums and maximums. Unchanged values
// pass, so that a bound that has moved since does not block other changes.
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

// CheckGroupDefault checks the new value of a broker setting against its bounds, if it is the default of a group setting.
func (l Layers) CheckGroupDefault(name, value string) error {
	if d, ok := LookupBroker(name); !ok || d.Update == ReadOnly {
		return nil // ValidateDynamicBroker rejects it
	}
	if d, ok := LookupGroup(strings.TrimPrefix(name, "group.")); ok {
		if problem := l.boundsProblem(d, value); problem != "" {
			return &ValueError{Name: name, Problem: problem}
		}
	}
	return nil
}

// GroupContradictions finds broker settings for groups that contradict each other. Each message also says which value applies.
func GroupContradictions(static map[string]string) []string {
	l := Layers{Static: static}
	var all []string
	for i := range groupTable {
		d := &groupTable[i]
		value, _ := l.value(d)
		if problem := l.boundsProblem(d, value); problem != "" {
			all = append(all, d.Fallbacks[0]+": "+problem+"; it still applies to groups without a value of their own")
		}
	}
	for _, kind := range groupKinds {
		heartbeat, session := "group."+kind+heartbeatSuffix, "group."+kind+sessionSuffix
		if problem := l.heartbeatProblem(heartbeat, session); problem != "" {
			all = append(all, heartbeat+": "+problem+"; a third of the timeout is used instead")
		}
	}
	return all
}

func (l Layers) boundsProblem(d *Definition, value string) string {
	switch n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64); {
	case err != nil: // not a numeric setting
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
