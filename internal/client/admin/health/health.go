// Package health judges the state of a cluster. "chronik cluster health", the console and "chronik doctor" all show its
// findings, and monitoring/alerts.yml has an alert for each kind that makes a cluster unhealthy.
//
// It is pure: package survey fetches the state. A fact that is missing is listed as a Gap, so that "healthy" claims only
// what was checked.
//
// A finding that another one explains is marked as its effect. People are shown only the causes, each with its effects and
// one remedy. Programs get all findings, so that they can look for any kind.
//
// A remedy never destroys what waiting or a repair could save. cmd/chronik's TestRemedies runs each command of this
// package in the state that it is meant for.
package health

import (
	"cmp"
	"errors"
	"slices"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Status is the overall health of a cluster.
type Status string

// The statuses.
const (
	Healthy Status = "healthy"
	// Unknown means that no fault was seen, and the quorum or the mirrors could not be queried.
	Unknown Status = "unknown"
	// Degraded clusters serve their partitions, but have a fault.
	Degraded Status = "degraded"
	// Unavailable clusters refuse some reads, writes or changes.
	Unavailable Status = "unavailable"
)

func (s Status) rank() int { return slices.Index([]Status{Healthy, Unknown, Degraded, Unavailable}, s) }

// Verdict is what Examine has found.
type Verdict struct {
	// Status is the worst of the findings and the gaps.
	Status Status
	// Findings has causes before their effects.
	Findings []Finding
	Gaps     []Gap
	// Served counts the partitions that take reads and writes.
	Served int
}

// Examine judges a state, apart from some areas.
func Examine(s *survey.State, skip ...Area) Verdict {
	e := &examination{
		State: s, down: s.Down(), starter: StarterOf(s), ofNode: make(map[int32]*Finding), ofDisk: make(map[int32]*Finding),
		ofReplica: make(map[replica]*Finding), offline: make(map[model.TopicPartition]*Finding), effects: make(map[string][]Effect),
	}
	for _, check := range []func(){
		e.checkQuorum, e.checkStore, e.checkMachines, e.checkNodes, e.checkVoters, e.checkLeaders, e.checkReplicas, e.checkMirrors, e.findGaps,
	} {
		check()
	}
	v := Verdict{
		Status: Healthy, Findings: []Finding{}, Served: e.served(),
		Gaps: slices.DeleteFunc(e.gaps, func(g Gap) bool { return slices.Contains(skip, g.Area) }),
	}
	for _, f := range e.findings {
		if !slices.Contains(skip, f.Area) {
			f.Effects = e.effects[f.Reason]
			f.Remedy, f.Commands = Fit(e.starter, f.Remedy, f.Commands)
			v.Findings = append(v.Findings, *f)
		}
	}
	for _, area := range skip {
		v.Gaps = append(v.Gaps, Gap{Area: area, What: "the " + string(area), Why: "skipped"})
	}
	for _, f := range v.Findings {
		if f.Status.rank() > v.Status.rank() {
			v.Status = f.Status
		}
	}
	if v.Status == Healthy && slices.ContainsFunc(v.Gaps, func(g Gap) bool { return g.Vital }) {
		v.Status = Unknown
	}
	return v
}

// Unreached returns the verdict on a cluster that could not be surveyed. It is Unavailable if the quorum is lost.
func Unreached(why error) Verdict {
	if lost, ok := errors.AsType[*client.NoQuorumError](why); ok {
		return Examine(&survey.State{Leader: -1, Lost: lost})
	}
	return Verdict{Status: Unknown, Findings: []Finding{}, Gaps: []Gap{{What: "the cluster", Why: why.Error(), Vital: true}}}
}

// Reasons returns a line for each thing that keeps the cluster from being healthy, the worst first.
func (v Verdict) Reasons() []string {
	reasons := []string{}
	faults := slices.DeleteFunc(slices.Clone(v.Findings), func(f Finding) bool { return f.Status == Healthy })
	slices.SortStableFunc(faults, func(a, b Finding) int { return cmp.Compare(b.Status.rank(), a.Status.rank()) })
	for _, f := range faults {
		if !slices.Contains(reasons, f.Reason) {
			reasons = append(reasons, f.Reason)
		}
	}
	for _, g := range v.Gaps {
		if g.Vital {
			reasons = append(reasons, g.What+" could not be checked: "+g.Why)
		}
	}
	return reasons
}

// Causes returns the findings that no other explains, the worst first. Of those that share a Reason it returns one.
func (v Verdict) Causes() (causes []Finding) {
	for _, f := range v.Findings {
		same := func(c Finding) bool { return c.Reason == f.Reason && c.Meaning == f.Meaning && c.Remedy == f.Remedy }
		if f.CausedBy == "" && !slices.ContainsFunc(causes, same) {
			causes = append(causes, f)
		}
	}
	slices.SortStableFunc(causes, func(a, b Finding) int { return cmp.Compare(b.worst(), a.worst()) })
	return causes
}

// examination is one call of Examine. Its checks run in the order of cause and effect.
type examination struct {
	*survey.State
	down     []int32
	starter  nodeinfo.Starter
	findings []*Finding
	gaps     []Gap
	// effects are listed by the Reason of their cause.
	effects map[string][]Effect

	// These are the findings that can explain later ones: that of a lost quorum, of a node that is not up, of a node that
	// cannot write or lead, of one replica, and of a partition without a leader.
	noQuorum       *Finding
	ofNode, ofDisk map[int32]*Finding
	ofReplica      map[replica]*Finding
	offline        map[model.TopicPartition]*Finding
}

// replica is a partition on a node.
type replica struct {
	model.TopicPartition
	node int32
}
