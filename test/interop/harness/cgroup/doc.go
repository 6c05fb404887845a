// Package cgroup runs programs under a real memory limit, as in a container. It needs Linux, and the right to make cgroups.
package cgroup
