// Package source handles the login for a mirror's source: the client settings for TLS and SASL, including credentials.
//
//  1. The command line reads a client properties file, and inlines the files that it refers to (Resolve).
//  2. The controller encrypts the login, and stores it in the metadata (Seal).
//  3. Each node that connects to the source decrypts the login, and turns it into client options (Open, Options).
//
// So a node never reads a file or an environment variable that a request names. The package starts no goroutines.
package source

import (
	"fmt"
	"os"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
)

// ClientID is the client id at the source, for its quotas and logs.
const ClientID = "chronik-mirror"

// Resolve reads a client properties file, and the keystores, tokens and AWS keys that it refers to. It also returns the
// file's bootstrap servers, if any. For an empty path, it returns an empty login.
func Resolve(path string) (login mirrorjob.Login, servers []string, err error) {
	if path == "" {
		return nil, nil, nil
	}
	values, err := client.ReadSettings(path)
	if err != nil {
		return nil, nil, err
	}
	if usesIAM(values) {
		login, err = inlineIAM(values, os.Getenv)
	} else {
		login, err = client.Inline(values)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	return login, client.ServersOf(values), nil
}

// Options returns the options for connections to a source.
func Options(servers []string, login mirrorjob.Login) (o client.Options, err error) {
	login, _ = splitLogin(login)
	if usesIAM(login) {
		o, err = iamOptions(login)
	} else {
		o, err = client.InlinedOptions(login)
	}
	if err != nil {
		return client.Options{}, fmt.Errorf("the source's login: %w", err)
	}
	o.Servers = servers
	o.ID = ClientID
	o.Origin, o.SettingsOrigin = "--source", "--source-config"
	return o, o.Check()
}
