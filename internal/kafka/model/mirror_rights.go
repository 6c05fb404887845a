package model

// MirrorRights says how far the ACLs and quotas that a mirror copies may reach. It is the value of the flag --rights.
type MirrorRights string

// The values of MirrorRights.
const (
	// RightsUnlimited is the value in a mirror of a release without the choice. It copies as much as that release did.
	RightsUnlimited MirrorRights = ""
	// RightsDefault is RightsMirrored without the operator's choice, so the status warns of what is left out.
	RightsDefault MirrorRights = "default"
	// RightsMirrored grants rights only on what the mirror copies.
	RightsMirrored MirrorRights = "mirrored"
	// RightsAll also copies wildcards, prefixes, ACLs on the cluster, and default quotas.
	RightsAll MirrorRights = "all"
)

// Narrow reports whether rights are limited to what the mirror copies.
func (r MirrorRights) Narrow() bool { return r != RightsUnlimited && r != RightsAll }

// Chosen reports whether r is one of the values that the operator can choose.
func (r MirrorRights) Chosen() bool { return r == RightsMirrored || r == RightsAll }
