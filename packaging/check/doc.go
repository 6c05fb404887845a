// Package check uses the built packages as their users would. `make packages` runs its tests.
//
// They stand in for Docker, Kubernetes and systemd: they read the image's configuration, the
// rendered chart and the unit, and start real nodes as those say. They run as root in namespaces
// of their own, so no port, mount or process reaches the machine or outlives them.
package check
