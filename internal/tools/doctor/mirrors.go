package doctor

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
)

// MirrorsName is the check that needs Facts.Mirrors.
const MirrorsName = "cluster.mirrors"

// mirrorLagSecondsMax is the limit of the alert rule.
const mirrorLagSecondsMax = 60

// checkMirrors reports mirrors that do not copy, and sources that take writes after a promotion.
func checkMirrors(f *Facts, out *findings) {
	unknownWorkload(f, out, "mirrors", f.MirrorsErr, "The user needs DESCRIBE on the cluster.")
	for _, m := range f.Mirrors {
		add := func(status Status, what, meaning, remedy string) {
			out.add(Finding{
				Status: status, What: "mirror " + m.Name + what, Meaning: meaning, Remedy: remedy, Commands: run("chronik mirror status %s", m.Name),
			})
		}
		if names := mirroredWhere(m, func(p mirrorjob.PartitionStatus) bool { return p.Halt != "" }); len(names) > 0 {
			add(Critical, " has halted in "+some("topic", names), "Going on would diverge from the source.", "The status has the cause and its remedy.")
		}
		if names := mirroredWhere(m, func(p mirrorjob.PartitionStatus) bool { return p.WrittenAtSource > 0 }); len(names) > 0 {
			add(Critical, " is promoted, and its source has taken writes to "+some("topic", names), "Those records are not copied.",
				"Move their producers to this cluster.")
		}
		if names := mirroredWhere(m, func(p mirrorjob.PartitionStatus) bool { return p.Notice != "" }); len(names) > 0 {
			add(Note, " has cut or skipped records of "+some("topic", names), "Consumers may have read what is gone, or have missed records.",
				"The status has the offsets.")
		}
		var held []string
		for _, t := range m.Topics {
			if t.Phase == model.MirrorHeld.String() {
				held = append(held, t.Name)
			}
		}
		if len(held) > 0 {
			add(Warning, " holds "+some("topic", held), "Nothing is copied, and nobody can write.",
				"Unless a promotion, failover or reversal is running, repeat the one that was interrupted.")
		}
		switch s := mirrorjob.Summarize(m.Topics...); {
		case m.Spec.Paused && s.Following > 0:
			add(Note, " is paused", "The source may delete records before they are copied.", "Resume it with chronik mirror resume.")
		case m.Spec.Paused:
		case s.Failing > 0 || len(m.Errors) > 0:
			add(Warning, " cannot copy some records, groups, schemas or settings, or take a checkpoint", "It keeps trying.", "The status has the errors.")
		case s.LagSeconds > mirrorLagSecondsMax:
			add(Warning, fmt.Sprintf(" is %d offsets and %.0f s behind", s.LagRecords, s.LagSeconds), "A failover would lose these records.",
				"That is normal during the first copy. Otherwise look at the mirror's rate, and at the network.")
		}
	}
}

// mirroredWhere returns a mirror's topics that have a partition which meets a condition.
func mirroredWhere(m mirrorjob.MirrorStatus, is func(mirrorjob.PartitionStatus) bool) (names []string) {
	for _, t := range m.Topics {
		if slices.ContainsFunc(t.Partitions, is) {
			names = append(names, t.Name)
		}
	}
	return names
}
