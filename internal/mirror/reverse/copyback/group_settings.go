package copyback

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/loss"
)

// CopyGroupSettings gives the groups at Kafka the settings that have changed only in chronik, or validates that. common has the
// values that both clusters last had in common, by group. It returns a notice for each change that Kafka does not get.
func (c *Copier) CopyGroupSettings(ctx context.Context, common map[string]map[string]string, validateOnly bool) (account loss.Account) {
	leaveOut := func(name, format string, args ...any) {
		account.Expect(loss.KindGroupSetting, name, format, args...).Notice = true
	}
	here, err := client.ConfigResources{Node: c.Chronik, Type: kmsg.ConfigResourceTypeGroupConfig}.All(ctx)
	if err != nil {
		leaveOut(loss.All, "they cannot be read here: %v", err)
		return account
	}
	listed, _ := c.Chronik.ListGroups(ctx)
	kafka := client.ConfigResources{Node: c.kafka, Type: kmsg.ConfigResourceTypeGroupConfig, ValidateOnly: validateOnly}
	ids := slices.AppendSeq(slices.Collect(maps.Keys(here)), maps.Keys(common))
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		_, exists := listed[id]
		goesBack := !exists || common[id] != nil || slices.ContainsFunc(c.plan.Groups, func(g Group) bool { return g.Group == id })
		if !c.Groups(id) || !goesBack || maps.Equal(here[id], common[id]) {
			continue
		}
		atKafka, err := kafka.Read(ctx, []string{id})
		changes, refused := map[string]*string{}, map[string]error{}
		names := slices.AppendSeq(slices.Collect(maps.Keys(here[id])), maps.Keys(common[id]))
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			switch value, isSet := here[id][name]; {
			case value == common[id][name], err == nil && value == atKafka[id][name]:
			case err != nil:
				refused[name] = err
			case atKafka[id][name] != common[id][name]:
				leaveOut(name+" of "+id, "Kafka keeps a value of its own")
			case isSet:
				changes[name] = &value
			default:
				changes[name] = nil
			}
		}
		maps.Copy(refused, kafka.AlterEach(ctx, id, changes))
		for _, name := range slices.Sorted(maps.Keys(refused)) {
			leaveOut(name+" of "+id, "Kafka does not take it: %.200v", refused[name])
		}
	}
	return account
}
