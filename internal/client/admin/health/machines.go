package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
)

// SpaceGonePercent is the free space below which a disk is nearly full.
const SpaceGonePercent = 5

// MakeRoom is the remedy for a disk without space, if there is no object store.
const MakeRoom = "Enlarge the disk, which loses nothing. Or lower the retention of the largest topics, which deletes their oldest records. " +
	"Never delete files of a node yourself."

// machineOf returns what a node has reported about its process and disks, or nil.
func machineOf(n survey.Node) *nodeinfo.Machine {
	if n.Report == nil {
		return nil
	}
	return n.Report.Machine
}

func (e *examination) checkMachines() {
	e.checkLackedSettings()
	for _, n := range e.Nodes {
		m := machineOf(n)
		if m == nil {
			continue
		}
		e.checkDisks(n.ID, m.Disks)
		closed := e.checkAlarms(n.ID, m.Alarms)
		if m.Unopened > 0 {
			f := e.add(Finding{
				Kind: ReplicasUnopened, Node: &n.ID, What: fmt.Sprintf("cannot open %d of its replicas", m.Unopened),
				Meaning:  "They are offline on this node.",
				Remedy:   "Its log says why. Leave their directories in place: they may have records that no other node has.",
				Commands: []string{readLog},
			})
			if m.Unopened <= len(closed) {
				e.blame(closed[0], f, "")
			} else {
				e.blame(e.ofDisk[n.ID], f, f.Reason)
				e.ofDisk[n.ID] = cmp.Or(e.ofDisk[n.ID], f)
			}
		}
		for _, r := range m.Renewals {
			kind := CertificateExpires
			if r.Overdue {
				kind = CertificateInvalid
			}
			e.add(Finding{
				Kind: kind, Node: &n.ID, What: "needs a new certificate: " + r.Reason,
				Meaning: "TLS handshakes fail with an invalid certificate.", Remedy: r.Remedy,
			})
		}
	}
}

// checkLackedSettings reports the nodes that lack some of the brokers' settings. Every node lists them all.
func (e *examination) checkLackedSettings() {
	i := slices.IndexFunc(e.Nodes, func(n survey.Node) bool { return machineOf(n) != nil && len(machineOf(n).Lacked) > 0 })
	if i < 0 {
		return
	}
	for _, l := range machineOf(e.Nodes[i]).Lacked {
		e.add(Finding{
			Kind: SettingLacked, Node: &l.Node, What: "lacks the brokers' " + strings.Join(l.Names, ", "),
			Meaning: "While it is the active controller, restore points may be missing or lack the users, and mirrors may fail or go unaudited.",
			Remedy:  "Give it the values that most brokers have, and restart it.",
		})
	}
}

func (e *examination) checkDisks(node int32, disks []nodeinfo.Disk) {
	remedy := MakeRoom
	if e.Store() != nil {
		remedy = "Enlarge the disk, or give the largest topics remote.storage.enable=true and a lower local.retention.bytes. " +
			"Neither loses records."
	}
	switch {
	case slices.ContainsFunc(disks, func(d nodeinfo.Disk) bool { return d.Full }):
		f := Finding{Kind: DiskFull, Node: &node, What: "has a full disk", Meaning: "Producers are refused.", Remedy: remedy}
		if !slices.ContainsFunc(e.Partitions, func(p survey.Partition) bool { return p.Leader == node }) {
			f.Status, f.Meaning = Degraded, "Its replicas cannot catch up."
		}
		e.ofDisk[node] = e.add(f)
	case slices.ContainsFunc(disks, func(d nodeinfo.Disk) bool { return d.FreeBytes < d.TotalBytes/100*SpaceGonePercent }):
		e.add(Finding{
			Kind: DiskLow, Node: &node, What: "has a disk that is nearly full",
			Meaning: "Producers are refused once only log.dir.reserve.bytes are left.", Remedy: remedy,
		})
	}
	if slices.ContainsFunc(disks, func(d nodeinfo.Disk) bool { return d.KafkaFiles }) {
		e.add(Finding{
			Kind: KafkaFiles, Node: &node, What: "keeps Kafka's files", Meaning: "Deleting adopted records frees no space.",
			Remedy: "Once you need no way back to Kafka, run chronik-server adopt --finish on its machine, with its settings.",
		})
	}
}

func classOfAlarm(kind nodeinfo.AlarmKind) class {
	switch {
	case !kind.Fault():
		return class{Storage, Healthy, Note}
	case kind == nodeinfo.SlowDisk, kind == nodeinfo.CannotLead:
		return class{Storage, Degraded, Warning}
	}
	return class{Storage, Degraded, Critical}
}

// checkAlarms reports the first alarms of each kind, and counts the others: a bad disk can raise one for every replica.
// It returns a finding for each damaged replica that is closed.
func (e *examination) checkAlarms(node int32, alarms []nodeinfo.Alarm) (closed []*Finding) {
	total, seen := make(map[nodeinfo.AlarmKind]int), make(map[nodeinfo.AlarmKind]int)
	for _, a := range alarms {
		total[a.Kind]++
	}
	last := make(map[nodeinfo.AlarmKind]*Finding) // it also stands for those that it counts
	for _, a := range alarms {
		name := model.TopicPartition{Topic: a.Topic, Partition: model.Partition(a.Partition)}
		seen[a.Kind]++
		if seen[a.Kind] <= survey.NamedMax {
			what := alarmWords(a.Kind)
			if a.Topic != "" {
				what += " in partition " + name.String()
			} else if a.Path != "" {
				what += " in " + a.Path
			}
			if more := total[a.Kind] - survey.NamedMax; seen[a.Kind] == survey.NamedMax && more > 0 {
				what += fmt.Sprintf(", and %d more alarms of this kind", more)
			}
			last[a.Kind] = e.addAs(classOfAlarm(a.Kind), Finding{Kind: Kind(a.Kind), Node: &node, What: what, Meaning: a.Reason, Remedy: a.Remedy})
		}
		if a.Kind == nodeinfo.DamagedReplica {
			e.ofReplica[replica{name, node}] = last[a.Kind]
			if a.Closed {
				closed = append(closed, last[a.Kind])
			}
		}
	}
	e.ofDisk[node] = cmp.Or(e.ofDisk[node], last[nodeinfo.SlowDisk], last[nodeinfo.CannotLead])
	return closed
}

func alarmWords(kind nodeinfo.AlarmKind) string {
	switch kind {
	case nodeinfo.DamagedReplica:
		return "has a damaged replica"
	case nodeinfo.CommittedRecordsKept:
		return "has committed records that the leader lacks"
	case nodeinfo.RecordsSetAside:
		return "keeps records that it has set aside"
	case nodeinfo.DamagedCopyKept:
		return "keeps a damaged copy"
	case nodeinfo.SlowDisk:
		return "has a slow disk"
	case nodeinfo.CannotLead:
		return "cannot lead"
	default:
		return "has the alarm " + string(kind)
	}
}
