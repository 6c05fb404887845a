// Package gather collects the facts that package doctor checks, beginning with a survey. It only reads from the cluster, and
// records a failure as a fact. It connects to the bootstrap servers and the advertised addresses, and reads no file. It starts
// one goroutine per node, and waits for them.
package gather

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/admin/doctor"
	"github.com/chronik/chronik/internal/client/admin/policies"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/platform/host"
)

// Hosts fetches the page of a node's host. It is called concurrently.
type Hosts func(ctx context.Context, node *doctor.Node, into *host.Page) error

// Options says what to examine.
type Options struct {
	// Client.Timeout bounds each request.
	Client client.Options
	Skip   []string
	// Hosts may be nil, or return doctor.ErrHostWithheld. The node is then asked over Kafka's protocol.
	Hosts Hosts
	// Begins, if not nil, is told of each step.
	Begins func(Step)
}

// Step is a part of the work. Done counts those before it.
type Step struct {
	What  string `json:"what"`
	Done  int    `json:"done"`
	Total int    `json:"total"`
}

// Examine collects the facts from all nodes concurrently, and runs the checks. It fails only with a client.OldNodesError.
func Examine(ctx context.Context, o Options) (doctor.Report, error) {
	const steps = 4
	done, now := 0, time.Now()
	begin := func(what string) {
		if o.Begins != nil {
			o.Begins(Step{what, done, steps})
		}
		done++
	}
	begin("Asking the nodes")
	d, err := survey.TakeDirect(ctx, o.Client)
	if err != nil {
		return doctor.Examine(&doctor.Facts{Now: now, Err: err, State: new(survey.State)}, o.Skip), nil
	}
	defer d.Close()
	if err := d.OldNodes(); err != nil {
		return doctor.Report{}, err
	}
	v, f := &collector{d, o.Hosts}, doctor.FactsOf(d.State, now)
	begin("Reading partitions, settings and hosts")
	v.collect(ctx, f)
	begin("Reading groups, transactions and mirrors")
	consumers(ctx, o.Client, f, o.Skip)
	if !doctor.Skips(o.Skip, doctor.WritesName) {
		begin("Watching the disks")
		watch(ctx, f, v.askHost)
	}
	return doctor.Examine(f, o.Skip), nil
}

// collector is one call of Examine.
type collector struct {
	*survey.Direct
	hosts Hosts
}

// collect adds what each node says of itself, and the cluster's settings, ACLs and policies.
func (v *collector) collect(ctx context.Context, f *doctor.Facts) {
	var all sync.WaitGroup
	for i := range f.Nodes {
		all.Go(func() { v.node(ctx, &f.Nodes[i]) })
	}
	f.Restricted = v.Lost == nil && v.restricted(ctx)
	readTopicSettings(ctx, v.Seed, f.Topics)
	f.ACLs, f.ACLsErr = access.FindACLs(ctx, v.Seed, []access.Binding{access.AnyACL()})
	if errors.Is(f.ACLsErr, kerr.SecurityDisabled) {
		f.ACLsErr = nil
	}
	readUserGroups(ctx, v.Seed, f)
	f.Policies, f.PoliciesErr = policies.List(ctx, v.Seed, nil)
	if f.PoliciesErr == nil {
		f.PoliciesUnread, f.PoliciesErr = policies.FindViolations(ctx, v.Seed, f.Policies)
	} else if errors.Is(f.PoliciesErr, client.ErrResourceType) {
		f.PoliciesErr = nil
	}
	all.Wait()
	f.AddReports(ctx, v.Direct, v.Timeout)
}

// restricted reports whether ACLs may hide topics. Metadata silently omits hidden topics from a listing, but returns an
// authorization error for a named one, so it asks for a topic that does not exist.
func (v *collector) restricted(ctx context.Context) bool {
	const firstWithoutCreation = 4
	if v.Metadata.Version < firstWithoutCreation {
		return true
	}
	ask := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("chronik-doctor-asks-for-no-topic")}}}
	answer, err := ask.RequestWith(ctx, v.Seed)
	return err != nil || len(answer.Topics) != 1 || answer.Topics[0].ErrorCode == kerr.TopicAuthorizationFailed.Code
}

func textOf(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
