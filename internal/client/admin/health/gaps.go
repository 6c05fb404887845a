package health

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/survey"
)

// Gap is something that was not checked.
type Gap struct {
	Area Area
	What string
	Why  string
	// Denied is set if the user lacks a right.
	Denied bool
	// Vital is set if the cluster cannot be called healthy without it.
	Vital bool
}

// Unchecked returns a line for each gap that is not among the Reasons.
func (v Verdict) Unchecked() []string {
	lines := []string{}
	for _, g := range v.Gaps {
		if !g.Vital {
			lines = append(lines, g.What+": "+g.Why)
		}
	}
	return lines
}

// Withheld sums up in one line what the user's rights have kept from being checked. It is empty if they have kept nothing.
func (v Verdict) Withheld() string {
	var ofCluster, parts []string
	for _, g := range v.Gaps {
		switch {
		case g.Denied && g.Area == Replication:
			parts = append(parts, g.What+" (DESCRIBE on those topics)")
		case g.Denied:
			ofCluster = append(ofCluster, g.What)
		}
	}
	if len(ofCluster) > 0 {
		parts = slices.Insert(parts, 0, strings.Join(ofCluster, ", ")+" (DESCRIBE on the cluster)")
	}
	return strings.Join(parts, "; ")
}

// LacksOnlyRights reports whether the status is Unknown for no other reason than the user's rights. That is no cause for
// alarm. But it is not Healthy either: a rolling restart must not go on while the quorum is unseen.
func (v Verdict) LacksOnlyRights() bool {
	return v.Status == Unknown && !slices.ContainsFunc(v.Gaps, func(g Gap) bool { return g.Vital && !g.Denied })
}

// findGaps lists the facts that are missing. Nodes that do not answer are findings already.
func (e *examination) findGaps() {
	add := func(applies bool, g Gap) {
		if applies {
			e.gaps = append(e.gaps, g)
		}
	}
	if e.QuorumErr != nil && e.Lost == nil {
		add(true, Gap{Area: Quorum, What: "the metadata quorum", Why: e.QuorumErr.Error(), Denied: survey.Denied(e.QuorumErr), Vital: true})
	}
	if err := e.PartitionsErr; err != nil {
		add(true, Gap{Area: Replication, What: "the partitions", Why: err.Error(), Vital: true})
	}
	if err := e.MirrorsErr; err != nil {
		add(true, Gap{Area: Mirrors, What: "mirrors", Why: err.Error(), Denied: survey.Denied(err), Vital: !survey.Denied(err) && !errors.Is(err, survey.ErrNotAsked)})
	}
	limited := e.IDs(func(n survey.Node) bool { return n.Report != nil && n.Report.Limited })
	add(len(limited) > 0, Gap{
		Area: Storage, What: "disks, stalled replicas, the object store and mirrors", Why: "the user lacks DESCRIBE on the cluster", Denied: true,
	})
	add(e.Hidden > 0, Gap{Area: Replication, What: fmt.Sprintf("%d of the topics", e.Hidden), Why: "the user may not describe them", Denied: true})
	add(len(limited) > 0, Gap{Area: Replication, What: "other topics, if there are any", Why: "the user may not describe them", Denied: true})
	mute := e.IDs(func(n survey.Node) bool { return n.Serves() && n.Report == nil })
	add(len(mute) > 0, Gap{
		Area: Storage, What: "disks and lost replicas on " + survey.Named("node", mute), Why: "Kafka does not report them",
	})
}
