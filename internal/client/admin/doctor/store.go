package doctor

import (
	"net"
	"slices"

	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/settings"
)

const (
	storeName    = "cluster.store"
	storeURLName = "remote.storage.url"
)

// eachStore calls look for each node that has a store, and reports those that may have one and did not say as unchecked.
func eachStore(f *Facts, out *findings, look func(*Node, *nodeinfo.Store)) {
	used := f.Store() != nil
	for i := range f.Nodes {
		switch n := &f.Nodes[i]; {
		case n.Report != nil && !n.Report.Limited:
			if n.Report.Store != nil && n.Report.Store.URL != "" {
				look(n, n.Report.Store)
			}
		case used || n.Settings[storeURLName] != "" || n.Report != nil && n.SettingsErr != nil:
			const what = "the state of the object store was not read"
			if n.limited() && n.reached() {
				out.add(withheld(what, describeCluster), n.ID)
			} else {
				out.unread(n, what, "Run doctor again.")
			}
		}
	}
}

// checkStore reports tiered topics without an object store, and directories that are unfit to be one.
func checkStore(f *Facts, out *findings) {
	store := f.Store()
	if store == nil && slices.ContainsFunc(f.Nodes, func(n Node) bool { return n.Report != nil && !n.Report.Limited }) {
		if names := f.userTopics(func(v *settings.TopicValues) bool { return v.Remote.Enable }); len(names) > 0 {
			out.add(Finding{
				Status: Warning, What: "remote.storage.enable is on for " + survey.Named("topic", names) + ", and no node has an object store",
				Meaning: "Nothing is copied, and local retention has no effect.", Remedy: "Restart every node with the same store.",
				Commands: run("chronik-server -o %s", storeURLName+"=URL"),
			})
		}
	}
	const elsewhere = "Stop the nodes, copy the directory to a bucket or to a file system that they share, and start them with its URL."
	eachStore(f, out, func(n *Node, s *nodeinfo.Store) {
		finding := Finding{Status: Warning, Remedy: elsewhere, Commands: run("chronik-server -o %s", storeURLName+"=URL")}
		switch {
		case slices.Contains(localFileSystems(), s.FileSystem) && f.spansHosts():
			finding.What = "the object store " + s.URL + " is on " + s.FileSystem + ", which other machines do not share"
			finding.Meaning = "Unless this machine exports it, the other nodes cannot read what this one has copied."
		case s.OnDataDisk:
			finding.What = "the object store " + s.URL + " is on the same disk as the node's data"
			finding.Meaning = "Tiering frees no space, and the store is lost with the disk."
		default:
			return
		}
		out.add(finding, n.ID)
	})
}

// spansHosts reports whether the nodes advertise more than one host.
func (f *Facts) spansHosts() bool {
	var hosts []string
	for _, n := range f.Nodes {
		if host, _, err := net.SplitHostPort(n.Address); err == nil {
			hosts = union(hosts, []string{host})
		}
	}
	return len(hosts) > 1
}

