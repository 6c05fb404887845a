// Package rights decides which of a source's ACLs and quotas a mirror copies, as pure functions. Package follow applies
// the decisions, and package check shows them beforehand.
//
// Unless the operator chooses model.RightsAll, a mirror grants rights only on what it copies. Each such topic, group
// and transactional id gets, as literal ACLs, all the ACLs that apply to it at the source. So a request for it is
// decided as at the source, and no other name is affected.
//
// Invariant: no ALLOW is copied without the DENYs that limit it at the source. Only a mirror with
// model.RightsUnlimited is exempt.
package rights
