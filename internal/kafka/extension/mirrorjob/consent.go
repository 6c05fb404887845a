package mirrorjob

import (
	"fmt"
	"slices"
	"strings"
)

// Consent lists the exceptions that the operator accepts: what a command leaves out, and the skips or duplicates that
// it causes. An entry is "KIND:NAME" for one exception, "KIND" for all of a kind, or AcceptAll. It is the value of the
// flag --accept.
//
// Invariant: a command that changes a topic's owner succeeds only if its Consent covers all of its exceptions.
type Consent []string

// AcceptAll is the entry of a Consent that covers every exception.
const AcceptAll = "all"

// exceptionsShown is how many exceptions an error names. A command's plan has all of them.
const exceptionsShown = 10

// Covers reports whether the operator has accepted an exception.
func (c Consent) Covers(e LeftOut) bool {
	return slices.Contains(c, AcceptAll) || slices.Contains(c, e.Kind) || slices.Contains(c, e.Kind+":"+e.Name)
}

// Require returns an error that names the exceptions that c does not cover, or nil if there is none.
func (c Consent) Require(exceptions []LeftOut) error {
	missing := slices.DeleteFunc(slices.Clone(exceptions), c.Covers)
	if len(missing) == 0 {
		return nil
	}
	var text strings.Builder
	for _, e := range missing[:min(len(missing), exceptionsShown)] {
		fmt.Fprintf(&text, "%s %.250q: %s; ", e.Kind, e.Name, e.Reason)
	}
	if len(missing) > exceptionsShown {
		fmt.Fprintf(&text, "and %d more, which --dry-run lists; ", len(missing)-exceptionsShown)
	}
	return fmt.Errorf("the result would be incomplete: %sremove the causes, or go on with --accept KIND:NAME, "+
		"--accept KIND or --accept all", &text)
}
