package modeltest

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Values of cleanup.policy.
const (
	policyDelete = iota
	policyCompact
	policyBoth
)

// What a topic's settings ask of tiered storage, if its cluster has an object store.
const (
	tierOn = iota
	tierOff
	tierReadOnly  // remote.log.copy.disable
	tierDelayed   // records are copied only when they are to leave the disks
	tierByDefault // the cluster's default decides
)

const (
	// staleMax is how long a leader may use settings that have been replaced: its lease, plus a margin.
	staleMax = 2500 * time.Millisecond
	// lateMax is how long after the cluster is healed a timed-out request may still take effect.
	lateMax = 3 * time.Second
)

// settings is a topic's configuration as one request has set it.
type settings struct {
	args    arguments
	until   time.Time // when they were certainly out of force; zero: they may still be in force
	unknown bool      // the request had no answer, and may still take effect
	copied  bool      // the mirror has been seen to have them
	sent    bool      // in a request that may have changed the topic's settings
}

func (s *settings) deletes() bool  { return s.args["policy"] != policyCompact }
func (s *settings) compacts() bool { return s.args["policy"] != policyDelete }

func (s *settings) discards() bool     { return s.args["tier"] == tierOff }
func (s *settings) copiesAtOnce() bool { return s.args["tier"] == tierOn }

// had reports whether some settings that may have been in force since a time fulfil a condition.
func (t *topic) had(since time.Time, is func(*settings) bool) bool {
	return slices.ContainsFunc(t.settings, func(s *settings) bool { return is(s) && !s.lastInForce().Before(since) })
}

// lastInForce returns the latest moment so far at which the settings may have been applied.
func (s *settings) lastInForce() time.Time {
	if s.until.IsZero() || s.until.After(time.Now()) {
		return time.Now()
	}
	return s.until
}

// values returns the last of the topic's settings.
func (t *topic) values(withStore bool) map[string]string {
	s := t.settings[len(t.settings)-1]
	values := map[string]string{
		"cleanup.policy":      []string{"delete", "compact", "compact,delete"}[s.args["policy"]],
		"retention.ms":        strconv.Itoa(s.args["retention-ms"]),
		"retention.bytes":     strconv.Itoa(s.args["retention-bytes"]),
		"delete.retention.ms": strconv.Itoa(s.args["delete-retention-ms"]),
		"segment.ms":          strconv.Itoa(s.args["segment-ms"]),
	}
	if s.args["min-isr"] > 0 {
		values["min.insync.replicas"] = strconv.Itoa(s.args["min-isr"])
	}
	if t.validated {
		values["value.schema.validation"] = "payload"
	}
	if !withStore {
		return values
	}
	values["remote.storage.enable"] = strconv.FormatBool(s.args["tier"] != tierOff)
	if s.args["tier"] == tierByDefault {
		delete(values, "remote.storage.enable")
		values["remote.log.delete.on.disable"] = "true"
	}
	switch s.args["tier"] {
	case tierOff:
		values["remote.log.delete.on.disable"] = "true"
	case tierReadOnly:
		values["remote.log.copy.disable"], values["local.retention.ms"] = "true", "-2"
	case tierDelayed:
		values["remote.copy.lag.ms"] = "-1"
		fallthrough
	default:
		values["local.retention.ms"], values["local.retention.bytes"] = strconv.Itoa(s.args["local-ms"]), strconv.Itoa(s.args["local-bytes"])
	}
	return values
}

// changePending reports whether an unanswered change of the topic's settings may still take effect. t may be nil.
func (t *topic) changePending() bool {
	return t != nil && slices.ContainsFunc(t.settings, func(s *settings) bool { return s.unknown })
}

func (w *world) configure(a arguments) bool {
	t := w.topics[a["topic"]%topicsMax]
	if t == nil {
		return false
	}
	t.settings = append(t.settings, &settings{args: a})
	return w.try(func() error {
		err := w.putSettings(t)
		s := t.settings[len(t.settings)-1]
		s.unknown = s.unknown || err != nil
		return err
	})
}

// putSettings sends the last of a topic's settings, which replace all others. If they are refused because records that are
// only in the object store cannot be compacted, it sends them without compaction.
func (w *world) putSettings(t *topic) error {
	last := len(t.settings) - 1
	resource := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.name}
	for name, value := range t.values(w.store != nil) {
		resource.Configs = append(resource.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	resp, err := ask[*kmsg.AlterConfigsResponse](w, w.anyNode(), 2,
		&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{resource}})
	if err == nil {
		err = kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	}
	w.tracef("    settings of %s: %v", t.name, err)
	if s := t.settings[last]; w.store != nil && s.compacts() && errors.Is(err, kerr.InvalidConfig) {
		if !s.sent && last > 0 {
			t.settings = t.settings[:last]
		}
		t.settings = append(t.settings, &settings{args: maps.Clone(s.args)})
		t.settings[len(t.settings)-1].args["policy"] = policyDelete
		return w.putSettings(t)
	}
	t.settings[last].sent = true
	if err != nil {
		return err
	}
	for _, s := range t.settings[:last] {
		if s.until.IsZero() && !s.unknown && w.mirror == nil { // a mirror may learn of the change much later
			s.until = time.Now().Add(staleMax)
		}
	}
	return nil
}

// resolveSettings waits out unanswered changes of settings and applies the last ones again. The cluster must be healed.
func (w *world) resolveSettings() {
	for _, t := range w.topics {
		if !t.changePending() {
			continue
		}
		time.Sleep(lateMax)
		for _, s := range t.settings {
			s.unknown = false
		}
		w.must("change the settings of "+t.name, func() error { return w.putSettings(t) })
	}
}
