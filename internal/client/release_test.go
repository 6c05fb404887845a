package client

import (
	"context"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// released is a node that supports a range of metadata.version, or none if that is zero.
type released struct {
	lowest, highest int16
	report          *nodeinfo.Report
	failure         error // of DescribeCluster
}

func (n released) Request(_ context.Context, r kmsg.Request) (kmsg.Response, error) {
	if resp, ok := r.ResponseKind().(*kmsg.ApiVersionsResponse); ok {
		if n.highest > 0 {
			resp.SupportedFeatures = []kmsg.ApiVersionsResponseSupportedFeature{{Name: MetadataVersion, MinVersion: n.lowest, MaxVersion: n.highest}}
		}
		return resp, nil
	}
	resp := kmsg.NewPtrDescribeClusterResponse()
	if n.report != nil {
		nodeinfo.PutReport(resp, n.report)
	}
	return resp, n.failure
}

func TestOnlyReleasesBeforeThePreviousOneAreRefused(t *testing.T) {
	old, current := &nodeinfo.Report{Node: 2, Limited: true}, &nodeinfo.Report{Node: 2, Limited: true, Rights: new(nodeinfo.Rights)}
	for name, c := range map[string]struct {
		node released
		want error
	}{
		"Kafka with ZooKeeper":   {released{failure: io.EOF}, nil},
		"Kafka 3.9":              {released{lowest: 1, highest: 21}, nil},
		"Kafka 4.3":              {released{lowest: 7, highest: 30}, nil},
		"Kafka 4.4":              {released{lowest: 7, highest: 34}, nil},
		"0.2, without reports":   {released{lowest: 29, highest: 30}, OldNodesError{unknownNode: "0.2"}},
		"0.5":                    {released{lowest: 29, highest: 33, report: old}, OldNodesError{2: "0.5"}},
		"0.6":                    {released{lowest: 29, highest: 34, report: old}, OldNodesError{2: "0.6"}},
		"0.7":                    {released{lowest: 29, highest: 34, report: current}, nil},
		"0.7 that stops":         {released{lowest: 29, highest: 34, failure: io.EOF}, io.EOF},
		"without the old levels": {released{lowest: 34, highest: 34, report: old}, nil},
		"with a later level":     {released{lowest: 29, highest: 35, report: old}, nil},
	} {
		if got := CheckRelease(t.Context(), c.node); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestOldNodesAreNamedByRelease(t *testing.T) {
	for want, nodes := range map[string]OldNodesError{
		"node 1 runs chronik 0.6, and this command needs 0.7 or later: use": {1: "0.6"},
		"nodes 2, 10 run chronik 0.5, node 1 runs chronik 0.6, and":         {1: "0.6", 10: "0.5", 2: "0.5"},
		"the node runs chronik 0.2, and":                                    {unknownNode: "0.2"},
	} {
		if err := nodes.OrNil(); !errors.As(err, new(OldNodesError)) || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
