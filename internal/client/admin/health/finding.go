package health

import (
	"cmp"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// Finding is something that is wrong. Its texts can contain names that users chose, and the errors of other programs.
type Finding struct {
	Kind Kind `json:"kind"`
	Area Area `json:"area"`
	// Status is what it makes of the cluster. A finding with the status Healthy is a notice.
	Status   Status   `json:"status"`
	Severity Severity `json:"severity"`
	// Node is nil unless the finding is about one node. What then continues "node 1".
	Node *int32 `json:"node"`
	What string `json:"what"`
	// Since is in milliseconds since 1970; 0 if it is not known.
	Since int64 `json:"since,omitempty"`
	// Detail is the cause, in the words of the node.
	Detail  string `json:"detail,omitempty"`
	Meaning string `json:"meaning"`
	Remedy  string `json:"remedy"`
	// Commands are lines for a shell. Words in capitals stand for the operator's own values.
	Commands []string `json:"commands"`
	// IfGone is the command for a node that does not come back.
	IfGone string `json:"if_gone,omitempty"`
	// CausedBy is the kind of the finding that explains this one, and Effects are what this one explains.
	CausedBy Kind     `json:"caused_by,omitempty"`
	Effects  []Effect `json:"effects,omitempty"`
	// Reason is the finding in one line. Findings that differ only in their node may share it.
	Reason string `json:"-"`
	// Cause is the Reason of the finding that explains this one.
	Cause string `json:"-"`
}

// Effect is a consequence of a finding, in one line.
type Effect struct {
	Kind   Kind   `json:"kind"`
	Status Status `json:"status"`
	What   string `json:"what"`
}

// worst returns the rank of the worst status of the finding and its effects.
func (f *Finding) worst() int {
	rank := f.Status.rank()
	for _, effect := range f.Effects {
		rank = max(rank, effect.Status.rank())
	}
	return rank
}

// Headline returns What, with its node.
func (f *Finding) Headline() string {
	if f.Node == nil {
		return f.What
	}
	return fmt.Sprintf("node %d %s", *f.Node, f.What)
}

// Circumstances returns the time and the detail, in a form that continues What.
func (f *Finding) Circumstances() (text string) {
	if f.Since > 0 {
		text = ", since " + time.UnixMilli(f.Since).Format(time.RFC3339)
	}
	if f.Detail != "" {
		text += ": " + f.Detail
	}
	return text
}

// Severity says how urgent a finding is. Unlike Status, it counts risks too.
type Severity string

// The severities, as "chronik doctor" has them.
const (
	Note     Severity = "note"
	Warning  Severity = "warning"
	Critical Severity = "critical"
)

// Area is the part of the cluster that a finding or a gap is about.
type Area string

// The areas.
const (
	Quorum       Area = "quorum"
	Nodes        Area = "nodes"
	Leaders      Area = "leaders"
	Replication  Area = "replication"
	Storage      Area = "storage"
	Space        Area = "space"
	Certificates Area = "certificates"
	Store        Area = "store"
	Mirrors      Area = "mirrors"
)

// Kind names a finding for programs. Each nodeinfo.AlarmKind is a Kind too.
type Kind string

// The kinds, other than those of alarms.
const (
	NoQuorum     Kind = "no_quorum"
	VoterUnheard Kind = "voter_unheard"
	VoterMissing Kind = "voter_missing"

	NodeDown   Kind = "node_down"
	NodeSilent Kind = "node_silent"
	// SettingLacked leaves a cluster healthy, so that a secret can be changed node by node.
	SettingLacked Kind = "setting_lacked"

	Offline         Kind = "partitions_offline"
	UnderMinISR     Kind = "under_min_isr"
	ISRInOneRack    Kind = "isr_in_one_rack"
	ReplicasLost    Kind = "replicas_lost"
	ReplicasStalled Kind = "replicas_stalled"
	UnderReplicated Kind = "under_replicated"

	ReplicasUnopened   Kind = "replicas_unopened"
	DiskFull           Kind = "disk_full"
	DiskLow            Kind = "disk_low"
	KafkaFiles         Kind = "kafka_files"
	CertificateInvalid Kind = "certificate_invalid"
	CertificateExpires Kind = "certificate_expires"

	StoreMissing Kind = "store_missing"
	StoreDiffers Kind = "store_differs"
	StoreFails   Kind = "store_fails"
	StoreInDoubt Kind = "store_in_doubt"
	StoreDamaged Kind = "store_damaged"
	RecordsLost  Kind = "store_records_lost"
	StoreSlow    Kind = "store_slow"
	SweepFails   Kind = "sweep_fails"
	PointOld     Kind = "restore_point_old"
	Restoring    Kind = "restore_unfinished"

	MirrorHalted  Kind = "mirror_halted"
	SourceWritten Kind = "mirror_source_written"
	MirrorFails   Kind = "mirror_fails"
	MirrorOmits   Kind = "mirror_omits_topic"
	MirrorKeeps   Kind = "mirror_keeps_deleted_topic"
	MirrorLags    Kind = "mirror_lags"
	MirrorHolds   Kind = "mirror_holds"
	MirrorPaused  Kind = "mirror_paused"
	MirrorSkipped Kind = "mirror_skipped"
	MirrorWarns   Kind = "mirror_warns"
	SourceFenced  Kind = "mirror_source_fenced"
	FenceStray    Kind = "mirror_fence_stray"
)

// class is what the findings of a kind have in common. A check may find that a case is milder.
type class struct {
	area     Area
	status   Status
	severity Severity
}

func classes() map[Kind]class {
	all := map[Kind]class{
		NoQuorum:     {Quorum, Unavailable, Critical},
		VoterUnheard: {Quorum, Degraded, Warning},
		VoterMissing: {Quorum, Degraded, Warning},

		NodeDown:      {Nodes, Degraded, Warning},
		NodeSilent:    {Nodes, Degraded, Warning},
		SettingLacked: {Nodes, Healthy, Warning},

		Offline:         {Leaders, Unavailable, Critical},
		ISRInOneRack:    {Replication, Unavailable, Critical},
		UnderMinISR:     {Replication, Unavailable, Critical},
		ReplicasLost:    {Replication, Degraded, Warning},
		ReplicasStalled: {Replication, Degraded, Critical},
		UnderReplicated: {Replication, Degraded, Warning},

		ReplicasUnopened:   {Storage, Degraded, Critical},
		DiskFull:           {Space, Unavailable, Critical},
		DiskLow:            {Space, Healthy, Critical},
		KafkaFiles:         {Space, Healthy, Warning},
		CertificateInvalid: {Certificates, Degraded, Critical},
		CertificateExpires: {Certificates, Healthy, Warning},

		StoreMissing: {Store, Degraded, Critical},
		StoreDiffers: {Store, Healthy, Warning},
		StoreFails:   {Store, Degraded, Critical},
		StoreInDoubt: {Store, Degraded, Critical},
		StoreDamaged: {Store, Degraded, Warning},
		RecordsLost:  {Store, Degraded, Critical},
		StoreSlow:    {Store, Healthy, Warning},
		SweepFails:   {Store, Degraded, Warning},
		PointOld:     {Store, Degraded, Warning},
		Restoring:    {Store, Degraded, Warning},

		MirrorHalted:  {Mirrors, Degraded, Critical},
		SourceWritten: {Mirrors, Degraded, Critical},
		FenceStray:    {Mirrors, Degraded, Critical},
		MirrorFails:   {Mirrors, Degraded, Warning},
		MirrorOmits:   {Mirrors, Degraded, Warning},
		MirrorKeeps:   {Mirrors, Healthy, Note},
		MirrorLags:    {Mirrors, Healthy, Warning},
		MirrorHolds:   {Mirrors, Healthy, Warning},
		MirrorPaused:  {Mirrors, Healthy, Note},
		MirrorSkipped: {Mirrors, Healthy, Note},
		MirrorWarns:   {Mirrors, Healthy, Warning},
		SourceFenced:  {Mirrors, Healthy, Note},
	}
	for _, kind := range nodeinfo.AlarmKinds() {
		all[Kind(kind)] = classOfAlarm(kind)
	}
	return all
}

// add adds a finding of a kind in classes.
func (e *examination) add(f Finding) *Finding { return e.addAs(classes()[f.Kind], f) }

// addAs adds a finding, and fills in what it leaves out.
func (e *examination) addAs(c class, f Finding) *Finding {
	f.Area, f.Status, f.Severity = c.area, cmp.Or(f.Status, c.status), cmp.Or(f.Severity, c.severity)
	f.Reason, f.Commands = cmp.Or(f.Reason, f.Headline()+f.Circumstances()), append([]string{}, f.Commands...)
	e.findings = append(e.findings, &f)
	return &f
}

// blame marks f as an effect of cause, or of what has caused that. line describes f below its cause, and is empty if the
// cause says it already. Without a cause f stands alone.
func (e *examination) blame(cause, f *Finding, line string) {
	if cause == nil {
		return
	}
	f.CausedBy, f.Cause = cmp.Or(cause.CausedBy, cause.Kind), cmp.Or(cause.Cause, cause.Reason)
	if line != "" {
		e.effects[f.Cause] = append(e.effects[f.Cause], Effect{f.Kind, f.Status, line})
	}
}

// agree returns the form of a verb that agrees with a count.
func agree(count int, one, many string) string {
	if count == 1 {
		return one
	}
	return many
}
