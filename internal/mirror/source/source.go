// Package source has the login to a mirror's source. The command line resolves the source's client file into settings
// that name no file, a node seals them for the metadata, and whoever connects turns them into options. A node never reads
// a file or a variable that a request names. The package starts no goroutines.
package source

import (
	"fmt"
	"os"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
)

// ClientID is the client id at the source, for its quotas and logs.
const ClientID = "chronik-mirror"

// Resolve reads a client file, and the keystores, tokens and AWS keys that it refers to. It also returns the file's
// bootstrap servers, if any. Without a path there is no login.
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
	login, _ = split(login)
	if usesIAM(login) {
		o, err = iamOptions(login)
	} else {
		o, err = client.InlinedOptions(login)
	}
	if err != nil {
		return client.Options{}, fmt.Errorf("the source's login: %w", err)
	}
	o.Servers, o.ID, o.Origin = servers, ClientID, "--source"
	return o, o.Check()
}
