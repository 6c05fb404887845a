package cluster

import (
	"testing"
)

func TestSettingsOfOtherReleasesCanBeUnset(t *testing.T) {
	described := settingRows{{Name: "log.retention.ms"}, {Name: "of.a.later.release"}}
	for name, want := range map[string]bool{
		"delete.topic.grace.ms": true, "num.io.threads": true, "of.a.later.release": true, "log.retenton.ms": false,
	} {
		if err := described.checkUnset(name); (err == nil) != want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
