package certificate

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"hash"

	"github.com/chronik/chronik/internal/platform/fips"
)

// iterationsMax limits the work that a key file can cause at startup or in a handshake to a few seconds. OpenSSL uses
// 2048 iterations, and careful people a million.
const iterationsMax = 10_000_000

var (
	errScheme = errors.New("it is encrypted in a way that is not supported (PBES2 with PBKDF2 and AES-CBC is); " +
		"encrypt it again with `openssl pkcs8 -topk8 -v2 aes256`")
	errPassword = errors.New("the password is wrong")
	errDamaged  = errors.New("it is damaged; export it again")
)

// encryptedKey is PKCS#8's EncryptedPrivateKeyInfo (RFC 5958, section 3).
type encryptedKey struct {
	Scheme pkix.AlgorithmIdentifier
	Data   []byte
}

// pbes2 is the object identifier of PBES2.
const pbes2 = "1.2.840.113549.1.5.13"

// derivedScheme is PBES2-params or PBMAC1-params (RFC 8018, appendices A.4 and A.5).
type derivedScheme struct{ Derivation, Scheme pkix.AlgorithmIdentifier }

// pbkdf2Params is PBKDF2-params (RFC 8018, appendix A.2).
type pbkdf2Params struct {
	Salt       []byte
	Iterations int
	KeyBytes   int                      `asn1:"optional"`
	PRF        pkix.AlgorithmIdentifier `asn1:"optional"`
}

// decrypt decrypts a block of the type ENCRYPTED PRIVATE KEY into one of the type PRIVATE KEY.
func decrypt(der []byte, password string) ([]byte, error) {
	var key encryptedKey
	if rest, err := asn1.Unmarshal(der, &key); err != nil || len(rest) > 0 {
		return nil, errDamaged
	}
	plain, err := decryptPBES2(key.Scheme, key.Data, password)
	if err != nil {
		return nil, err
	}
	// With a wrong password the padding looks right once in 256 times, but the key does not parse.
	if _, err := x509.ParsePKCS8PrivateKey(plain); err != nil {
		return nil, errPassword
	}
	return plain, nil
}

func decryptPBES2(scheme pkix.AlgorithmIdentifier, data []byte, password string) ([]byte, error) {
	var params derivedScheme
	var vector []byte
	if scheme.Algorithm.String() != pbes2 || !parameters(scheme, &params) || aesBytes(params.Scheme.Algorithm) == 0 ||
		!parameters(params.Scheme, &vector) || len(vector) != aes.BlockSize {
		return nil, errScheme
	}
	secret, err := derivePBKDF2(params.Derivation, password, aesBytes(params.Scheme.Algorithm))
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, err
	}
	return decryptCBC(block, vector, data)
}

// derivePBKDF2 makes a key of a password. With a size of 0, the parameters give the size.
func derivePBKDF2(derivation pkix.AlgorithmIdentifier, password string, size int) ([]byte, error) {
	const sizeMin, sizeMax = 16, 256 // a shorter key could be guessed, and a longer one multiplies the iterations
	var d pbkdf2Params
	if derivation.Algorithm.String() != "1.2.840.113549.1.5.12" || !parameters(derivation, &d) {
		return nil, errScheme
	}
	prf := pseudorandom(d.PRF.Algorithm)
	if size = cmp.Or(size, d.KeyBytes); prf == nil || size < sizeMin || size > sizeMax {
		return nil, errScheme
	}
	if err := cmp.Or(checkApproved("its PBKDF2", prf), checkIterations(d.Iterations)); err != nil {
		return nil, err
	}
	if len(d.Salt) < fips.SaltBytesMin && fips.Only() { // OpenSSL 3.0 writes eight bytes
		return nil, fips.Refuse(fmt.Sprintf("its salt of %d bytes", len(d.Salt)),
			"use a PEM key without a password, or a PKCS#12 store that keytool of Java 17 or later has written")
	}
	return pbkdf2.Key(prf, password, d.Salt, d.Iterations, size)
}

// checkApproved refuses SHA-1 if only what FIPS 140-3 approves may be used.
func checkApproved(use string, newHash func() hash.Hash) error {
	if newHash().Size() != sha1.Size {
		return nil
	}
	return fips.Refuse(use+" with SHA-1", approvedStore)
}

func checkIterations(n int) error {
	if n < 1 || n > iterationsMax {
		return fmt.Errorf("it takes %d iterations to open, and at most %d are supported; encrypt it again with fewer", n, iterationsMax)
	}
	return nil
}

// decryptCBC decrypts data, and removes its padding.
func decryptCBC(block cipher.Block, vector, data []byte) ([]byte, error) {
	if len(data) == 0 || len(data)%block.BlockSize() != 0 {
		return nil, errDamaged
	}
	plain := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, vector).CryptBlocks(plain, data)
	padding := int(plain[len(plain)-1])
	if padding < 1 || padding > block.BlockSize() {
		return nil, errPassword
	}
	return plain[:len(plain)-padding], nil
}

// parameters reads the parameters of an algorithm.
func parameters(of pkix.AlgorithmIdentifier, to any) bool {
	rest, err := asn1.Unmarshal(of.Parameters.FullBytes, to)
	return err == nil && len(rest) == 0
}

// pseudorandom returns the hash of PBKDF2's HMAC; SHA-1 if none is named.
func pseudorandom(oid asn1.ObjectIdentifier) func() hash.Hash {
	switch oid.String() {
	case "", "1.2.840.113549.2.7":
		return sha1.New
	case "1.2.840.113549.2.8":
		return sha256.New224
	case "1.2.840.113549.2.9":
		return sha256.New
	case "1.2.840.113549.2.10":
		return sha512.New384
	case "1.2.840.113549.2.11":
		return sha512.New
	case "1.2.840.113549.2.12":
		return sha512.New512_224
	case "1.2.840.113549.2.13":
		return sha512.New512_256
	}
	return nil
}

// aesBytes returns the key size of AES-CBC, or 0 for another cipher.
func aesBytes(oid asn1.ObjectIdentifier) int {
	switch oid.String() {
	case "2.16.840.1.101.3.4.1.2":
		return 16
	case "2.16.840.1.101.3.4.1.22":
		return 24
	case "2.16.840.1.101.3.4.1.42":
		return 32
	}
	return 0
}
