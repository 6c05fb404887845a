package config

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// startedBy tells from the environment what has started the node. A pod counts only with chronik's image, because people
// also work by hand in pods. The image comes before systemd, whose socket Podman passes on.
func (s Surroundings) startedBy() (nodeinfo.Starter, error) {
	switch named := nodeinfo.Starter(lookupEnvironment(s.Environ, nodeinfo.StarterVariable)); {
	case slices.Contains(nodeinfo.Starters(), named):
		return named, nil
	case named != "":
		return "", fmt.Errorf("%s is %q; unset it, or set it to one of %v", nodeinfo.StarterVariable, named, nodeinfo.Starters())
	case s.inImage() && lookupEnvironment(s.Environ, "KUBERNETES_SERVICE_HOST") != "":
		return nodeinfo.ByKubernetes, nil
	case s.inImage():
		return nodeinfo.ByContainer, nil
	case s.NotifySocket() != "":
		return nodeinfo.BySystemd, nil
	}
	return nodeinfo.ByHand, nil
}
