package archive

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// AccessName is the file with the users, ACLs and quotas.
const AccessName = "access.json"

// Access has a cluster's users, ACLs and quotas. A list that is nil was not saved.
type Access struct {
	Users  []string          `json:"users"`
	Keys   []model.SCRAMKeys `json:"keys"` // nil if the cluster has given out only the names
	ACLs   []access.Binding  `json:"acls"`
	Quotas []access.Quota    `json:"quotas"`
	// Groups are the groups of principals, which are saved with ACLs. Policies are the topic policies, which are saved with Quotas.
	Groups   Resources `json:"groups,omitempty"`
	Policies Resources `json:"policies,omitempty"`
}

// Resources has the settings of config resources, by the resource's name.
type Resources map[string]map[string]string

// AccessFile describes the file of an Access.
type AccessFile struct {
	SHA256  string `json:"sha256"`
	Secrets bool   `json:"secrets"` // it has keys
}

// WriteAccess writes and fsyncs the file, which only the user can read, and returns its description for the manifest.
func (d Dir) WriteAccess(a Access) (*AccessFile, error) {
	text, err := json.MarshalIndent(a, "", " ")
	if err != nil {
		return nil, err
	}
	sum, err := d.writeJSON(AccessName, text, manifestBytesMax)
	return &AccessFile{sum, len(a.Keys) > 0}, err
}

// ReadAccess reads and checks the file that a manifest describes.
func (d Dir) ReadAccess(want AccessFile) (a Access, err error) {
	err = d.readJSON(AccessName, want.SHA256, manifestBytesMax, &a)
	return a, err
}

// writeJSON writes and fsyncs a file that only the user can read, and returns its SHA-256.
func (d Dir) writeJSON(name string, text []byte, bytesMax int64) (string, error) {
	if int64(len(text)) > bytesMax {
		return "", fmt.Errorf("%s would have more than %d MiB; save less in one backup", name, bytesMax>>20)
	}
	file, err := os.OpenFile(d.path(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", err
	}
	_, err = file.Write(text)
	return fmt.Sprintf("%x", sha256.Sum256(text)), errors.Join(err, file.Sync(), file.Close())
}

// readJSON checks a file against its SHA-256, and decodes it.
func (d Dir) readJSON(name, sum string, bytesMax int64, into any) error {
	path := d.path(name)
	text, err := vfs.ReadFile(vfs.OS(), path, bytesMax)
	if err != nil {
		return unreadable(path, err)
	}
	if fmt.Sprintf("%x", sha256.Sum256(text)) != sum {
		return damaged(path, errChecksum)
	}
	if err := json.Unmarshal(text, into); err != nil {
		return damaged(path, err)
	}
	return nil
}
