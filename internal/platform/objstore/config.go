package objstore

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"strings"
)

// Config says where a store is and how to reach it. The fields follow the settings remote.storage.*.
type Config struct {
	URL      string
	Endpoint string // "": the provider's own
	Region   string
	CAFile   string
	// Addressing is "path", "virtual", or else chosen by the endpoint.
	Addressing string
	// Encryption is "AES256", "aws:kms", or else the bucket's default.
	Encryption    string
	EncryptionKey string // the name of a key that the provider holds, not a secret

	CredentialsFile     string
	Profile             string
	InstanceCredentials bool // whether a metadata service may be asked
	// Getenv reads the environment, which may hold credentials; nil is an empty one.
	Getenv func(name string) string
}

// Env returns a variable of the environment, or "".
func (c Config) Env(name string) string {
	if c.Getenv == nil {
		return ""
	}
	return c.Getenv(name)
}

// The schemes of URLs.
const (
	S3    = "s3"
	Azure = "azblob"
	File  = "file"
)

// Location is a parsed URL of a store.
type Location struct {
	Scheme string
	Bucket string // or Azure's container; "" for a directory
	// Path is the absolute path of a directory, or else the prefix of all keys, which is "" or ends with a slash.
	Path string
}

// ParseURL parses s3://bucket/prefix, azblob://container/prefix or file:///directory. Its errors never quote the URL,
// which may contain a secret by mistake.
func ParseURL(text string) (Location, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Scheme != S3 && u.Scheme != Azure && u.Scheme != File:
		return Location{}, errors.New("write s3://bucket/prefix, azblob://container/prefix or file:///directory; " +
			"a server's address belongs in remote.storage.endpoint")
	case u.User != nil || strings.ContainsAny(text, "?#"):
		return Location{}, errors.New("the URL is shown to clients, and takes no credentials or options; " +
			"give them in the environment, or in the other remote.storage settings")
	case u.Scheme == File && (u.Host != "" || !path.IsAbs(u.Path) || path.Clean(u.Path) == "/"):
		return Location{}, errors.New("write an absolute path after three slashes, as in file:///mnt/archive")
	case u.Scheme == File:
		return Location{Scheme: File, Path: path.Clean(u.Path)}, nil
	case u.Host == "" || strings.ContainsFunc(u.Host, isInvalidKeyRune):
		return Location{}, fmt.Errorf("write the name of a bucket after %s://; a server's address belongs in remote.storage.endpoint", u.Scheme)
	}
	l := Location{Scheme: u.Scheme, Bucket: u.Host}
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		l.Path = prefix + "/"
	}
	if CheckPrefix(l.Path) != nil || len(l.Path) > keyBytesMax/2 {
		return Location{}, fmt.Errorf("the prefix may have up to %d letters, digits and -_.=+ between single slashes, "+
			"and no dot beside a slash or at its end", keyBytesMax/2-1)
	}
	return l, nil
}

// String returns the URL in a canonical form, so that two spellings of one place are equal.
func (l Location) String() string {
	if l.Scheme == File {
		return (&url.URL{Scheme: File, Path: l.Path}).String()
	}
	return strings.TrimSuffix(l.Scheme+"://"+l.Bucket+"/"+l.Path, "/")
}
