package source

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/mirrorjob"
)

// A sealed login is empty, or one of these:
//
//	0 | JSON                                      it has no secret
//	1 | salt (16) | nonce (12) | JSON | tag (16)  AES-256-GCM, with a key from HKDF-SHA256
const (
	inClear   = 0
	encrypted = 1
	saltBytes = 16
	keyBytes  = 32
)

// The errors of Seal and Open.
var (
	ErrKeyMissing = errors.New("the source's login has a secret, which is only stored encrypted: " +
		"set mirror.secret.key to the same random text on all nodes, and restart them")
	ErrKeyWrong = errors.New("the source's login is encrypted with another key: set the same mirror.secret.key on all nodes, " +
		"or give the login again with chronik mirror update NAME --source-config FILE")
	errDamaged = errors.New("the source's stored login cannot be read: give it again with chronik mirror update NAME --source-config FILE")
)

// Seal returns a login as the metadata stores it. key is mirror.secret.key, which only a login with a secret needs.
func Seal(key string, login mirrorjob.Login) ([]byte, error) {
	if len(login) == 0 {
		return nil, nil
	}
	text, err := json.Marshal(login)
	switch {
	case err != nil:
		return nil, err
	case !client.HasSecrets(login):
		return append([]byte{inClear}, text...), nil
	}
	sealed := make([]byte, 1+saltBytes)
	sealed[0] = encrypted
	_, _ = rand.Read(sealed[1:]) // never fails
	aead, err := newCipher(key, sealed[1:])
	if err != nil {
		return nil, err
	}
	return aead.Seal(sealed, nil, text, nil), nil
}

// Open is the inverse of Seal.
func Open(key string, sealed []byte) (login mirrorjob.Login, err error) {
	if len(sealed) == 0 {
		return nil, nil
	}
	text := sealed[1:]
	if sealed[0] != inClear {
		if sealed[0] != encrypted || len(text) < saltBytes {
			return nil, errDamaged
		}
		aead, err := newCipher(key, text[:saltBytes])
		if err != nil {
			return nil, err
		}
		if text, err = aead.Open(nil, nil, text[saltBytes:], nil); err != nil {
			return nil, ErrKeyWrong
		}
	}
	if json.Unmarshal(text, &login) != nil {
		return nil, errDamaged
	}
	return login, nil
}

func newCipher(secret string, salt []byte) (cipher.AEAD, error) {
	if secret == "" {
		return nil, ErrKeyMissing
	}
	key, err := hkdf.Key(sha256.New, []byte(secret), salt, "chronik mirror login", keyBytes)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
