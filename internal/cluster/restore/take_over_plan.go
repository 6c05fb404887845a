package restore

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// folderState is what a store shows about a folder and its cluster.
type folderState struct {
	id string
	// owners are the folders of the clusters that have taken this one over; see tiering.Owners.
	owners []string
	// newest is the time of the newest restore point, or 0. Until quietAt that suggests that the cluster runs.
	newest  model.Timestamp
	quietAt time.Time
	// last is the result of lastPoint.
	last point.Name
	// bucket is from the newest point, if that can be read.
	bucket meta.Bucket
}

// source returns the entry for a folder that f's cluster was restored from, or nil.
func (f *folderState) source(id string) *meta.BucketSource {
	if i := slices.IndexFunc(f.bucket.Sources, func(s meta.BucketSource) bool { return s.ID == id }); i >= 0 {
		return &f.bucket.Sources[i]
	}
	return nil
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

	taken []*folderState // in the order of sources
	notes []string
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
		case slices.Contains(p.untakenHere, f.id): // Owned would apply to a folder that was neither checked nor fenced
			objection = fmt.Errorf("this cluster would delete in folder %s at its own remote.storage.url, which a take-over at %s "+
				"neither checks nor fences: take it over with --from %s first", f.id, r.From, p.ownURL)
			url = p.ownURL
		case r.From != p.ownURL && r.From != source.URL:
			objection = fmt.Errorf("this cluster does not read folder %s at %s, which may be a copy: take it over with --from %s",
				f.id, r.From, source.URL)
			url = source.URL
		case required || source.Owned:
			objection = p.objection(f)
		case left != "":
			objection = fmt.Errorf("the cluster of folder %s reads folder %s", left, f.id)
		case len(p.ownersOf(f)) == 0 && (successor == nil || f.newest > successor.bucket.Restore.Began):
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
			p.notes = append(p.notes, fmt.Sprintf("Nothing is deleted in an earlier folder, since %s. Once no other cluster uses it, run: "+
				"chronik cluster restore --from %s --folder=%s --take-over", objection, url, source.ID))
		}
	}
	if len(p.taken) == 0 || r.Folder != "" && findFolder(p.taken, r.Folder) == nil {
		return fmt.Errorf("this cluster has data from --from %s --folder=%s, and can take over only that folder and those that it "+
			"was restored from", p.sources[0].URL, p.sources[0].ID)
	}
	p.addNotes()
	return nil
}

func (p *takeOverPlan) addNotes() {
	var readers []string
	for _, f := range p.taken {
		if later := describeLater(f.last, p.restoreFrom(f).Point); later != "" {
			p.notes = append(p.notes, "The old cluster's "+later+". A take-over gives up what was written in between.")
		}
		for _, reader := range p.readersOf(f) {
			readers = append(readers, reader.id)
		}
	}
	slices.Sort(readers)
	p.notes = appendNote(p.notes, "The clusters of these folders were restored from the same records, and will lose those "+
		"that this cluster does not need", slices.Compact(readers))
	if from := p.request.From; from != p.ownURL {
		p.notes = append(p.notes, fmt.Sprintf("Nothing is deleted at %s, since a cluster deletes only at its own remote.storage.url. "+
			"For retention to apply, copy the fenced folders to %s after the take-over, and run chronik cluster store accept. "+
			"It says when the originals can be deleted.", from, p.ownURL))
	}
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
	return id == p.own || findFolder(p.taken, id) != nil ||
		slices.ContainsFunc(p.sources, func(s meta.BucketSource) bool { return s.ID == id && s.Owned })
}

// ownersOf returns a folder's owners. A take-over by an earlier release shows only in the owner's restore points.
func (p *takeOverPlan) ownersOf(f *folderState) (owners []string) {
	if len(f.owners) > 0 {
		return f.owners
	}
	for _, other := range p.folders {
		if s := other.source(f.id); s != nil && s.Owned {
			owners = append(owners, other.id)
		}
	}
	return owners
}

// readersOf returns the other clusters that were restored from a folder, and are not fenced.
func (p *takeOverPlan) readersOf(f *folderState) []*folderState {
	return slices.DeleteFunc(slices.Clone(p.folders), func(other *folderState) bool {
		return p.isOurs(other.id) || len(other.owners) > 0 || other.source(f.id) == nil
	})
}

// objection returns why a folder cannot be taken over, or nil. It cannot notice a cluster that is idle.
func (p *takeOverPlan) objection(f *folderState) error {
	owners := p.ownersOf(f)
	if slices.Equal(owners, []string{p.own}) {
		return p.objectionToLoss(f) // an earlier run got as far as the fence
	}
	for _, owner := range owners {
		if !p.isOurs(owner) && !slices.Contains(strings.Split(p.request.TakeFrom, ","), owner) {
			return fmt.Errorf("the cluster of folder %s has taken folder %s over, and would lose records. If it is gone for good, "+
				"and will not be restored, add --take-from=%s", owner, f.id, strings.Join(slices.DeleteFunc(slices.Clone(owners), p.isOurs), ","))
		}
	}
	if len(owners) == 0 && f.newest == 0 && !p.isOurs(f.id) && !p.request.AllowLoss {
		return fmt.Errorf("folder %s has no restore point, so another cluster may have taken it over. If none has, add --allow-loss", f.id)
	}
	for _, user := range append(p.readersOf(f), f) {
		if p.now.Before(user.quietAt) {
			return fmt.Errorf("the cluster of folder %s has written a restore point at %s, and may still run: restore without "+
				"--take-over, and repeat the command with it once that cluster is gone, at %s or later",
				user.id, formatTime(user.newest), formatTime(model.TimestampOf(user.quietAt)))
		}
	}
	return p.objectionToLoss(f)
}

// objectionToLoss returns an error if a folder's cluster has written a restore point after the restore from it began. The
// operator has passed over earlier ones with --at, but may not know of this one.
func (p *takeOverPlan) objectionToLoss(f *folderState) error {
	restore := p.restoreFrom(f)
	later := describeLater(f.last, restore.Point)
	if later == "" || f.last.Time <= restore.Began || p.request.AllowLoss || p.isGivenUp(f) {
		return nil
	}
	return fmt.Errorf("%s: its cluster has gone on after the restore began, and a take-over gives up what it has written. To keep that, "+
		"restore --folder=%s into nodes with empty directories. Otherwise add --allow-loss", later, f.id)
}

// isGivenUp reports whether a finished take-over by this cluster, or by one that it was restored from, has got a folder.
func (p *takeOverPlan) isGivenUp(f *folderState) bool {
	return slices.ContainsFunc(p.ownersOf(f), func(owner string) bool {
		if other := findFolder(p.taken, owner); other != nil {
			s := other.source(f.id)
			return s != nil && s.Owned
		}
		return owner == p.own && slices.ContainsFunc(p.sources, func(s meta.BucketSource) bool { return s.ID == f.id && s.Owned })
	})
}

// owned returns a copy of sources in which the taken folders are Owned.
func (p *takeOverPlan) owned(sources []meta.BucketSource) []meta.BucketSource {
	next := slices.Clone(sources)
	for i := range next {
		next[i].Owned = next[i].Owned || findFolder(p.taken, next[i].ID) != nil
	}
	return next
}
