package point

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/metadata/meta"
)

// The secrets of a point are a metadata snapshot with only the users and the delegation tokens:
//
//	empty                                              there are none
//	0 | snapshot                                       without remote.restore.secret.key
//	1 | salt, 16 | nonce, 12 | snapshot | tag, 16      AES-256-GCM, with a key by HKDF-SHA-256 from the secret and the salt
const (
	inClear   = 0
	encrypted = 1
	saltBytes = 16
	keyBytes  = 32
)

// The errors of WithSecrets.
var (
	ErrSecretMissing = errors.New("the users in the restore point are encrypted: set remote.restore.secret.key on all nodes, " +
		"to the value of the cluster that wrote it")
	ErrSecretWrong = errors.New("the users in the restore point are encrypted with another secret: set remote.restore.secret.key " +
		"on all nodes to the value of the cluster that wrote it")
)

func newCipher(secret string, salt []byte) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, []byte(secret), salt, "chronik restore point", keyBytes)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

func sealSecrets(image *meta.Image, secret string) ([]byte, error) {
	if image.Tokens.Len() == 0 && len(image.Users.Names()) == 0 {
		return nil, nil
	}
	snapshot := meta.EncodeSnapshot(&meta.Image{Version: image.Version, Users: image.Users, Tokens: image.Tokens})
	if secret == "" {
		return append([]byte{inClear}, snapshot...), nil
	}
	sealed := make([]byte, 1+saltBytes)
	sealed[0] = encrypted
	_, _ = rand.Read(sealed[1:]) // never fails
	aead, err := newCipher(secret, sealed[1:])
	if err != nil {
		return nil, fmt.Errorf("encrypt the users: %w", err)
	}
	return aead.Seal(sealed, nil, snapshot, nil), nil
}

// WithSecrets returns the image of a point that was read, with its users and tokens. A secret is needed only if there
// are any, and the cluster that wrote the point had one.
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
	whole.Users, whole.Tokens = secrets.Users, secrets.Tokens
	return &whole, nil
}

func openSecrets(stored []byte, secret string) ([]byte, error) {
	switch {
	case stored[0] == inClear:
		return stored[1:], nil
	case stored[0] != encrypted || len(stored) < 1+saltBytes:
		return nil, fmt.Errorf("read the users of a restore point: %w", ErrCorrupt)
	case secret == "":
		return nil, ErrSecretMissing
	}
	aead, err := newCipher(secret, stored[1:1+saltBytes])
	if err != nil {
		return nil, fmt.Errorf("decrypt the users: %w", err)
	}
	snapshot, err := aead.Open(nil, nil, stored[1+saltBytes:], nil)
	if err != nil {
		return nil, ErrSecretWrong // the envelope's checksum rules out damage
	}
	return snapshot, nil
}
