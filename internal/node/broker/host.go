package broker

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/release"
)

// hostPage returns the facts about this machine for chronik doctor. It writes nothing to disk: the fsync latencies
// are those of the node's normal work.
func (b *Broker) hostPage() host.Page {
	system, commits := host.This(), b.disk.CommitStats()
	p := host.Page{
		Node: int32(b.config.NodeID), ClusterID: b.quorum.Image().ClusterID, Version: release.Version, Time: time.Now(),
		Syncs: host.SyncsOf(commits.Took), Commits: hostCommits(&commits), Files: system.Files(), Memory: system.Memory(),
		Warnings: b.config.Warnings, InImage: system.InImage(), Certificates: b.certificates.inUse(), OldestVersions: make(map[string]int16),
	}
	for _, dir := range b.dirs.Logs {
		p.Commits.Spacing = max(p.Commits.Spacing, b.diskOf(dir).BackgroundStats().CommitSpacing)
	}
	p.Files.OpenMax, p.Files.Logs, p.Files.LogsMax = int64(b.files), int64(b.openLogs()), int64(b.replicasMax())
	p.Files.LogFilesMax, p.Files.Reopened = int64(b.logFilesMax()), b.disk.WriteFiles().Reopened()
	p.Unapplied = b.dynamic.unapplied()
	p.Memory.LimitBytes = b.config.Memory.AvailableBytes
	producers := b.producers.Stats()
	p.Memory.ProducerBytes, p.Memory.ProducerUserLimitBytes = producers.Bytes, producers.UserBytesMax
	for _, l := range b.config.Listeners {
		if a := b.authenticators[l.Name]; a != nil {
			if err := a.CheckKeytab(); err != nil {
				p.KeytabErrors = append(p.KeytabErrors, "listener "+l.Name+": "+err.Error())
			}
		}
	}
	p.Dropouts, p.Controllers = b.turnover.Events()
	for _, dir := range b.dirs.All() {
		d, disk := system.Directory(b.fs, dir.Absolute()), b.diskOf(dir)
		d.Full, d.KafkaFiles = disk.Full() != nil, dir.KeepsKafkaFiles()
		if err := disk.Err(); err != nil {
			d.Failure = err.Error()
		}
		p.Directories = append(p.Directories, d)
	}
	for _, r := range b.handler.Stats().Requests {
		p.OldestVersions[r.Name] = int16(slices.IndexFunc(r.Versions, func(n int64) bool { return n > 0 }))
	}
	for _, u := range b.handler.Unserved() {
		p.Unserved = append(p.Unserved, host.Unserved{
			API: kmsg.NameForKey(u.Key), Version: u.Version, ClientID: u.ClientID, Host: u.Host, Time: u.Time,
			Software: u.Software, Advice: u.Cause.Advice(),
		})
	}
	return p
}

func hostCommits(s *storage.CommitStats) *host.Commits {
	c := &host.Commits{
		Bytes: s.Bytes.Sum, Delayed: s.Delays.Count, Waited: s.Delays.Waited, DelayedFor: s.Delays.Elapsed, LastDelayed: s.Delays.Last,
	}
	if s.Journaling {
		c.Journal = &host.Journal{Bytes: s.JournalBytes, Overflows: s.JournalOverflows}
		if s.JournalOverflows > 0 {
			c.Journal.LastOverflow = s.LastOverflow
		}
	}
	return c
}

// recordTurnover records fenced brokers and changes of the controller. It is called with each change of the
// metadata.
func (b *Broker) recordTurnover(delta meta.Delta, image *meta.Image) {
	now := time.Now()
	for _, id := range delta.Brokers {
		node := image.Brokers.ByID(id)
		b.turnover.Serves(now, int32(id), node != nil && !node.Fenced)
	}
	if status := b.quorum.Status(); status.Leader != model.NoNode {
		b.turnover.Leads(now, int32(status.Leader), status.Term)
	}
}
