package client

import (
	"context"
	"encoding/base64"
	"slices"
	"strconv"

	"github.com/chronik/chronik/internal/model"
)

// The roles of the quorum's members.
const (
	RoleLeader  = "leader"
	RoleVoter   = "voter"
	RoleLearner = "learner"
)

// Member is a node that has the metadata log. LogEnd and Lag are -1 if the leader does not know them.
type Member struct {
	Node      int32  `json:"node"`
	Role      string `json:"role"`
	LogEnd    int64  `json:"log_end"`
	Lag       int64  `json:"lag"`
	Directory string `json:"directory"`
}

// Members lists the voters, and then the learners.
func Members(q *Quorum) []Member {
	members := []Member{}
	for i, r := range slices.Concat(q.CurrentVoters, q.Observers) {
		m := Member{Node: r.ReplicaID, Role: RoleLearner, LogEnd: -1, Lag: -1, Directory: base64.RawURLEncoding.EncodeToString(r.ReplicaDirectoryID[:])}
		if r.ReplicaID == q.LeaderID {
			m.Role = RoleLeader
		} else if i < len(q.CurrentVoters) {
			m.Role = RoleVoter
		}
		if r.LogEndOffset >= 0 {
			m.LogEnd, m.Lag = r.LogEndOffset, max(q.HighWatermark-r.LogEndOffset, 0)
		}
		members = append(members, m)
	}
	return members
}

// MemberTable returns a row of headings, and a row for each member.
func MemberTable(members []Member) [][]string {
	rows := [][]string{{"NODE", "ROLE", "LOG END", "LAG", "DIRECTORY"}}
	for _, m := range members {
		end, lag := "unknown", "unknown"
		if m.LogEnd >= 0 {
			end, lag = strconv.FormatInt(m.LogEnd, 10), strconv.FormatInt(m.Lag, 10)
		}
		rows = append(rows, []string{strconv.Itoa(int(m.Node)), m.Role, end, lag, m.Directory})
	}
	return rows
}

// MemberChange is a command that changes what one node is to the cluster.
type MemberChange struct {
	// Name and Flag, which names the node, are those of Kafka's tools.
	Name, Flag string
	// Short is the line of help. Done completes "Node 3 …" afterwards.
	Short, Done string
	Apply       func(*Cluster, context.Context, model.NodeID) error
}

// MemberChanges lists the commands below "quorum" in chronik and chronik-server.
func MemberChanges() []MemberChange {
	return []MemberChange{
		{"add-controller", "controller-id", "Give a node a vote", "votes", (*Cluster).AddVoter},
		{"remove-controller", "controller-id", "Take a node's vote; it stays as a broker", "has no vote any more", (*Cluster).RemoveVoter},
		{"unregister-broker", "id", "Have the cluster forget a node without partitions", "is not of the cluster any more", (*Cluster).Unregister},
	}
}
