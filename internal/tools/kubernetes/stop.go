package kubernetes

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
)

// patience is how long a pod that does not serve, or has never reached the API, waits before it stops anyway. It is
// longer than an election, during which no node serves.
const patience = 30 * time.Second

type metadata struct{ Name, UID, DeletionTimestamp string }

type statefulSet struct {
	Metadata metadata
	Spec     struct{ Replicas int }
}

type pod struct {
	Metadata metadata
	Spec     struct{ Containers []container }
	Status   struct{ PodIP string }
}

type container struct {
	Name           string
	ReadinessProbe struct {
		HTTPGet struct {
			Scheme string
			Port   json.RawMessage // a sidecar's may be a name
		}
	}
}

// AwaitOthers returns when a deleted pod of a StatefulSet may stop: once all its other pods are ready. It is the
// preStop hook. A rolling update of a StatefulSet whose pods start in parallel does not look at pods with lower
// ordinals, nor at disruption budgets. host is the pod's full DNS name.
//
// A pod does not wait if it is being removed for good, if only its container is restarted, or if it does not serve.
func (a *API) AwaitOthers(ctx context.Context, host string) error {
	needed, reported := time.Now(), ""
	for {
		var own pod
		awaited, err := a.awaited(ctx, host, &own)
		switch {
		case errors.Is(err, errMissing), errors.Is(err, errDenied): // helm uninstall deletes the roles too
			return nil
		case err == nil && awaited == "":
			return nil
		case err == nil && own.passes(ctx, "/readyz?lagging=ignore"), err != nil && reported != "":
			needed = time.Now()
		case time.Since(needed) > patience:
			return err
		}
		if err == nil && awaited != reported {
			reported = awaited
			a.report(ctx, &own, "This pod keeps serving until "+awaited+" is ready and in DNS")
		}
		if err := retry.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// awaited reads the pod of a host into own, and returns the name of a pod for which it has to wait, or "".
func (a *API) awaited(ctx context.Context, host string, own *pod) (string, error) {
	name, domain, _ := strings.Cut(host, ".")
	setName, digits, _ := strings.CutLast(name, "-")
	ordinal, err := strconv.Atoi(digits)
	if err != nil {
		return "", fmt.Errorf("%q is not the name of a StatefulSet's pod", name)
	}
	if err := a.get(ctx, a.core("pods/"+name), own); err != nil || own.Metadata.DeletionTimestamp == "" {
		return "", err
	}
	var set statefulSet
	err = a.get(ctx, "/apis/apps/v1/namespaces/"+a.namespace+"/statefulsets/"+setName, &set)
	if err != nil || set.Metadata.DeletionTimestamp != "" || ordinal >= set.Spec.Replicas {
		return "", err
	}
	for i := range set.Spec.Replicas {
		if i == ordinal {
			continue
		}
		var other pod
		otherName := setName + "-" + strconv.Itoa(i)
		err := a.get(ctx, a.core("pods/"+otherName), &other)
		if errors.Is(err, errDenied) { // the role names only the pods that Helm knows of
			continue
		} else if err != nil && !errors.Is(err, errMissing) {
			return "", err
		}
		// Of several deleted pods, the one with the highest ordinal stops first.
		if i > ordinal && other.Metadata.DeletionTimestamp != "" || !other.passes(ctx, "/readyz") ||
			!a.resolves(ctx, otherName+"."+domain, other.Status.PodIP) {
			return otherName, nil
		}
	}
	return "", nil
}

// resolves reports whether DNS has the current address of a pod. Until the caches have it, two pods that were replaced
// one after the other cannot find each other.
func (a *API) resolves(ctx context.Context, host, ip string) bool {
	found, err := a.lookupHost(ctx, host+".")
	return err == nil && slices.Contains(found, ip)
}

// passes asks the pod's broker itself, because its Ready condition lags by seconds, and by a minute if its machine has
// failed. Like the kubelet, it verifies no certificate: it sends no secret, and reads only the status.
func (p *pod) passes(ctx context.Context, path string) bool {
	for _, c := range p.Spec.Containers {
		if c.Name != "kafka" || p.Status.PodIP == "" {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		probe := c.ReadinessProbe.HTTPGet
		url := probe.Scheme + "://" + net.JoinHostPort(p.Status.PodIP, string(probe.Port)) + path
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return false
		}
		transport := http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
		response, err := transport.RoundTrip(request)
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	}
	return false
}

// report records an event of a pod, since a hook's output appears in no log. The wait does not depend on its success.
func (a *API) report(ctx context.Context, p *pod, message string) {
	now := time.Now().UTC().Format(time.RFC3339)
	event, err := json.Marshal(map[string]any{
		"metadata":       map[string]string{"generateName": p.Metadata.Name + "."},
		"involvedObject": map[string]string{"kind": "Pod", "namespace": a.namespace, "name": p.Metadata.Name, "uid": p.Metadata.UID},
		"source":         map[string]string{"component": "chronik"},
		"type":           "Normal", "reason": "StopDelayed", "message": message, "firstTimestamp": now, "lastTimestamp": now,
	})
	if err == nil {
		_ = a.call(ctx, http.MethodPost, a.core("events"), event, new(struct{}))
	}
}
