package backup

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// summary is the output of backup and restore.
type summary struct {
	Directory string         `json:"directory"`
	Status    string         `json:"status"` // saved, intact, restorable or restored
	Time      time.Time      `json:"time"`   // when the backup began
	Topics    []topicSummary `json:"topics"`
	// These count what was saved, or what a restore adds to the cluster. Each is nil without its flag.
	Users           *int `json:"users,omitempty"`
	ACLs            *int `json:"acls,omitempty"`
	Quotas          *int `json:"quotas,omitempty"`
	PrincipalGroups int  `json:"principal_groups,omitempty"`
	Policies        int  `json:"policies,omitempty"`
	Secrets         bool `json:"secrets,omitempty"` // the users' SCRAM keys are included
	// Schemas counts the schema versions that were saved, or that a restore adds. It is nil if the backup has none.
	Schemas *int `json:"schemas,omitempty"`
	// Account is what a backup lacks, or a restore loses. It is nil with --verify.
	Account loss.Account `json:"account,omitzero"`
}

type topicSummary struct {
	Topic      string   `json:"topic"`
	Partitions int      `json:"partitions"`
	Records    int64    `json:"records"`
	Bytes      int64    `json:"bytes"` // of its files
	Groups     []string `json:"groups"`
}

func summaryOf(t archive.Topic) topicSummary {
	s := topicSummary{Topic: t.Name, Partitions: len(t.Partitions), Groups: []string{}}
	for _, p := range t.Partitions {
		s.Records += p.Records
		s.Bytes += p.Bytes
		for _, c := range slices.Concat(p.Commits, p.Queues) {
			s.Groups = append(s.Groups, c.Group)
		}
	}
	slices.Sort(s.Groups)
	s.Groups = slices.Compact(s.Groups)
	return s
}

func (s *summary) count(a archive.Access) {
	s.Users = lengthOf(a.Users)
	s.ACLs = lengthOf(a.ACLs)
	s.Quotas = lengthOf(a.Quotas)
	s.PrincipalGroups, s.Policies = len(a.Groups), len(a.Policies)
	s.Secrets = len(a.Keys) > 0
}

func lengthOf[T any](list []T) *int {
	if list == nil {
		return nil
	}
	return new(len(list))
}

func (s *summary) page(p *cli.Page) {
	if len(s.Topics) > 0 {
		rows := p.Table("topic", "partitions", "records", "bytes", "groups")
		for _, t := range s.Topics {
			rows.Row(t.Topic, t.Partitions, t.Records, printable.Bytes(t.Bytes), t.Groups)
		}
	}
	for i, count := range []*int{s.Users, s.ACLs, s.Quotas, s.Schemas} {
		if count != nil {
			p.Line("%s: %d", []string{"Users", "ACLs", "Quotas", "Schemas"}[i], *count)
		}
	}
	if s.PrincipalGroups > 0 {
		p.Line("Groups of principals: %d", s.PrincipalGroups)
	}
	if s.Policies > 0 {
		p.Line("Topic policies: %d", s.Policies)
	}
	if s.Account != nil {
		p.Account(s.Account)
	}
	p.Line("The backup of %s in %s is %s.", s.Time.Format(time.RFC3339), s.Directory, cli.Good(s.Status))
}
