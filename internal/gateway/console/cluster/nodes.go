package cluster

import (
	"cmp"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

type node struct {
	ID      int32  `json:"id"`
	Address string `json:"address"`
	Rack    string `json:"rack"`
	// State is survey.Up, Down or Unreachable, and Role is one of the client.Role constants.
	State     string            `json:"state"`
	Role      *string           `json:"role"`
	Cordoned  bool              `json:"cordoned"`
	DownSince *nodeinfo.Since   `json:"down_since"`
	Replicas  int               `json:"replicas"`
	Leaders   int               `json:"leaders"`
	OutOfSync int               `json:"out_of_sync"`
	Machine   *nodeinfo.Machine `json:"machine"`
}

// nodes returns all nodes with their states, roles and replica counts, sorted by id.
func (v *view) nodes() []*node {
	all := make(map[int32]*node)
	of := func(id int32) *node {
		if all[id] == nil { // a voter may never have registered
			all[id] = &node{ID: id, State: survey.Down}
		}
		return all[id]
	}
	for _, described := range v.described.Layout.Nodes {
		n := of(described.ID)
		switch n.Address, n.Rack, n.Cordoned = described.Address, described.Rack, described.Cordoned; {
		case described.Fenced:
			n.DownSince = known(described.Since)
		case slices.Contains(v.Silent, n.ID):
			n.State = survey.Unreachable
		default:
			n.State = survey.Up
		}
	}
	for _, r := range v.reports {
		of(r.Node).Machine = r.Machine
	}
	for _, p := range v.partitions {
		if p.Leader != nil {
			of(*p.Leader).Leaders++
		}
		for _, id := range p.Replicas {
			of(id).Replicas++
			if !slices.Contains(p.InSync, id) && !slices.Contains(p.Adding, id) {
				of(id).OutOfSync++
			}
		}
	}
	if q := v.described.Layout.Quorum; q != nil {
		for _, n := range all {
			n.Role = new(client.RoleLearner)
		}
		for _, id := range q.Voters {
			of(id).Role = new(client.RoleVoter)
		}
		if q.Leader >= 0 {
			of(q.Leader).Role = new(client.RoleLeader)
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b *node) int { return cmp.Compare(a.ID, b.ID) })
}
