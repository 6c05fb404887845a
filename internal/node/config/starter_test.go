package config

import (
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

func TestTheStarterIsToldFromTheEnvironment(t *testing.T) {
	for environ, want := range map[string]nodeinfo.Starter{
		"":                                       nodeinfo.ByHand,
		"KUBERNETES_SERVICE_HOST=a":              nodeinfo.ByHand,
		"NOTIFY_SOCKET=/s":                       nodeinfo.BySystemd,
		"CHRONIK_IN_IMAGE=true NOTIFY_SOCKET=/s": nodeinfo.ByContainer,
		"CHRONIK_IN_IMAGE=true KUBERNETES_SERVICE_HOST=a": nodeinfo.ByKubernetes,
		"CHRONIK_IN_IMAGE=true CHRONIK_STARTED_BY=dev":    nodeinfo.ByDev,
		"CHRONIK_STARTED_BY=cron":                         "",
	} {
		if got, err := (Surroundings{Environ: strings.Fields(environ)}).startedBy(); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v", environ, got, err)
		}
	}
}
