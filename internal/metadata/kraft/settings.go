package kraft

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const settingRemedy = "; change or delete it with kafka-configs"

// describe returns a resource's kind as messages name it, and the scope of its settings: 0 for an unknown type.
func describe(r meta.Resource) (kind string, scope settings.Scope) {
	switch {
	case r.Type == meta.TopicResource:
		return "topic", settings.TopicScope
	case r.Type == meta.BrokerResource && r.Name == "":
		return "the brokers' defaults", settings.BrokerScope
	case r.Type == meta.BrokerResource:
		return "broker", settings.BrokerScope
	case r.Type == meta.GroupResource:
		return "group", settings.GroupScope
	case r.Type == meta.SubscriptionResource:
		return "subscription to client metrics", settings.SubscriptionScope
	}
	return "resource of type " + strconv.Itoa(int(r.Type)), 0
}

// settingRecords converts the dynamic settings of all resources. empty is an empty image, for validation.
func (s *state) settingRecords(empty *meta.Image) (records []meta.Record) {
	exists := map[meta.Resource]bool{{Type: meta.BrokerResource}: true}
	for _, t := range s.topics {
		exists[meta.Resource{Type: meta.TopicResource, Name: t.name}] = true
	}
	for id := range s.brokers {
		exists[meta.Resource{Type: meta.BrokerResource, Name: strconv.Itoa(int(id))}] = true
	}
	for _, r := range slices.SortedFunc(maps.Keys(s.settings), func(a, b meta.Resource) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name))
	}) {
		switch kind, scope := describe(r); {
		case len(s.settings[r]) == 0:
		case scope == 0:
			s.refusals.add(kind, r.Name, "Apache Kafka "+releases+" has no such settings; copy the cluster with `chronik mirror`")
		case mustExist(r) && !exists[r]:
			s.leftBehind.add(kind, r.Name, "it has settings, and does not exist")
		default:
			records = append(records, s.convertSettings(r, empty)...)
		}
	}
	return records
}

// mustExist reports whether a resource's settings are valid only while the resource exists in the metadata. That is
// true for topics and brokers. Of groups and subscriptions, the metadata has nothing but the settings.
func mustExist(r meta.Resource) bool {
	return r.Type == meta.TopicResource || r.Type == meta.BrokerResource
}

// convertSettings converts the settings of one resource. It validates each setting alone, in order to report all
// problems, and then their combination.
func (s *state) convertSettings(r meta.Resource, empty *meta.Image) (records []meta.Record) {
	change := controller.AlterResource{Resource: r}
	s.upgradeSettings(r)
	for _, name := range slices.Sorted(maps.Keys(s.settings[r])) {
		if value := s.settings[r][name]; s.checkSetting(r, name, value) {
			change.Ops = append(change.Ops, controller.ConfigOp{Name: name, Op: controller.SetConfig, Value: &value})
			records = append(records, &meta.ConfigRecord{Resource: r, Name: name, Value: value})
		}
	}
	command := controller.AlterConfigs{Resources: []controller.AlterResource{change}}
	_, problem := command.After(&change, nil)
	if problem == nil && !mustExist(r) { // this checks the resource's name too
		_, result, _ := command.Decide(empty, controller.Env{}) // its errors are in the result
		problem = result.(controller.AlterConfigsResult).Resources[0].Err
	}
	if problem != nil {
		kind, _ := describe(r)
		s.refusals.add(kind, r.Name, strings.TrimSuffix(problem.Message, ".")+settingRemedy)
		return nil
	}
	return records
}

// segmentBytesMin is the minimum of segment.bytes, in chronik and since Kafka 4.
const segmentBytesMin = 1 << 20

// upgradeSettings replaces a resource's settings that only Kafka 3 accepts by their nearest equivalents.
func (s *state) upgradeSettings(r meta.Resource) {
	values := s.settings[r]
	prefix := ""
	kind, scope := describe(r)
	if scope == settings.BrokerScope {
		prefix = "log."
	} else if scope != settings.TopicScope {
		return
	}
	name := prefix + "segment.bytes"
	if n, err := strconv.Atoi(strings.TrimSpace(values[name])); err == nil && n < segmentBytesMin {
		values[name] = strconv.Itoa(segmentBytesMin)
		s.leftBehind.add(kind, r.Name, name+" is raised to its minimum of "+values[name])
	}
	name = prefix + "message.timestamp.difference.max.ms"
	if limit, ok := values[name]; ok {
		delete(values, name)
		for _, side := range [...]string{"before", "after"} {
			successor := strings.Replace(name, "difference", side, 1)
			values[successor] = cmp.Or(values[successor], limit)
		}
		s.leftBehind.add(kind, r.Name, name+" becomes the limits before and after, unless those are set")
	}
}

// checkSetting reports whether a setting is adopted, and otherwise records the reason. A setting that chronik does not
// have is left behind. A setting that chronik has but cannot store causes a refusal, because the cluster would behave
// differently without it.
func (s *state) checkSetting(r meta.Resource, name, value string) bool {
	kind, scope := describe(r)
	if scope == settings.TopicScope && name == "remote.storage.enable" && strings.EqualFold(strings.TrimSpace(value), "true") {
		s.refusals.add(kind, r.Name, "remote.storage.enable is true, and Kafka's remote segments cannot be read here; "+
			"copy the cluster with `chronik mirror`")
		return false
	}
	err := scope.ValidateStored(map[string]string{name: value})
	if err == nil {
		return true
	}
	unknown, isUnknown := errors.AsType[*settings.UnknownError](err)
	_, isReadOnly := errors.AsType[*settings.ReadOnlyError](err)
	switch d, found := scope.Lookup(name); {
	case isUnknown:
		s.leftBehind.add(kind, r.Name, name+": "+cmp.Or(unknown.Reason, "there is no such setting"))
	case isReadOnly:
		s.refusals.add(kind, r.Name, name+" cannot be set at run time here; "+
			"put it into server.properties, and delete it with kafka-configs")
	case !found || d.Sensitive || d.Type == settings.Password: // the error may quote the value
		s.refusals.add(kind, r.Name, name+" has a value that is invalid here"+settingRemedy)
	default:
		s.refusals.add(kind, r.Name, err.Error()+settingRemedy)
	}
	return false
}
