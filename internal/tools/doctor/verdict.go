package doctor

import (
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/model"
)

// This file brings in the findings of package health, which "chronik cluster health" and the console show too. The doctor's
// own checks add risks, and what only a probe or a host's page can tell.

// MirrorsName is the check that needs Facts.Mirrors.
const MirrorsName = "cluster.mirrors"

// state returns the facts in the form that package health judges.
func (f *Facts) state() *survey.State {
	q := f.Quorum
	s := &survey.State{Leader: q.Leader, QuorumErr: q.Err, Lost: q.Lost, Mirrors: f.Mirrors, TrustFencing: true}
	s.Chronik = slices.ContainsFunc(f.Nodes, func(n Node) bool { return n.Report != nil })
	for _, n := range f.Nodes {
		node := survey.Node{ID: n.ID, Address: n.Address, State: survey.Up, Report: n.Report}
		if n.Down {
			node.State = survey.Down
		} else if !n.reached() || s.Chronik && n.ReportErr != nil {
			node.State = survey.Unreachable
		}
		s.Nodes = append(s.Nodes, node)
	}
	for _, v := range q.Voters {
		unheard := v.Silence < 0 || v.Silence > survey.SilenceMax
		i := slices.IndexFunc(s.Nodes, func(n survey.Node) bool { return n.ID == v.ID })
		if i < 0 { // it is no broker, so only the quorum's leader can tell whether it runs
			i, s.Nodes = len(s.Nodes), append(s.Nodes, survey.Node{ID: v.ID, State: survey.Up})
			if unheard {
				s.Nodes[i].State = survey.Down
			}
		}
		s.Nodes[i].Role, s.Nodes[i].Unheard = client.RoleVoter, unheard
	}
	for _, t := range f.Topics {
		least, _ := strconv.Atoi(t.Settings[minInsyncName]) // 0 is unknown
		for _, p := range t.Partitions {
			s.Partitions = append(s.Partitions, survey.Partition{
				Name:   model.TopicPartition{Topic: t.Name, Partition: model.Partition(p.Index)},
				Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR, Lost: p.Lost, Adding: p.Adding, MinISR: least, Refuses: p.Refuses,
			})
		}
	}
	s.AddReported()
	return s
}

// checkOf returns the name of the check that shows a finding, or "" if a check of the doctor's own says more about it.
func (f *Facts) checkOf(found *health.Finding) string {
	about := func(is func(*Node) bool) bool {
		return slices.ContainsFunc(f.Nodes, func(n Node) bool { return found.Node != nil && n.ID == *found.Node && is(&n) })
	}
	switch {
	case found.Kind == health.NodeSilent && !about((*Node).reached):
		return "" // probe.address has the cause
	case (found.Area == health.Space || found.Area == health.Certificates) && about(func(n *Node) bool { return n.HostErr == nil }):
		return "" // the host's page has the figures
	case found.Kind == health.PointOld, found.Kind == health.Restoring:
		return restoreName
	}
	return map[health.Area]string{
		health.Quorum: votersName, health.Nodes: nodesName, health.Leaders: leadersName, health.Replication: replicationName,
		health.Storage: storageName, health.Space: spaceName, health.Certificates: certificatesName, health.Store: storeName,
		health.Mirrors: MirrorsName,
	}[found.Area]
}

// addShared adds the findings of package health that belong to a check.
func (all *findings) addShared(f *Facts, check string) {
	statuses := map[health.Severity]Status{health.Note: Note, health.Warning: Warning, health.Critical: Critical}
	for _, found := range f.verdict.Findings {
		if f.checkOf(&found) != check {
			continue
		}
		var nodes []int32
		if found.Node != nil {
			nodes = []int32{*found.Node}
		}
		all.add(Finding{
			Status: statuses[found.Severity], What: strings.TrimPrefix(found.What, "is ") + found.Circumstances(), // after "nodes 2, 3:"
			Meaning: found.Meaning, Remedy: found.Remedy, Commands: found.Commands,
		}, nodes...)
	}
}

// checkStorage says on which nodes damage could not be looked for.
func checkStorage(f *Facts, out *findings) {
	for i := range f.Nodes {
		if n := &f.Nodes[i]; !n.reached() {
			out.unreached(n)
		}
	}
	for _, g := range f.verdict.Gaps {
		switch {
		case g.Area != health.Storage:
		case g.Denied:
			out.unchecked("the nodes' alarms were not read", "The user needs DESCRIBE on the cluster.")
		default:
			out.add(Finding{
				Status: Note, What: "not checked: " + g.What, Meaning: "The reason: " + g.Why + ".", Remedy: "Read the logs of these nodes.",
			})
		}
	}
}

func checkMirrors(f *Facts, out *findings) {
	unknownWorkload(f, out, "mirrors", f.MirrorsErr, "The user needs DESCRIBE on the cluster.")
}
