package restore

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/printable"
)

// folderState is what a store shows about a folder and its cluster.
type folderState struct {
	id string
	// owners are the folders of the clusters that have taken this one over; see tiering.Owners.
	owners []string
	// newest is the time of the newest restore point, or 0. For the period quiet, until quietAt, that suggests that the cluster runs.
	newest  model.Timestamp
	quiet   time.Duration
	quietAt time.Time
	// sequel is nil unless the folder is to be taken, and a point shows the restore from it.
	sequel *sequel
	// hold is the folder's, or the one that it is about to get.
	hold point.Hold
	// bucket is from the newest point, if that can be read.
	bucket meta.Bucket
}

// takeOverPlan decides which folders of a chain of restores a take-over gets. It stays below the request's URL: that may
// be a copy of a bucket whose cluster still runs, and uses the folders at other URLs.
type takeOverPlan struct {
	request     bucketjob.Restore
	own, ownURL string
	sources     []meta.BucketSource
	restore     meta.Restore   // of this cluster
	folders     []*folderState // all below the request's URL
	// untakenHere is the result of Service.untakenHere, if the request is for another URL than ownURL.
	untakenHere []string
	now         time.Time
	retention   time.Duration // this cluster's remote.restore.retention.ms

	taken []*folderState // in the order of sources
	notes []string
	// leftOut is the result of Service.readLeftOut.
	leftOut []string
	// account has all losses in the taken folders, and pending those that no finished take-over has caused yet.
	account, pending loss.Account
}

func findFolder(folders []*folderState, id string) *folderState {
	if i := slices.IndexFunc(folders, func(f *folderState) bool { return f.id == id }); i >= 0 {
		return folders[i]
	}
	return nil
}

// decide sets taken and notes. A folder that the request names has to be taken. The others are left if there is any
// reason to, and then so are all earlier ones, which their clusters read.
func (p *takeOverPlan) decide() error {
	r := p.request
	var left string // the last folder that is not this cluster's
	var successor *folderState
	for i, source := range p.sources {
		f := findFolder(p.folders, source.ID)
		first := f != nil && r.Folder == "" && len(p.taken) == 0
		required := first || source.ID == r.Folder || i == 0 && !source.Owned
		var objection error
		url := r.From
		switch {
		case f == nil:
			objection = fmt.Errorf("folder %s is not below %s", source.ID, r.From)
			url = source.URL
		case slices.Contains(p.untakenHere, f.id): // Owned would apply to a folder that was neither checked nor taken
			objection = fmt.Errorf("this cluster would delete in folder %s at its own remote.storage.url, which a take-over at %s "+
				"neither checks nor takes: take it over with %s first", f.id, r.From, printable.Command("--from %s", p.ownURL))
			url = p.ownURL
		case r.From != p.ownURL && r.From != source.URL:
			objection = fmt.Errorf("this cluster does not read folder %s at %s, which may be a copy: take it over with %s",
				f.id, r.From, printable.Command("--from %s", source.URL))
			url = source.URL
		case required || source.Owned:
			objection = p.objection(f)
		case left != "":
			objection = fmt.Errorf("the cluster of folder %s reads folder %s", left, f.id)
		case len(p.ownersOf(f)) == 0 && (successor == nil || f.newest == 0 || f.newest > successor.bucket.Restore.Began):
			objection = fmt.Errorf("the cluster of folder %s may have gone on after it was restored from", f.id)
		default:
			objection = p.objection(f)
		}
		switch successor = f; {
		case objection == nil:
			p.taken = append(p.taken, f)
		case required:
			return objection
		case f != nil || !source.Owned:
			left = source.ID
			p.notes = append(p.notes, fmt.Sprintf("Nothing is deleted in an earlier folder, since %s. Once no other cluster uses it, run: %s",
				objection, printable.Command("chronik cluster restore --from %s --folder=%s --take-over", url, source.ID)))
		}
	}
	if len(p.taken) == 0 || r.Folder != "" && findFolder(p.taken, r.Folder) == nil {
		return fmt.Errorf("this cluster has data from --from %s --folder=%s, and can take over only that folder and those that it "+
			"was restored from", p.sources[0].URL, p.sources[0].ID)
	}
	if from := p.request.From; from != p.ownURL && r.DeleteOldPoints {
		return fmt.Errorf("a cluster deletes only at its own remote.storage.url, which is not %s", from)
	} else if from != p.ownURL {
		p.notes = append(p.notes, fmt.Sprintf("Nothing is deleted at %s, since a cluster deletes only at its own remote.storage.url. "+
			"For retention to apply, copy the folders to %s after the take-over, and run chronik cluster store accept. "+
			"It says when the originals can be deleted.", from, p.ownURL))
	}
	return nil
}

