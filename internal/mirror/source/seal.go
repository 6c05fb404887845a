package source

import (
	"encoding/json"
	"errors"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/security/sealing"
)

// purpose separates the key for mirror logins from other keys that are derived from the same secret.
const purpose = "chronik mirror login"

// The errors of Seal and Open.
var (
	ErrKeyMissing = errors.New("the source's login has a secret, which is only stored encrypted: " +
		"set mirror.secret.key to the same random text on all nodes, and restart them")
	ErrKeyWrong = errors.New("the source's login is encrypted with another key: set the same mirror.secret.key on all nodes, " +
		"or give the login again with chronik mirror update NAME --source-config FILE")
	errDamaged = errors.New("the source's stored login cannot be read: give it again with chronik mirror update NAME --source-config FILE")
)

// Seal encodes a login as JSON for the metadata. If the login contains a secret, Seal encrypts it with key, the value
// of mirror.secret.key. An empty login becomes nil.
func Seal(key string, login mirrorjob.Login) ([]byte, error) {
	if len(login) == 0 {
		return nil, nil
	}
	text, err := json.Marshal(login)
	switch brokers, registry := splitLogin(login); {
	case err != nil:
		return nil, err
	case !client.HasSecrets(brokers) && !client.HasSecrets(registry):
		return sealing.Clear(text), nil
	case key == "":
		return nil, ErrKeyMissing
	}
	return sealing.Key{Secret: key, Purpose: purpose}.Seal(text)
}

// Open decodes a login from the metadata, and decrypts it with key if it is encrypted.
func Open(key string, sealed []byte) (login mirrorjob.Login, err error) {
	if len(sealed) == 0 {
		return nil, nil
	}
	switch text, err := (sealing.Key{Secret: key, Purpose: purpose}).Open(sealed); {
	case errors.Is(err, sealing.ErrSecretMissing):
		return nil, ErrKeyMissing
	case errors.Is(err, sealing.ErrSecretWrong):
		return nil, ErrKeyWrong
	case err != nil || json.Unmarshal(text, &login) != nil:
		return nil, errDamaged
	}
	return login, nil
}
