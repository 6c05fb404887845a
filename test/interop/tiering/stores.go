package tiering

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/testkit/minio"
	"github.com/chronik/chronik/internal/tools/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// Install installs MinIO, Garage, Azurite and Kafka's tools.
func Install(ctx context.Context, t *toolchain.Tools) error {
	program, minioErr := minio.Install(ctx, t.Place)
	bin, garageErr := t.Conda(ctx, "garage", filepath.Join(t.Sources, "stores", "garage.txt"))
	modules, azuriteErr := t.Npm(ctx, "azurite")
	t.Stores = toolchain.StorePrograms{MinIO: program, Garage: filepath.Join(bin, "garage"),
		Azurite: filepath.Join(modules, "azurite", "dist", "src", "blob", "main.js")}
	return errors.Join(minioErr, garageErr, azuriteErr, toolchain.InstallToolbox(ctx, t))
}

// objectStore is a server on loopback, with its files in dir.
type objectStore struct {
	dir     string
	process *nodes.Process
	config  objstore.Config
}

// startMinIO starts a MinIO with TLS and a key for server-side encryption.
func (s *objectStore) startMinIO(c *harness.Check) {
	certs := filepath.Join(s.dir, "certs")
	c.NoError(os.Mkdir(certs, 0o700))
	ca := writeLoopbackCertificate(c, filepath.Join(certs, "public.crt"), filepath.Join(certs, "private.key"))
	server, err := minio.Start(c.Ctx, c.Tools.Stores.MinIO, s.dir, ca,
		"MINIO_KMS_SECRET_KEY=test:"+base64.StdEncoding.EncodeToString(make([]byte, 32)))
	c.NoError(err)
	s.process, s.config = server.Process, server.Config
	s.config.Encryption = "AES256"
}

// writeLoopbackCertificate writes the certificate of Go's test servers, which is its own CA, and returns its path.
func writeLoopbackCertificate(c *harness.Check, certificate, key string) string {
	server := httptest.NewTLSServer(nil)
	server.Close()
	private, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	c.NoError(err)
	c.WriteFile(key, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
	return c.WriteFile(certificate, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
}

func (s *objectStore) start(c *harness.Check, program nodes.Program, addr string) {
	program.Dir, program.Log = s.dir, filepath.Join(s.dir, "server.log")
	var err error
	s.process, err = program.Start()
	c.NoError(err)
	c.NoError(s.process.AwaitListening(c.Ctx, addr))
}

// startGarage starts a Garage, which ignores conditions, and has a region of its own.
func (s *objectStore) startGarage(c *harness.Check) {
	addr, rpc := c.FreeAddress("127.0.0.1"), c.FreeAddress("127.0.0.1")
	secret, key := strings.Repeat("5e", 32), "GK"+strings.Repeat("0", 24)
	file := c.WriteFile(filepath.Join(s.dir, "garage.toml"), fmt.Sprintf(`metadata_dir = %q
data_dir = %q
replication_factor = 1
rpc_bind_addr = %q
rpc_public_addr = %[3]q
rpc_secret = %q
[s3_api]
s3_region = "garage"
api_bind_addr = %q
`, filepath.Join(s.dir, "meta"), filepath.Join(s.dir, "data"), rpc, secret, addr))
	garage := func(args string) []string {
		return append([]string{c.Tools.Stores.Garage, "-c", file}, strings.Fields(args)...)
	}
	s.start(c, nodes.Program{Name: "Garage", Args: garage("server"), Env: []string{"RUST_LOG=garage=warn"}}, addr)
	c.NoError(s.process.AwaitListening(c.Ctx, rpc))
	node, _, _ := strings.Cut(c.Exec(command.Line{Args: garage("node id --quiet")}), "@")
	for _, args := range []string{"layout assign -z here -c 1G " + node, "layout apply --version 1", "bucket create chronik",
		"key import --yes " + key + " " + secret, "bucket allow --read --write chronik --key " + key} {
		c.Eventually(func() error { // the node learns of itself a moment after it listens
			out := c.AnyCode(command.Line{Args: garage(args)})
			return harness.ErrorUnless(out.Code == 0, "%s", out.All())
		})
	}
	credentials, err := minio.WriteCredentials(s.dir, key, secret)
	c.NoError(err)
	s.config = objstore.Config{URL: "s3://chronik/test", Endpoint: "http://" + addr, Region: "garage", CredentialsFile: credentials}
}

const (
	azureAccount = "test"
	azureKey     = "the key of the test account"
)

func (s *objectStore) startAzurite(c *harness.Check) {
	addr := c.FreeAddress("127.0.0.1")
	host, port, _ := strings.Cut(addr, ":")
	key := base64.StdEncoding.EncodeToString([]byte(azureKey))
	s.start(c, nodes.Program{Name: "Azurite",
		Args: []string{"node", c.Tools.Stores.Azurite, "--disableTelemetry", "--silent", "--inMemoryPersistence",
			"--blobHost", host, "--blobPort", port},
		Env: []string{"AZURITE_ACCOUNTS=" + azureAccount + ":" + key},
	}, addr)
	s.config = objstore.Config{URL: "azblob://chronik/test", Endpoint: "http://" + addr + "/" + azureAccount,
		CredentialsFile: c.WriteFile(filepath.Join(s.dir, "credentials"), "AccountName="+azureAccount+";AccountKey="+key+"\n")}
	request, err := http.NewRequestWithContext(c.Ctx, http.MethodPut, s.config.Endpoint+"/chronik?restype=container&"+azureSignature("rwdlc"), nil)
	c.NoError(err)
	response, err := http.DefaultClient.Do(request)
	c.NoError(err)
	defer response.Body.Close()
	c.Equal("the status of creating the container", response.StatusCode, http.StatusCreated)
}

// azureSignature returns a shared access signature for the account.
func azureSignature(permissions string) string {
	const expiry, version = "2100-01-01T00:00:00Z", "2019-12-12"
	mac := hmac.New(sha256.New, []byte(azureKey))
	mac.Write([]byte(strings.Join([]string{azureAccount, permissions, "b", "co", "", expiry, "", "", version, ""}, "\n")))
	return url.Values{"sp": {permissions}, "ss": {"b"}, "srt": {"co"}, "se": {expiry}, "sv": {version},
		"sig": {base64.StdEncoding.EncodeToString(mac.Sum(nil))}}.Encode()
}
