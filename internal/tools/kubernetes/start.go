package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"strconv"

	"github.com/chronik/chronik/internal/platform/retry"
)

type node struct {
	Metadata struct{ Labels map[string]string }
	Status   struct {
		Addresses []struct{ Type, Address string }
	}
}

type service struct {
	Spec struct {
		Type  string
		Ports []struct{ Port, NodePort int }
	}
	Status struct {
		LoadBalancer struct {
			Ingress []struct{ Hostname, IP string }
		}
	}
}

// Await repeats find until it succeeds, and writes each new reason for the wait to notes. A load balancer takes minutes
// to get its address, and a container that failed instead would be restarted with ever longer pauses.
func Await(ctx context.Context, notes io.Writer, find func() (string, error)) (string, error) {
	for noted := ""; ; {
		found, err := find()
		if err == nil {
			return found, nil
		}
		if err.Error() != noted {
			noted = err.Error()
			_, _ = fmt.Fprintln(notes, "waiting:", noted) // the wait does not depend on its log
		}
		if err := retry.Sleep(ctx, pollInterval); err != nil {
			return "", err
		}
	}
}

// Label returns the value of a Kubernetes node's label.
func (a *API) Label(ctx context.Context, nodeName, label string) (string, error) {
	var n node
	if err := a.get(ctx, "/api/v1/nodes/"+nodeName, &n); err != nil {
		return "", err
	}
	if n.Metadata.Labels[label] == "" {
		return "", fmt.Errorf("the Kubernetes node %s has no label %s: add it, or correct rackLabel", nodeName, label)
	}
	return n.Metadata.Labels[label], nil
}

// Address returns the host:port at which clients outside the cluster reach a Service whose pod runs on a Kubernetes
// node. A host that is not empty replaces the load balancer's or the node's.
func (a *API) Address(ctx context.Context, serviceName, nodeName, host string) (string, error) {
	var s service
	err := a.get(ctx, a.core("services/"+serviceName), &s)
	if err != nil {
		return "", err
	}
	if len(s.Spec.Ports) == 0 {
		return "", fmt.Errorf("the Service %s has no port", serviceName)
	}
	port := s.Spec.Ports[0].Port
	if s.Spec.Type == "NodePort" {
		port = s.Spec.Ports[0].NodePort
	}
	switch ingress := s.Status.LoadBalancer.Ingress; {
	case host != "":
	case s.Spec.Type == "NodePort":
		host, err = a.nodeAddress(ctx, nodeName)
	case len(ingress) > 0:
		host = cmp.Or(ingress[0].Hostname, ingress[0].IP)
	default:
		err = fmt.Errorf("the Service %s has no address yet; if the cluster has no load balancers, set external.type=NodePort", serviceName)
	}
	return net.JoinHostPort(host, strconv.Itoa(port)), err
}

// nodeAddress returns the address of a Kubernetes node that most clients can reach.
func (a *API) nodeAddress(ctx context.Context, name string) (string, error) {
	var n node
	if err := a.get(ctx, "/api/v1/nodes/"+name, &n); err != nil {
		return "", err
	}
	for _, kind := range [...]string{"ExternalDNS", "ExternalIP", "InternalIP"} {
		for _, address := range n.Status.Addresses {
			if address.Type == kind {
				return address.Address, nil
			}
		}
	}
	return "", fmt.Errorf("the Kubernetes node %s has no address: set external.host", name)
}
