package cluster

import (
	"cmp"
	"context"
	"time"

	"github.com/chronik/chronik/internal/client/admin/doctor"
	"github.com/chronik/chronik/internal/client/admin/doctor/gather"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
)

// doctorTimeout bounds each request of the doctor, and so the wait for a node that hangs.
const doctorTimeout = 5 * time.Second

// doctorLine is a line of the doctor's stream: a step that begins, or at last the result.
type doctorLine struct {
	Step   *gather.Step  `json:"step,omitempty"`
	Result *doctorResult `json:"result,omitempty"`
}

type doctorResult struct {
	Time     int64          `json:"time"`
	Findings []doctor.Entry `json:"findings"`
	Checks   []doctorCheck  `json:"checks"`
	// Withheld and LacksOnlyRights are as in doctor.Report.
	Withheld        string `json:"withheld"`
	LacksOnlyRights bool   `json:"lacks_only_rights"`
}

type doctorCheck struct {
	Name   string        `json:"name"`
	About  string        `json:"about"`
	Status doctor.Status `json:"status"`
	Seen   string        `json:"seen"`
}

// runDoctor runs the checks of "chronik doctor" with the user's credentials. It takes no parameter, and asks for the hosts'
// facts over Kafka's protocol: the node connects only to the advertised addresses, as for every other page.
func runDoctor(ctx context.Context, c endpoint.Call, send func(any) error) error {
	o := gather.Options{Client: c.Options, Begins: func(s gather.Step) {
		_ = send(doctorLine{Step: &s}) // if the browser has gone, ctx ends
	}}
	o.Client.Timeout = doctorTimeout
	report, err := gather.Examine(ctx, o)
	if err := cmp.Or(context.Cause(ctx), err); err != nil {
		return err
	}
	result := &doctorResult{
		Time: time.Now().UnixMilli(), Findings: nonNil(report.Ordered()), Withheld: report.Withheld(), LacksOnlyRights: report.LacksOnlyRights(),
	}
	for _, check := range report.Checks {
		result.Checks = append(result.Checks, doctorCheck{check.Name, doctor.About(check.Name), check.Status, check.Seen})
	}
	return send(doctorLine{Result: result})
}
