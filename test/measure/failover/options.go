package failover

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Options is the command line.
type Options struct {
	Target string
	Client string
	Kinds  []string
	Trials int
}

// KindNames returns the names of all kinds of faults.
func KindNames() []string {
	var names []string
	for _, k := range kinds() {
		names = append(names, k.name)
	}
	return names
}

// Check validates the options.
func (o Options) Check() error {
	for _, name := range o.Kinds {
		if !slices.Contains(KindNames(), name) {
			return fmt.Errorf("-kinds: no kind %q; there are: %s", name, strings.Join(KindNames(), ", "))
		}
	}
	switch {
	case o.Target == "kafka" && slices.Contains(o.Kinds, "leader cut off"):
		return errors.New("-target kafka: its nodes have no networks of their own that could be cut; leave \"leader cut off\" " +
			"out of -kinds")
	case !slices.Contains([]string{"chronik", "kafka"}, o.Target):
		return fmt.Errorf("-target %s: chronik or kafka", o.Target)
	case !slices.Contains([]string{"java", "franz", "both"}, o.Client):
		return fmt.Errorf("-client %s: java, franz or both", o.Client)
	case o.Trials < 1:
		return errors.New("-trials: at least 1")
	}
	return nil
}
