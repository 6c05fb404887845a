package certificate

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/chronik/chronik/internal/platform/fips"
)

// Identity is a certificate chain, the owner's certificate first, and its private key. If they
// are in the same file, both have the same Source.
type Identity struct {
	Chain, Key Source
	// Password decrypts an encrypted key, and must be text, not a file. Without it, a key in JKS or PKCS#12 is opened
	// with the store's password.
	Password Source
}

// Load reads and checks an identity. It may be called concurrently.
func (i Identity) Load() (tls.Certificate, error) {
	certificate, err := i.load()
	if err != nil {
		return certificate, err
	}
	return certificate, i.checkKeyApproved(certificate.PrivateKey)
}

// checkKeyApproved refuses a key with which no handshake would succeed if only what FIPS 140-3 approves may be used.
func (i Identity) checkKeyApproved(key crypto.PrivateKey) error {
	const rsaBitsMin, curveBitsMin = 2048, 256
	var bits int
	if k, ok := key.(*rsa.PrivateKey); ok && (k.N.BitLen() < rsaBitsMin || k.N.BitLen()%2 != 0) {
		bits = k.N.BitLen()
	} else if k, ok := key.(*ecdsa.PrivateKey); ok && k.Params().BitSize < curveBitsMin {
		bits = k.Params().BitSize
	} else {
		return nil
	}
	return fips.Refuse(fmt.Sprintf("%s: a key of %d bits", i.Key.where(), bits), "make one with RSA of 2048 bits, or ECDSA on P-256")
}

func (i Identity) load() (tls.Certificate, error) {
	chain, err := i.Chain.read()
	if err != nil {
		return tls.Certificate{}, err
	}
	if isKeystore(chain) {
		return i.fromKeystore(chain)
	}
	key := chain
	if i.Key != i.Chain {
		if key, err = i.Key.read(); err != nil {
			return tls.Certificate{}, err
		}
	}
	if err := i.check(chain, key); err != nil {
		return tls.Certificate{}, err
	}
	if i.Password.Given() {
		if key, err = i.decryptKey(key); err != nil {
			return tls.Certificate{}, err
		}
	}
	certificate, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf(
			"%s: %w; the certificate of the private key comes first, and then those of the authorities that have signed it",
			i.where(), err)
	}
	return certificate, nil
}

// decryptKey decrypts the encrypted key in a PEM text, which must have one.
func (i Identity) decryptKey(text []byte) ([]byte, error) {
	block, text := pem.Decode(text)
	for block != nil && block.Type != encryptedType {
		block, text = pem.Decode(text)
	}
	der, err := decrypt(block.Bytes, i.Password.Text)
	switch {
	case errors.Is(err, errPassword):
		return nil, fmt.Errorf("%s does not decrypt the private key of %s; give the password that it was encrypted with",
			i.Password.Setting, i.Key.where())
	case err != nil:
		return nil, fmt.Errorf("%s: the private key cannot be used: %w", i.Key.where(), err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

func (i Identity) passwordSetting() string { return cmp.Or(i.Password.Setting, "ssl.key.password") }

// where names the settings of the chain and the key, for errors.
func (i Identity) where() string {
	if i.Key == i.Chain {
		return i.Chain.where()
	}
	return i.Chain.where() + " and " + i.Key.where()
}

// check reports what is missing from the PEM texts, more clearly than crypto/tls would.
func (i Identity) check(chain, key []byte) error {
	inChain, inKey := countBlocks(chain), countBlocks(key)
	switch {
	case inChain.blocks == 0:
		return i.Chain.noPEM()
	case inKey.blocks == 0:
		return i.Key.noPEM()
	case inChain.certificates == 0:
		return fmt.Errorf("%s has no certificate; put the certificate chain and its private key there, both in PEM", i.Chain.where())
	case inKey.old:
		return fmt.Errorf("%s: the private key is encrypted in OpenSSL's old way, which is not supported; "+
			"encrypt it again with `openssl pkcs8 -topk8`", i.Key.where())
	case inKey.keys+inKey.encrypted == 0:
		return fmt.Errorf("%s has no private key; put the key of the certificate there, in PEM", i.Key.where())
	case inKey.encrypted > 0 && !i.Password.Given():
		return fmt.Errorf("%s: the private key is encrypted; set %s, or decrypt it with `openssl pkey` and protect the file by its "+
			"permissions", i.Key.where(), i.passwordSetting())
	case inKey.encrypted == 0 && i.Password.Given():
		return fmt.Errorf("%s is given, and the private key of %s is not encrypted; leave the password out",
			i.Password.Setting, i.Key.where())
	}
	return nil
}

func (s Source) noPEM() error {
	return fmt.Errorf("%s holds no PEM, which is text that begins with -----BEGIN, and is not a JKS or PKCS#12 store; "+
		"export it again in one of these formats", s.where())
}

// encryptedType is the PEM block type of an encrypted PKCS#8 key.
const encryptedType = "ENCRYPTED PRIVATE KEY"

// blockCounts counts the blocks of a PEM text.
type blockCounts struct {
	blocks, certificates int
	keys, encrypted      int  // keys that are not encrypted, and those encrypted in PKCS#8
	old                  bool // there is a key that is encrypted in OpenSSL's older format
}

// countBlocks counts the blocks of a PEM text. Text between them, such as openssl's comments, is ignored.
func countBlocks(text []byte) blockCounts {
	var c blockCounts
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			return c
		}
		c.blocks++
		switch {
		case block.Type == "CERTIFICATE":
			c.certificates++
		case block.Type == encryptedType:
			c.encrypted++
		case block.Headers["DEK-Info"] != "":
			c.old = true
		case strings.HasSuffix(block.Type, "PRIVATE KEY"):
			c.keys++
		}
	}
}

// certificateStart matches the first line of a certificate, also of one that certificatesOfPEM passes over.
var certificateStart = regexp.MustCompile(`-----BEGIN [A-Z0-9 ]*CERTIFICATE-----`)

// certificatesOfPEM returns the certificates of a PEM text, in DER.
func certificatesOfPEM(text []byte) [][]byte {
	var all [][]byte
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			all = append(all, block.Bytes)
		}
	}
	return all
}