// checkRestore reports what a restore from the object store would lack.
func checkRestore(f *Facts, out *findings) {
	store := f.Store()
	eachStore(f, out, func(n *Node, s *nodeinfo.Store) {
		if s.UsersLeftOut {
			out.add(Finding{
				Status: Warning, What: "restore points leave the users out",
				Meaning:  "Nothing would encrypt their SCRAM keys. After a restore, every user would need a new password.",
				Remedy:   "Restart every node with the same long, random remote.restore.secret.key. Keep a copy: a restore needs it.",
				Commands: run("systemctl restart chronik"),
			}, n.ID)
		}
		for _, url := range s.Borrowed {
			finding := Finding{
				Status: Note, What: "the cluster was restored from " + url + ", and deletes nothing there",
				Meaning:  "Records that it deletes stay in that store. If the old cluster still runs, it may delete what this one needs.",
				Remedy:   "Once the old cluster is gone for good, take its objects over.",
				Commands: run("chronik cluster restore --from %s --take-over", url),
			}
			if s.TakenOver {
				finding.Meaning = "Records that it deletes stay in that store."
				finding.Remedy = "Copy the old folders to this cluster's remote.storage.url, unless that is done, and have the copy checked."
				finding.Commands = run("chronik cluster store accept")
			}
			out.add(finding)
		}
	})
	if store == nil {
		return
	}
	if !store.Points {
		out.add(Finding{
			Status: Note, What: "no restore points are written", Meaning: "The cluster cannot be restored from the object store.",
			Remedy: "To allow that, say how much a restore may lose.", Commands: run("chronik cluster config set remote.storage.lag.max.ms=60000"),
		})
		return
	}
	unreadTopics(f, out)
	if names := f.userTopics(func(v *settings.TopicValues) bool { return !v.Remote.Enable }); len(names) > 0 {
		out.add(Finding{
			Status: Note, What: "a restore from the object store would bring back " + survey.Named("topic", names) + " empty",
			Meaning:  "Only the records of tiered topics are in the store.",
			Remedy:   "Tier those whose records must survive the loss of all disks.",
			Commands: survey.Commands("chronik topic alter %s -c remote.storage.enable=true", names),
		})
	}
	heldBack := func(v *settings.TopicValues) bool {
		return v.Remote.Enable && (v.Remote.CopyDisable || v.Remote.Delayed() && !v.Compact)
	}
	if names := f.userTopics(heldBack); len(names) > 0 {
		out.add(Finding{
			Status: Note, What: "copying is disabled or delayed for " + survey.Named("topic", names),
			Meaning:  "A restore brings back only what has been copied, and may have parts of transactions.",
			Remedy:   "Copy without delay if their newest records matter.",
			Commands: survey.Commands("chronik topic alter %s -c remote.log.copy.disable=false -c remote.copy.lag.ms=0", names),
		})
	}
}

// checkLocalRetention reports local retention that has no effect.
func checkLocalRetention(f *Facts, out *findings) {
	if f.Store() == nil {
		return
	}
	names := f.userTopics(func(v *settings.TopicValues) bool {
		return v.Remote.Enable && v.Compact && (v.Remote.LocalRetentionAge != v.RetentionAge || v.Remote.LocalRetentionBytes != v.RetentionBytes)
	})
	if len(names) > 0 {
		out.add(Finding{
			Status: Note, What: "local retention has no effect on compacted " + survey.Named("topic", names),
			Meaning: "Compacted topics are copied to the object store, and also stay whole on the disks.",
			Remedy:  "Plan the disks for their full size. This shows it:", Commands: survey.Commands("chronik topic describe %s", names),
		})
	}
}

// adviseTiering adds to the findings about a disk's space what the object store can do about it.
func (all findings) adviseTiering(f *Facts) {
	store := f.Store()
	if store == nil {
		return
	}
	for i := range all {
		finding := &all[i]
		if finding.Remedy != health.MakeRoom {
			continue
		}
		if slices.ContainsFunc(store.Problems, func(p survey.StoreProblem) bool {
			keepsRecords := p.Kind != survey.PointOld && p.Kind != survey.SweepFails && p.Kind != survey.RecordsLost
			return slices.Contains(finding.Nodes, p.Node) && keepsRecords
		}) {
			finding.Remedy = "Records leave the disk only once they are in the object store: see " + storeName + ". " + health.MakeRoom
			continue
		}
		finding.Meaning += " Before that, the node removes what the object store has too, unless it is compacted."
		finding.Remedy = "Enlarge the disk, or keep less of the largest topics on it. This loses no records:"
		finding.Commands = run("chronik topic alter TOPIC -c remote.storage.enable=true -c local.retention.bytes=BYTES")
	}
}

// userTopics returns the topics that meet a condition, other than coordinators' and those with unknown settings.
func (f *Facts) userTopics(is func(*settings.TopicValues) bool) (names []string) {
	for _, t := range f.Topics {
		if v, err := (settings.Layers{Topic: t.Settings}).TopicValues(); err == nil && t.SettingsErr == nil && !t.Internal && is(&v) {
			names = append(names, t.Name)
		}
	}
	return names
}

// tieringSettings are the topic settings that the checks of this file read.
func tieringSettings() []string {
	return []string{
		"cleanup.policy", "remote.storage.enable", "remote.log.copy.disable", "remote.copy.lag.ms", "remote.copy.lag.bytes",
		"local.retention.ms", "local.retention.bytes", "retention.ms", "retention.bytes",
	}
}
