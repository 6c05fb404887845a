package certificate

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/binary"
	"fmt"
	"hash"
	"slices"
	"unicode/utf16"
)

// The purposes of a derived key (RFC 7292, appendix B.3).
const (
	forCipher = 1
	forVector = 2
	forMAC    = 3
)

// pkcs12Password is a password in the two forms that the schemes of PKCS#12 take.
type pkcs12Password struct {
	text string // for the schemes of PKCS#5
	bmp  []byte // for its own: UTF-16, big-endian, with a zero at the end
}

// formsOf returns the ways in which programs encode a password. Some write the empty one without the zero.
func formsOf(text string) []pkcs12Password {
	var bmp []byte
	for _, unit := range utf16.Encode([]rune(text + "\x00")) {
		bmp = binary.BigEndian.AppendUint16(bmp, unit)
	}
	if text == "" {
		return []pkcs12Password{{bmp: bmp}, {}}
	}
	return []pkcs12Password{{text, bmp}}
}

// pbeParams is pkcs-12PbeParams (appendix C).
type pbeParams struct {
	Salt       []byte
	Iterations int
}

// derive makes a key of a password (appendix B.2).
func (p pkcs12Password) derive(h hash.Hash, params pbeParams, purpose byte, size int) (key []byte) {
	v := h.BlockSize()
	inBlocks := func(b []byte) []byte { return bytes.Repeat(b, v/max(len(b), 1)+2)[:(len(b)+v-1)/v*v] }
	input := slices.Concat(inBlocks(params.Salt), inBlocks(p.bmp))
	for len(key) < size {
		digest := append(bytes.Repeat([]byte{purpose}, v), input...)
		for range params.Iterations {
			h.Reset()
			h.Write(digest)
			digest = h.Sum(digest[:0])
		}
		key = append(key, digest...)
		for block := range slices.Chunk(input, v) { // add the repeated digest and 1, as big-endian numbers
			sum := 1
			for i := v - 1; i >= 0; i-- {
				sum += int(block[i]) + int(digest[i%len(digest)])
				block[i], sum = byte(sum), sum>>8
			}
		}
	}
	return key[:size]
}

// decrypt decrypts a key or a list of bags.
func (p pkcs12Password) decrypt(scheme pkix.AlgorithmIdentifier, data []byte) ([]byte, error) {
	if scheme.Algorithm.String() == pbes2 {
		return decryptPBES2(scheme, data, p.text)
	}
	return p.decryptLegacy(scheme, data)
}

// macData is MacData (section 4).
type macData struct {
	MAC struct {
		Scheme pkix.AlgorithmIdentifier
		Digest []byte
	}
	Salt       []byte
	Iterations int `asn1:"optional,default:1"`
}

// verify checks the MAC of a store's content. It returns errPassword if that differs.
func (p pkcs12Password) verify(m *macData, content []byte) error {
	newHash, key, err := p.macKey(m)
	if err != nil {
		return err
	}
	mac := hmac.New(newHash, key)
	mac.Write(content)
	if !hmac.Equal(mac.Sum(nil), m.MAC.Digest) {
		return errPassword
	}
	return nil
}

func (p pkcs12Password) macKey(m *macData) (newHash func() hash.Hash, key []byte, err error) {
	switch m.MAC.Scheme.Algorithm.String() {
	case "1.2.840.113549.1.5.14": // PBMAC1 (RFC 9579)
		var params derivedScheme
		if !parameters(m.MAC.Scheme, &params) || pseudorandom(params.Scheme.Algorithm) == nil {
			return nil, nil, errScheme
		}
		if err := checkApproved("its MAC", pseudorandom(params.Scheme.Algorithm)); err != nil {
			return nil, nil, err
		}
		key, err = derivePBKDF2(params.Derivation, p.text, 0)
		return pseudorandom(params.Scheme.Algorithm), key, err
	case "1.3.14.3.2.26":
		newHash = sha1.New
	case "2.16.840.1.101.3.4.2.1":
		newHash = sha256.New
	case "2.16.840.1.101.3.4.2.2":
		newHash = sha512.New384
	case "2.16.840.1.101.3.4.2.3":
		newHash = sha512.New
	case "2.16.840.1.101.3.4.2.4":
		newHash = sha256.New224
	case "2.16.840.1.101.3.4.2.5":
		newHash = sha512.New512_224
	case "2.16.840.1.101.3.4.2.6":
		newHash = sha512.New512_256
	default:
		return nil, nil, fmt.Errorf("its MAC %s is neither SHA-1 nor of the SHA-2 family", m.MAC.Scheme.Algorithm)
	}
	if err := cmp.Or(checkApproved("its MAC", newHash), checkIterations(m.Iterations)); err != nil {
		return nil, nil, err
	}
	return newHash, p.derive(newHash(), pbeParams{m.Salt, m.Iterations}, forMAC, newHash().Size()), nil
}
