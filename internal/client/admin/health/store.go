package health

import (
	"cmp"

	"github.com/chronik/chronik/internal/client/admin/survey"
)

// checkStore reports the nodes that cannot use the object store.
func (e *examination) checkStore() {
	s := e.Store()
	if s == nil {
		return
	}
	kinds := map[survey.StoreProblemKind]Kind{
		survey.StoreMissing: StoreMissing, survey.StoreDiffers: StoreDiffers, survey.StoreFails: StoreFails, survey.StoreSlow: StoreSlow,
		survey.StoreInDoubt: StoreInDoubt, survey.StoreDamaged: StoreDamaged, survey.RecordsLost: RecordsLost,
		survey.SweepFails: SweepFails, survey.PointOld: PointOld, survey.RestoreUnfinished: Restoring,
	}
	missing := s.Missing()
	first := make(map[Kind]*Finding)
	var late []*Finding // what waits for the store
	for _, p := range s.Problems {
		f := Finding{
			Kind: kinds[p.Kind], Node: &p.Node, What: p.What, Since: p.Since, Detail: p.Error, Meaning: p.Meaning, Remedy: p.Remedy,
			Commands: []string{readLog},
		}
		if f.Kind == StoreMissing || f.Kind == StoreDiffers {
			f.Commands = []string{"chronik-server -o remote.storage.url=URL"}
		}
		if f.Kind == StoreMissing && len(missing) > 1 {
			f.Reason = survey.Named("node", missing) + " have no remote.storage.url"
			f.Meaning = "The partitions that they lead are not copied, and they cannot serve records that are only in the object store."
			f.Remedy = "Restart them with the remote.storage.url of the cluster's store."
		}
		if f.Kind == StoreDamaged || f.Kind == RecordsLost {
			f.Commands = []string{"chronik cluster verify"}
		}
		// Consumers fail only if the store has records. And the rolling restart that adds a store must not be held up.
		switch {
		case s.Bytes > 0:
		case f.Kind == StoreMissing:
			f.Status, f.Severity = Healthy, Warning
		case f.Kind == StoreFails:
			f.Severity = Warning
		}
		added := e.add(f)
		switch f.Kind {
		case StoreFails, StoreInDoubt: // the nodes share the store
			e.blame(first[f.Kind], added, added.Headline()+" either")
			first[f.Kind] = cmp.Or(first[f.Kind], added)
		case StoreSlow, SweepFails, PointOld:
			late = append(late, added)
		default:
		}
	}
	for _, f := range late {
		e.blame(cmp.Or(first[StoreFails], first[StoreInDoubt]), f, f.Headline())
	}
}
