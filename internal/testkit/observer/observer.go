package observer

import (
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Rule names something that clients must not get.
type Rule string

// The rules.
const (
	Unreadable       Rule = "a response that cannot be read"
	ForeignCode      Rule = "an error code that Kafka does not send"
	NoBrokers        Rule = "no brokers"
	UnlistedLeader   Rule = "a leader that is not among the brokers"
	LeaderAndCode    Rule = "a leader that contradicts the error code"
	NoLeader         Rule = "no leader, without a fault"
	NoOffset         Rule = "success without an offset"
	ForeignHint      Rule = "a leader hint that Kafka does not send"
	RedirectOutside  Rule = "a redirect for an offset outside the log"
	BelowStart       Rule = "no error for an offset below the log's start"
	UnknownLastEpoch Rule = "no error for an unknown last epoch"
	EmptyBatch       Rule = "a batch without records"
)

// HoldsForKafka reports whether Kafka itself never violates a rule. It keeps a producer's last batch without its records, and redirects
// by a follower's log start, which is behind the leader's for a moment.
func (r Rule) HoldsForKafka() bool { return r != EmptyBatch && r != RedirectOutside }

// Finding is a kind of answer that violates a rule.
type Finding struct {
	Rule Rule
	// Answer has the API and its version, and for ForeignCode the code.
	Answer string
	// First describes the first such answer.
	First string
	Count int
}

func (f Finding) String() string {
	return fmt.Sprintf("%s: %d × %s; the first: %s", f.Rule, f.Count, f.Answer, f.First)
}

// Observer collects the findings of any number of connections. Its zero value is ready, and safe for concurrent use.
type Observer struct {
	mu       sync.Mutex
	findings []Finding
	checked  map[string]int // responses, by client id
	planned  bool
	stopped  int32
}

// NoNode is for ExpectLeaders while no node is stopped.
const NoNode = -1

// ExpectLeaders says that no fault is in effect from now on, except that one node may be stopped cleanly. Kafka then changes
// leaders in one step, so a partition has a leader if another node's replica is in sync.
func (o *Observer) ExpectLeaders(stopped int32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.planned, o.stopped = true, stopped
}

// ExpectFaults ends ExpectLeaders.
func (o *Observer) ExpectFaults() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.planned = false
}

// Findings returns the findings so far, in the order in which they first occurred.
func (o *Observer) Findings() []Finding {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.findings)
}

// Checked returns how many responses were checked, and how many client ids have got them.
func (o *Observer) Checked() (responses, clients int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, n := range o.checked {
		responses += n
	}
	return responses, len(o.checked)
}

// exchange is a request that is being checked with its response.
type exchange struct {
	observer *Observer
	client   string
	request  kmsg.Request
}

// check applies all rules to a response.
func (e exchange) check(resp kmsg.Response, fetched positions) {
	o := e.observer
	o.mu.Lock()
	if o.checked == nil {
		o.checked = map[string]int{}
	}
	o.checked[e.client]++
	planned, stopped := o.planned, o.stopped
	o.mu.Unlock()

	e.checkCodes(resp)
	switch resp := resp.(type) {
	case *kmsg.MetadataResponse:
		e.checkMetadata(resp, planned, stopped)
	case *kmsg.ProduceResponse:
		e.checkProduce(resp)
	case *kmsg.FetchResponse:
		e.checkFetch(e.request.(*kmsg.FetchRequest), resp, fetched)
	}
}

// report counts a violation.
func (e exchange) report(rule Rule, format string, args ...any) {
	e.reportAs(rule, "", format, args...)
}

// reportAs is report for a rule whose violations are counted separately by a detail.
func (e exchange) reportAs(rule Rule, detail, format string, args ...any) {
	if usesExtension(e.request) {
		return
	}
	answer := fmt.Sprintf("%s v%d%s", kmsg.NameForKey(e.request.Key()), e.request.GetVersion(), detail)
	o := e.observer
	o.mu.Lock()
	defer o.mu.Unlock()
	if i := slices.IndexFunc(o.findings, func(f Finding) bool { return f.Rule == rule && f.Answer == answer }); i >= 0 {
		o.findings[i].Count++
		return
	}
	o.findings = append(o.findings, Finding{rule, answer, fmt.Sprintf("to client %q, ", e.client) + fmt.Sprintf(format, args...), 1})
}
