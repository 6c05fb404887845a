package doctor

import (
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/mirrorjob"
)

func TestMirrors(t *testing.T) {
	for _, c := range []struct {
		phase     string
		paused    bool
		partition mirrorjob.PartitionStatus
		status    Status
		what      string
	}{
		{"following", false, mirrorjob.PartitionStatus{LagSeconds: 1}, OK, ""},
		{"following", false, mirrorjob.PartitionStatus{Halt: "deleted"}, Critical, "halted in topic orders"},
		{"following", false, mirrorjob.PartitionStatus{Error: "refused"}, Warning, "cannot copy"},
		{"following", false, mirrorjob.PartitionStatus{LagRecords: 7, LagSeconds: 90}, Warning, "7 offsets and 90 s behind"},
		{"following", true, mirrorjob.PartitionStatus{LagSeconds: 90}, Note, "paused"},
		{"held", false, mirrorjob.PartitionStatus{}, Warning, "holds topic orders"},
		{"promoted", false, mirrorjob.PartitionStatus{WrittenAtSource: 1}, Critical, "has taken writes"},
		{"closed", true, mirrorjob.PartitionStatus{}, OK, ""},
	} {
		m := mirrorjob.MirrorStatus{Name: "old", Topics: []mirrorjob.TopicStatus{
			{Name: "orders", Phase: c.phase, Partitions: []mirrorjob.PartitionStatus{c.partition}},
		}}
		m.Spec.Paused = c.paused
		var found findings
		checkMirrors(&Facts{Mirrors: []mirrorjob.MirrorStatus{m}}, &found)
		found = slices.DeleteFunc(found, func(f Finding) bool { return f.Status == Unchecked })
		if c.status == OK && len(found) > 0 || c.status != OK && (len(found) != 1 || found[0].Status != c.status || !strings.Contains(found[0].What, c.what)) {
			t.Errorf("%+v: %+v", c, found)
		}
	}
}
