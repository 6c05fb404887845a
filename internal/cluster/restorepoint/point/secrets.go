package point

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/sealing"
)

// purpose separates the encryption key of restore points from other keys that are derived from the same secret.
const purpose = "chronik restore point"

// The errors of WithSecrets.
var (
	ErrSecretMissing = errors.New("the users in the restore point are encrypted: set remote.restore.secret.key on all nodes, " +
		"to the value of the cluster that wrote it")
	ErrSecretWrong = errors.New("the users in the restore point are encrypted with another secret: set remote.restore.secret.key " +
		"on all nodes to the value of the cluster that wrote it")
)

// sealSecrets encodes an image's users and delegation tokens as a metadata snapshot, or returns nil if there are none.
// The snapshot is encrypted unless secret (remote.restore.secret.key) is empty.
func sealSecrets(image *meta.Image, secret string) ([]byte, error) {
	if image.Tokens.Len() == 0 && len(image.Users.Names()) == 0 {
		return nil, nil
	}
	snapshot := meta.EncodeSnapshot(&meta.Image{Version: image.Version, Users: image.Users, Tokens: image.Tokens})
	if secret == "" {
		return sealing.Clear(snapshot), nil
	}
	return sealing.Key{Secret: secret, Purpose: purpose}.Seal(snapshot)
}

// WithSecrets returns a decoded point's image including the users and delegation tokens. secret is needed only if they
// were stored encrypted.
func (p *Point) WithSecrets(secret string) (*meta.Image, error) {
	if len(p.secrets) == 0 {
		return p.Image, nil
	}
	snapshot, err := openSecrets(p.secrets, secret)
	if err != nil {
		return nil, err
	}
	secrets, err := meta.DecodeSnapshot(snapshot)
	if err != nil {
		return nil, fmt.Errorf("read the users of %s: %w", p.Key, err)
	}
	whole := *p.Image
	whole.Users = secrets.Users
	whole.Tokens = secrets.Tokens
	return &whole, nil
}

func openSecrets(stored []byte, secret string) ([]byte, error) {
	snapshot, err := sealing.Key{Secret: secret, Purpose: purpose}.Open(stored)
	switch {
	case errors.Is(err, sealing.ErrSecretMissing):
		return nil, ErrSecretMissing
	case errors.Is(err, sealing.ErrSecretWrong): // the envelope's checksum rules out damage
		return nil, ErrSecretWrong
	case err != nil:
		return nil, fmt.Errorf("read the users of a restore point: %w", ErrCorrupt)
	}
	return snapshot, nil
}
