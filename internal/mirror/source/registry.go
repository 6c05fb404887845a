package source

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strings"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
)

// A login's settings for the source's schema registry begin with registryPrefix. They are these three, and those of TLS.
const (
	registryPrefix   = "schema.registry."
	registryUser     = registryPrefix + "user"
	registryPassword = registryPrefix + "password"
	registryToken    = registryPrefix + "token"
)

// ResolveRegistry returns the URL of a source's registry, which is the given one or else the client file's, and the settings
// that a login needs for it. The URL has no secret. Both are empty if there is no URL.
func ResolveRegistry(path, given string) (address string, login mirrorjob.Login, err error) {
	var values map[string]string
	if path != "" {
		if values, err = client.ReadSettings(path); err != nil {
			return "", nil, err
		}
	}
	named := strings.TrimSpace(values[schemaclient.URLSetting])
	if address = cmp.Or(given, named); address == "" {
		return "", nil, nil
	} else if named != "" && strings.TrimSuffix(named, "/") != strings.TrimSuffix(address, "/") {
		values = nil // their secrets are for another registry
	}
	e, err := schemaclient.ExternalOf(values)
	if err != nil {
		return "", nil, err
	}
	addresses := strings.Split(address, ",")
	for i, text := range addresses {
		u, err := url.Parse(strings.TrimSpace(text))
		if err != nil {
			return "", nil, errRegistryURL
		}
		if e.User == "" && u.User != nil {
			e.User = u.User.Username()
			e.Password, _ = u.User.Password()
		}
		u.User = nil
		addresses[i] = u.String()
	}
	login = mirrorjob.Login{registryUser: e.User, registryPassword: e.Password, registryToken: e.Token}
	maps.DeleteFunc(login, func(_, value string) bool { return value == "" })
	_, tls := split(values)
	maps.DeleteFunc(tls, func(name, _ string) bool { return !strings.HasPrefix(name, "ssl.") })
	if len(tls) > 0 {
		tls["security.protocol"] = "SSL"
		if tls, err = client.Inline(tls); err != nil {
			return "", nil, fmt.Errorf("%sssl.*: %w", registryPrefix, err)
		}
	}
	for name, value := range tls {
		login[registryPrefix+name] = value
	}
	return strings.Join(addresses, ","), login, nil
}

var errRegistryURL = errors.New("the schema registry's URL must look like http://host:8081 or https://host/path")

// Registry says how to reach a source's registry. It reads no file, whatever the login says.
func Registry(address string, login mirrorjob.Login) (schemaclient.External, error) {
	e := schemaclient.External{URL: address, User: login[registryUser], Password: login[registryPassword], Token: login[registryToken]}
	for text := range strings.SplitSeq(address, ",") {
		if u, err := url.Parse(strings.TrimSpace(text)); err != nil || u.User != nil { // the URL is stored in clear
			return e, errRegistryURL
		}
	}
	_, tls := split(login)
	for _, name := range []string{registryUser, registryPassword, registryToken} {
		delete(tls, strings.TrimPrefix(name, registryPrefix))
	}
	o, err := client.InlinedOptions(tls)
	if err != nil {
		return e, fmt.Errorf("the login of the source's schema registry: %w", err)
	}
	e.TLS = o.TLS
	return e, nil
}

// split returns the settings for the brokers, and those for the registry without their prefix.
func split(login mirrorjob.Login) (brokers, registry map[string]string) {
	brokers, registry = map[string]string{}, map[string]string{}
	for name, value := range login {
		if short, ok := strings.CutPrefix(name, registryPrefix); ok {
			registry[short] = value
		} else {
			brokers[name] = value
		}
	}
	return brokers, registry
}
