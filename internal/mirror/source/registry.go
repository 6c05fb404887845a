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

// In a login, the settings for the source's schema registry begin with registryPrefix: these three, and the TLS
// settings.
const (
	registryPrefix   = "schema.registry."
	registryUser     = registryPrefix + "user"
	registryPassword = registryPrefix + "password"
	registryToken    = registryPrefix + "token"
)

// ResolveRegistry returns the URL of a source's schema registry, and its credentials and TLS settings as a login. The
// URL is flagURL, or else that in the client properties file at path. A user and password in the URL are moved into the
// login. Both results are empty if there is no URL.
func ResolveRegistry(path, flagURL string) (address string, login mirrorjob.Login, err error) {
	var values map[string]string
	if path != "" {
		if values, err = client.ReadSettings(path); err != nil {
			return "", nil, err
		}
	}
	fileURL := strings.TrimSpace(values[schemaclient.URLSetting])
	if address = cmp.Or(flagURL, fileURL); address == "" {
		return "", nil, nil
	} else if fileURL != "" && strings.TrimSuffix(fileURL, "/") != strings.TrimSuffix(address, "/") {
		values = nil // the file's credentials belong to a different registry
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
	_, tls := splitLogin(values)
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

// Registry returns the connection settings for a source's schema registry. It never reads a file that login names.
func Registry(address string, login mirrorjob.Login) (schemaclient.External, error) {
	e := schemaclient.External{
		URL: address, User: login[registryUser], Password: login[registryPassword], Token: login[registryToken],
	}
	for text := range strings.SplitSeq(address, ",") {
		if u, err := url.Parse(strings.TrimSpace(text)); err != nil || u.User != nil { // the URL is stored unencrypted
			return e, errRegistryURL
		}
	}
	_, tls := splitLogin(login)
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

// splitLogin returns the settings for the brokers, and the settings for the schema registry without their prefix.
func splitLogin(login mirrorjob.Login) (brokers, registry map[string]string) {
	brokers = map[string]string{}
	registry = map[string]string{}
	for name, value := range login {
		if short, ok := strings.CutPrefix(name, registryPrefix); ok {
			registry[short] = value
		} else {
			brokers[name] = value
		}
	}
	return brokers, registry
}
