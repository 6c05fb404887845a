package config

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/objstore"
)

const (
	remoteURL         = "remote.storage.url"
	remoteEndpoint    = "remote.storage.endpoint"
	remoteCredentials = "remote.storage.credentials.file"
	remoteEncryption  = "remote.storage.encryption"
	remoteKeyID       = "remote.storage.encryption.key.id"
)

// Remote configures tiered storage. What can change while the node runs is in settings.RemoteValues.
type Remote struct {
	// Store is nil without remote.storage.url. Its URL is in canonical form.
	Store      *objstore.Config
	CacheBytes int64
	// SecretKey encrypts users' keys in restore points; "" if it is not set.
	SecretKey string
}

// String leaves the secret out.
func (r Remote) String() string {
	return fmt.Sprintf("{Store:%+v CacheBytes:%d}", r.Store, r.CacheBytes)
}

func (r Remote) hasSecrets() bool {
	return r.SecretKey != "" || r.Store != nil && !strings.HasPrefix(r.Store.URL, objstore.File+":")
}

func decideRemote(g given, memory Memory, environ []string) (Remote, error) {
	r := Remote{CacheBytes: memory.forRemoteCache(integer(g, "remote.log.cache.bytes")), SecretKey: g.text("remote.restore.secret.key")}
	if !g.hasAny(remoteURL) {
		return r, nil
	}
	location, err := objstore.ParseURL(g.text(remoteURL))
	if err != nil {
		return r, err
	}
	r.Store = &objstore.Config{
		URL:                 location.String(),
		Endpoint:            g.text(remoteEndpoint),
		Region:              g.text("remote.storage.region"),
		CAFile:              g.text("remote.storage.ca.file"),
		Addressing:          g.text("remote.storage.addressing"),
		Encryption:          g.text(remoteEncryption),
		EncryptionKey:       g.text(remoteKeyID),
		CredentialsFile:     g.text(remoteCredentials),
		Profile:             g.text("remote.storage.profile.name"),
		InstanceCredentials: boolean(g, "remote.storage.credentials.instance.enable"),
		Getenv:              func(name string) string { return lookupEnvironment(environ, name) },
	}
	return r, checkStore(g, location.Scheme, r.Store)
}

// checkStore refuses settings that the kind of store would ignore: an operator may rely on them, as on encryption.
func checkStore(g given, scheme string, c *objstore.Config) error {
	onlyS3 := []string{"remote.storage.addressing", "remote.storage.profile.name", remoteEncryption, "remote.storage.region"}
	foreign := map[string][]string{objstore.Azure: onlyS3, objstore.File: append(onlyS3,
		"remote.storage.ca.file", remoteCredentials, "remote.storage.credentials.instance.enable", remoteKeyID, remoteEndpoint)}[scheme]
	foreign = slices.DeleteFunc(foreign, func(name string) bool { return g.text(name) == definition(name).Default })
	if len(foreign) > 0 {
		return fmt.Errorf("%s set, but cannot apply to %s:// in %s; remove the one, or correct the other", namedAt(g, foreign), scheme, remoteURL)
	}
	if scheme == objstore.S3 && c.EncryptionKey != "" && c.Encryption != "aws:kms" {
		return fmt.Errorf("%s set, and needs %s=aws:kms", namedAt(g, []string{remoteKeyID}), remoteEncryption)
	}
	if c.Endpoint == "" {
		return nil
	}
	// Azurite has the account in the path. The message leaves the value out, which may contain a secret by mistake.
	u, err := url.Parse(c.Endpoint)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || u.User != nil || u.RawQuery != "" ||
		scheme == objstore.S3 && strings.Trim(u.Path, "/") != "" {
		return fmt.Errorf("%s not a server's address; write https://host or http://host:port, without a bucket or credentials",
			namedAt(g, []string{remoteEndpoint}))
	}
	return nil
}

// forRemoteCache returns remote.log.cache.bytes, given the value that is set.
func (m Memory) forRemoteCache(set int64) int64 {
	const share, least, most, ifUnknown = 8, 32 << 20, 512 << 20, 128 << 20
	switch {
	case set >= 0:
		return set
	case m.AvailableBytes <= 0:
		return ifUnknown
	}
	return min(max(m.AvailableBytes/share, least), most)
}
