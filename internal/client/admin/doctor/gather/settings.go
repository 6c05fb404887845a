package gather

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/doctor"
)

// topicsAtOnce keeps a request and its answer small.
const topicsAtOnce = 2000

var errLeftOut = errors.New("the answer leaves them out")

func readNodeSettings(ctx context.Context, to kmsg.Requestor, node int32) (doctor.Settings, error) {
	ask := kmsg.NewPtrDescribeConfigsRequest()
	ask.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(node))},
	}
	answer, err := ask.RequestWith(ctx, to)
	if err != nil || len(answer.Resources) != 1 {
		return nil, cmp.Or(err, errLeftOut)
	}
	return settingsOf(answer.Resources[0])
}

// readTopicSettings fills in the settings of the topics, which must be sorted by name.
func readTopicSettings(ctx context.Context, to kmsg.Requestor, topics []doctor.Topic) {
	names := doctor.TopicSettings()
	for some := range slices.Chunk(topics, topicsAtOnce) {
		ask := kmsg.NewPtrDescribeConfigsRequest()
		for _, t := range some {
			ask.Resources = append(ask.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.Name, ConfigNames: names,
			})
		}
		answer, err := ask.RequestWith(ctx, to)
		for i := range some {
			some[i].SettingsErr = cmp.Or(err, errLeftOut)
		}
		if err != nil {
			continue
		}
		for _, r := range answer.Resources {
			if i, ok := slices.BinarySearchFunc(some, r.ResourceName,
				func(t doctor.Topic, name string) int { return cmp.Compare(t.Name, name) }); ok {
				some[i].Settings, some[i].SettingsErr = settingsOf(r)
			}
		}
	}
}

func settingsOf(r kmsg.DescribeConfigsResponseResource) (doctor.Settings, error) {
	all := make(doctor.Settings, len(r.Configs))
	for _, c := range r.Configs {
		all[c.Name] = textOf(c.Value)
	}
	return all, kerr.ErrorForCode(r.ErrorCode)
}
