package settings

import (
	"cmp"
	"slices"
	"strings"
	"testing"
)

func TestSettingsWithoutEffect(t *testing.T) {
	for i, d := range noEffectTable {
		checkDefinition(t, &d)
		if i > 0 && noEffectTable[i-1].Name >= d.Name {
			t.Errorf("%s does not come after %s", d.Name, noEffectTable[i-1].Name)
		}
		if _, served := LookupBroker(d.Name); served {
			t.Errorf("%s does something", d.Name)
		}
		if !strings.HasPrefix(d.Doc, "Does nothing here: ") {
			t.Errorf("%s: %q", d.Name, d.Doc)
		}
	}
}

func TestAlteredBrokerSettings(t *testing.T) {
	for name, want := range map[string]string{
		"num.io.threads=16":                     "",
		"num.io.threads=0":                      "num.io.threads: 0 is below the least allowed value 1",
		"message.max.bytes=100":                 "",
		"message.max.bytes=-1":                  "message.max.bytes: -1 is below the least allowed value 0",
		"metric.reporters=a":                    "",
		"ssl.provider=BCJSSE":                   "not served",
		"ssl.trustmanager.algorithm=Spiffe":     "is not one of PKIX",
		"listener.name.a.ssl.protocol=TLS":      "",
		"listener.name.a.num.network.threads=0": "below the least",
		"listener.name.a.num.io.threads=1":      "not served",
		"listener.name.a.ssl.provider=BCJSSE":   "not served",
		"max.connection.creation.rate=10":       "",
		"sasl.enabled.mechanisms=PLAIN":         "",
		"ssl.keystore.location=/k":              "only for one listener",
		"config.providers=file":                 "cannot update",
		"super.users=User:a":                    "cannot update",
		"audit.log.destination=file":            "cannot update",
		"listener.name.a.sasl.jaas.config=x":    "",
		"transaction.partition.verify=false":    "unknown setting transaction.partition.verify",
	} {
		key, value, _ := strings.Cut(name, "=")
		got := ""
		if err := ValidateAltered(map[string]string{key: value, "log.retention.ms": "5"}); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

// A setting without effect is described with its source, like any other.
func TestSettingsWithoutEffectAreResolved(t *testing.T) {
	l := Layers{Broker: map[string]string{"num.io.threads": " 16"},
		BrokerDefault: map[string]string{"num.io.threads": "12", "background.threads": "5"}}
	want := map[string]Effective{
		"num.io.threads": {Value: "16", Source: FromBroker}, "background.threads": {Value: "5", Source: FromBrokerDefault},
		"num.network.threads": {Value: "3", Source: FromDefault},
	}
	all, last := l.AllBrokerSettings(), ""
	for _, e := range all {
		if e.Name <= last {
			t.Errorf("%s does not come after %s", e.Name, last)
		}
		last = e.Name
		if w, ok := want[e.Name]; ok && (e.Value != w.Value || e.Source != w.Source) {
			t.Errorf("%s is %q from %d", e.Name, e.Value, e.Source)
		}
	}
	if len(all) != len(brokerTable)+len(noEffectTable) {
		t.Errorf("%d settings", len(all))
	}
}

// The file has name, mode, type and default of what Kafka's DynamicBrokerConfig lets one alter.
func TestWhatKafkaAltersIsAcceptedUnlessIgnoringItIsUnsafe(t *testing.T) {
	refused := []string{
		"config.providers", "listener.security.protocol.map", "listeners", // they have an effect, at the start
		"principal.builder.class", "ssl.engine.factory.class", "ssl.provider",
	}
	for _, line := range names(t, "kafka-4.4-dynamic-settings.txt") {
		name, want, _ := strings.Cut(line, "|")
		d, known := BrokerScope.Lookup(name)
		if accepted := known && d.Update != ReadOnly; accepted == slices.Contains(refused, name) {
			t.Errorf("%s: accepted is %t", name, accepted)
		}
		if d, noEffect := LookupNoEffect(name); noEffect {
			if got := d.Update.String() + "|" + d.Type.String() + "|" + cmp.Or(d.Default, "null"); got != want {
				t.Errorf("%s is %s, want %s", name, got, want)
			}
		}
	}
}

func TestAListenersSettingWithoutEffectIsDescribed(t *testing.T) {
	const general, name = "sasl.login.refresh.window.factor", "listener.name.a.oauthbearer.sasl.login.refresh.window.factor"
	all := Layers{Broker: map[string]string{name: " 0.7"}, Static: map[string]string{"listener.name.b." + general: "1"}}.AllBrokerSettings()
	all = slices.DeleteFunc(all, func(e Effective) bool { return !strings.HasPrefix(e.Name, listenerPrefix) })
	want := []Synonym{{name, "0.7", FromBroker}, {general, "0.8", FromDefault}}
	if len(all) != 1 || all[0].Value != "0.7" || all[0].Sensitive || !slices.Equal(all[0].Synonyms, want) {
		t.Errorf("%+v", all)
	}
}