// addAccount sets account and pending. It returns an error if a cluster that writes no points still copies records.
func (p *takeOverPlan) addAccount() error {
	for _, name := range p.leftOut {
		p.pending.Add(loss.KindTopic, name, "a restore has skipped records of it").Uncounted()
	}
	p.account = slices.Clone(p.pending)
	for _, f := range p.taken {
		var account loss.Account
		until := model.TimestampOf(f.hold.Since.Time().Add(max(f.hold.Retention, p.retention)))
		if f.sequel != nil {
			f.sequel.deletes = p.request.DeleteOldPoints
			if !f.sequel.deletes && f.hold.Since != 0 {
				f.sequel.keptUntil = ", until " + formatTime(until)
			}
			if last := f.sequel.lastWrite(p.now); last > f.newest && !slices.Equal(f.owners, []string{p.own}) && p.now.Sub(last.Time()) < f.quiet {
				return mayRun(f.id, "records", last, last.Time().Add(f.quiet))
			}
			account = f.sequel.account(true)
		}
		if f.id != p.sources[0].ID { // the expected losses were those of an earlier restore
			account = account.Exceptions()
			for i := range account {
				account[i].Side = "folder " + f.id
			}
		}
		switch {
		case f.newest == 0 && len(p.ownersOf(f)) == 0 && !sourceIn(p.sources, f.id).Owned:
			account.Add(kindFolder, f.id, "it has no restore point, so another cluster may have taken it over, and would lose records").Uncounted()
		case f.newest != 0 && f.sequel == nil && p.request.DeleteOldPoints:
			account.Add(kindFolder, f.id, "no restore point shows any more which of its points was restored, so the later ones may have "+
				"records that no cluster has").Uncounted()
		case f.hold.Since != 0 && !p.request.DeleteOldPoints:
			p.notes = append(p.notes, fmt.Sprintf("The restore points of folder %s stay until %s, with all their records. Until then, "+
				"a spare cluster can restore them: %s", f.id, formatTime(until),
				printable.Command("chronik cluster restore --from %s --folder=%s --at TIME", p.request.From, f.id)))
		}
		for _, reader := range p.readersOf(f) {
			account.Expect(kindFolder, reader.id,
				"its cluster was restored from folder %s too, and will lose the records that this cluster does not need", f.id).Uncounted()
		}
		p.account = append(p.account, account...)
		if !p.isGivenUp(f) || p.request.DeleteOldPoints {
			p.pending = append(p.pending, account...)
		}
	}
	return nil
}

func mayRun(folder, written string, at model.Timestamp, until time.Time) error {
	return fmt.Errorf("the cluster of folder %s has written %s at %s, and may still run: restore without --take-over, and repeat the "+
		"command with it once that cluster is gone, at %s or later", folder, written, formatTime(at), formatTime(model.TimestampOf(until)))
}

// restoreFrom returns the restore by which the chain has left a source, or the zero value if no point shows it any more.
func (p *takeOverPlan) restoreFrom(f *folderState) meta.Restore {
	i := slices.IndexFunc(p.sources, func(s meta.BucketSource) bool { return s.ID == f.id })
	if i == 0 {
		return p.restore
	}
	if successor := findFolder(p.folders, p.sources[i-1].ID); successor != nil {
		return successor.bucket.Restore
	}
	return meta.Restore{}
}

// isOurs reports whether a folder is this cluster's own, or is taken over, or is to be.
func (p *takeOverPlan) isOurs(id string) bool {
	return id == p.own || findFolder(p.taken, id) != nil || sourceIn(p.sources, id).Owned
}

// ownersOf returns a folder's owners. A take-over by an earlier release shows only in the owner's restore points.
func (p *takeOverPlan) ownersOf(f *folderState) (owners []string) {
	if len(f.owners) > 0 {
		return f.owners
	}
	for _, other := range p.folders {
		if sourceIn(other.bucket.Sources, f.id).Owned {
			owners = append(owners, other.id)
		}
	}
	return owners
}

// readersOf returns the other clusters that were restored from a folder, and have not been taken over.
func (p *takeOverPlan) readersOf(f *folderState) []*folderState {
	return slices.DeleteFunc(slices.Clone(p.folders), func(other *folderState) bool {
		return p.isOurs(other.id) || len(other.owners) > 0 || sourceIn(other.bucket.Sources, f.id).ID == ""
	})
}

// objection returns why a folder cannot be taken over, or nil. It cannot notice a cluster that is idle.
func (p *takeOverPlan) objection(f *folderState) error {
	owners := p.ownersOf(f)
	if slices.Equal(owners, []string{p.own}) && !p.request.DeleteOldPoints {
		return nil // an earlier run has replaced the owner file. A spare cluster that reads the folder matters only to a deletion
	}
	for _, owner := range owners {
		if !p.isOurs(owner) && !slices.Contains(strings.Split(p.request.TakeFrom, ","), owner) {
			return fmt.Errorf("the cluster of folder %s has taken folder %s over, and would lose records. If it is gone for good, "+
				"and will not be restored, add --take-from=%s", owner, f.id, strings.Join(slices.DeleteFunc(slices.Clone(owners), p.isOurs), ","))
		}
	}
	for _, user := range append(p.readersOf(f), f) {
		if p.now.Before(user.quietAt) {
			return mayRun(user.id, "a restore point", user.newest, user.quietAt)
		}
	}
	return nil
}

// isGivenUp reports whether a finished take-over by this cluster, or by one that it was restored from, has got a folder.
// The latter must not depend on the owner file, which a take-over replaces between its checks.
func (p *takeOverPlan) isGivenUp(f *folderState) bool {
	return sourceIn(p.sources, f.id).Owned && slices.Contains(p.ownersOf(f), p.own) ||
		slices.ContainsFunc(p.taken, func(other *folderState) bool { return sourceIn(other.bucket.Sources, f.id).Owned })
}

// owned returns a copy of sources in which the taken folders are Owned.
func (p *takeOverPlan) owned(sources []meta.BucketSource) []meta.BucketSource {
	next := slices.Clone(sources)
	for i := range next {
		next[i].Owned = next[i].Owned || findFolder(p.taken, next[i].ID) != nil
	}
	return next
}
