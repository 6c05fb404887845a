// Package minio installs MinIO, and runs it on loopback with one bucket and static credentials, for tests and measurements.
package minio

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/open"
	"github.com/chronik/chronik/internal/tools/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/install"
)

// The credentials of every server.
const (
	AccessKey = "testkey"
	SecretKey = "testsecret"
)

const startMax = time.Minute

// Install returns the path of MinIO's server.
func Install(ctx context.Context, p *install.Place) (string, error) {
	dir, err := p.Conda(ctx, "minio", filepath.Join(p.Sources, "stores", "minio.txt"))
	return filepath.Join(dir, "minio"), err
}

// Server is a running MinIO. Its caller kills it.
type Server struct {
	*nodes.Process
	Config objstore.Config
}

// Start runs a server with all its files below dir, and waits until it serves. If dir has certs/public.crt and
// certs/private.key, it speaks TLS, and ca is the file that verifies it. env is added to its environment.
func Start(ctx context.Context, program, dir, ca string, env ...string) (*Server, error) {
	const bucket = "chronik"
	port, err := nodes.FreePort()
	if err != nil {
		return nil, err
	}
	addr, scheme := fmt.Sprint("127.0.0.1:", port), "http://"
	if ca != "" {
		scheme = "https://"
	}
	s := &Server{Config: objstore.Config{URL: "s3://" + bucket + "/test", Endpoint: scheme + addr, CAFile: ca}}
	if err := os.MkdirAll(filepath.Join(dir, "data", bucket), 0o700); err != nil { // a directory is a bucket
		return nil, err
	}
	if s.Config.CredentialsFile, err = WriteCredentials(dir, AccessKey, SecretKey); err != nil {
		return nil, err
	}
	s.Process, err = nodes.Program{
		Name: "MinIO", Dir: dir, Log: filepath.Join(dir, "minio.log"),
		Args: []string{program, "server", "--certs-dir", filepath.Join(dir, "certs"), "--address", addr, filepath.Join(dir, "data")},
		Env: append([]string{"HOME=" + dir, "MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CALLHOME_ENABLE=off", "MINIO_CI_CD=on",
			"MINIO_ROOT_USER=" + AccessKey, "MINIO_ROOT_PASSWORD=" + SecretKey}, env...),
	}.Start()
	if err != nil {
		return nil, err
	}
	if err := Await(ctx, s.Config); err != nil {
		return nil, errors.Join(err, s.Kill())
	}
	return s, nil
}

// WriteCredentials writes a file for remote.storage.credentials.file into dir, and returns its path.
func WriteCredentials(dir, accessKey, secretKey string) (string, error) {
	path := filepath.Join(dir, "credentials")
	return path, os.WriteFile(path, fmt.Appendf(nil, "[default]\naws_access_key_id=%s\naws_secret_access_key=%s\n", accessKey, secretKey), 0o600)
}

// Await returns when any store passes the check of a starting node.
func Await(ctx context.Context, c objstore.Config) error {
	store, err := open.Open(c)
	if err != nil {
		return err
	}
	return cluster.Await(ctx, startMax, 50*time.Millisecond, func(ctx context.Context) error { return open.Check(ctx, store) })
}

// Settings returns the settings that give a node any store, as name=value.
func Settings(c objstore.Config) []string {
	var all []string
	for _, setting := range []string{"url=" + c.URL, "endpoint=" + c.Endpoint, "region=" + c.Region, "ca.file=" + c.CAFile,
		"credentials.file=" + c.CredentialsFile, "encryption=" + c.Encryption, "encryption.key.id=" + c.EncryptionKey} {
		if !strings.HasSuffix(setting, "=") {
			all = append(all, "remote.storage."+setting)
		}
	}
	return all
}
