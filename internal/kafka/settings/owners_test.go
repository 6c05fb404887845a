package settings

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestNoSecretIsDeclared(t *testing.T) {
	const secret = "a-secret-of-some-length"
	for _, d := range slices.Concat(Broker(), Process()) {
		if !d.Sensitive {
			continue
		}
		if owner := OwnerOf(d.Name); owner != OwnedByNode && owner != NeededByAll {
			t.Errorf("the controller would take the fingerprint of %s for its value", d.Name)
		}
		for _, name := range []string{d.Name, ListenerName("a", d.Name)} {
			if got := Declare(map[string]string{name: secret})[name]; len(got) > 4 {
				t.Errorf("%s is declared as %q", name, got)
			}
		}
	}
	if maps.Equal(Declare(map[string]string{MirrorSecretKey: secret}), Declare(map[string]string{MirrorSecretKey: secret + "2"})) {
		t.Error("two secrets are declared alike")
	}
}

// A setting that falls into one of the families of concernsOneNode must not be one that the cluster depends on.
func TestWhatGovernsTheClusterIsDeclared(t *testing.T) {
	var names []string
	for _, d := range slices.Concat(Topic(), Group()) {
		if d.Name != PreferredLeaderRacks { // no file has it
			names = append(append(names, d.Fallbacks...), d.Least, d.Most)
		}
	}
	for _, d := range slices.Concat(Broker(), Process()) {
		if strings.Contains(d.Doc, "active controller's value") {
			t.Errorf("%s: the active controller has no values of its own", d.Name)
		}
		if strings.Contains(d.Doc, "on all nodes") && d.Name != "delegation.token.secret.key" && !strings.HasPrefix(d.Name, "controller.quorum.") {
			names = append(names, d.Name)
		}
	}
	for _, name := range names {
		if name != "" && OwnerOf(name) == OwnedByNode {
			t.Errorf("%s is not declared", name)
		}
	}
}

func TestADefaultThatIsWrittenOutNeedsNoAgreement(t *testing.T) {
	got := Declare(map[string]string{StoreEncryption: "default", AuditDestination: "none", "listeners": "A://:1", "balancer.enable": "FALSE"})
	if want := map[string]string{Roles: "broker,controller", "balancer.enable": "false"}; !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
