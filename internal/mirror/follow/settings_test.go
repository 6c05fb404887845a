package follow

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/mirror/site"
)

func TestOthersValidationIsReportedWithOurEquivalent(t *testing.T) {
	var theirs []site.Setting
	for name, value := range map[string]string{
		"confluent.value.schema.validation": "true", "confluent.key.schema.validation": "false", "redpanda.key.schema.id.validation": "true",
		"confluent.value.subject.name.strategy": "io.confluent.kafka.serializers.subject.RecordNameStrategy",
	} {
		theirs = append(theirs, site.Setting{Name: name, Value: value, Source: kmsg.ConfigSourceDynamicTopicConfig})
	}
	_, left := settingsFor(theirs, settings.Layers{}, map[string]string{"key.schema.validation": "id"})
	const want = "map[confluent.value.schema.validation:chronik's equivalent is --set value.schema.validation=id " +
		"confluent.value.subject.name.strategy:chronik's equivalent is --set value.subject.name.strategy=RecordNameStrategy]"
	if got := fmt.Sprint(left); got != want {
		t.Error(got)
	}
}
