package certificate

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
)

// The object identifiers of PKCS#12 (RFC 7292).
const (
	plainContent     = "1.2.840.113549.1.7.1"
	encryptedContent = "1.2.840.113549.1.7.6"
	plainKeyBag      = "1.2.840.113549.1.12.10.1.1"
	encryptedKeyBag  = "1.2.840.113549.1.12.10.1.2"
	certificateBag   = "1.2.840.113549.1.12.10.1.3"
	// trustedAttribute marks what was imported with keytool -importcert. Java trusts no other certificate by itself.
	trustedAttribute = "2.16.840.1.113894.746875.1.1"
	aliasAttribute   = "1.2.840.113549.1.9.20"
	keyIDAttribute   = "1.2.840.113549.1.9.21"
)

// typed is a value with its type: a ContentInfo, a SafeBag or a CertBag. Only a SafeBag has attributes.
type typed struct {
	Type       asn1.ObjectIdentifier
	Value      asn1.RawValue  `asn1:"explicit,tag:0"`
	Attributes []bagAttribute `asn1:"optional,set"`
}

type bagAttribute struct {
	Type   asn1.ObjectIdentifier
	Values []asn1.RawValue `asn1:"optional,set"`
}

func (t *typed) decode(to any) error { return unmarshalBER(t.Value.Bytes, to) }

func (t *typed) isTrusted() bool {
	return slices.ContainsFunc(t.Attributes, func(a bagAttribute) bool { return a.Type.String() == trustedAttribute })
}

// text returns the first value of an attribute, or "".
func (t *typed) text(oid string) string {
	for _, a := range t.Attributes {
		if a.Type.String() == oid && len(a.Values) > 0 {
			text := string(a.Values[0].Bytes)
			_, _ = asn1.Unmarshal(a.Values[0].FullBytes, &text) // an alias is in UTF-16, and an id stays as it is
			return text
		}
	}
	return ""
}

// readBags returns the bags of a store (section 4). As in Java, a store needs no MAC, and one that it has is not
// verified without a password.
func readBags(content []byte, password string) (bags []typed, err error) {
	var store struct {
		Version int
		Content typed
		MAC     macData `asn1:"optional"`
	}
	var covered []byte
	var parts []typed
	if unmarshalBER(content, &store) != nil || store.Content.decode(&covered) != nil || unmarshalBER(covered, &parts) != nil {
		return nil, errBER
	}
	if store.MAC.MAC.Scheme.Algorithm != nil && password != "" {
		if err := formsOf(password)[0].verify(&store.MAC, covered); err != nil {
			return nil, err
		}
	}
	for _, part := range parts {
		some, err := bagsOf(&part, password)
		if err != nil {
			return nil, err
		}
		bags = append(bags, some...)
	}
	return bags, nil
}

func bagsOf(part *typed, password string) (bags []typed, err error) {
	var data []byte
	switch part.Type.String() {
	case plainContent:
		if err = part.decode(&data); err == nil {
			err = unmarshalBER(data, &bags)
		}
	case encryptedContent:
		var encrypted struct { // EncryptedData of PKCS#7
			Version int
			Content struct {
				Type   asn1.ObjectIdentifier
				Scheme pkix.AlgorithmIdentifier
				Data   asn1.RawValue
			}
		}
		if err = part.decode(&encrypted); err == nil {
			data, err = implicitOctets(encrypted.Content.Data)
		}
		if err == nil {
			err = decryptTo(&bags, encrypted.Content.Scheme, data, password)
		}
	default:
		err = fmt.Errorf("it has a part of the type %s, which no password opens", part.Type)
	}
	return bags, err
}

// decryptTo decrypts and decodes a value. With a wrong password the padding may look right, but the value does not parse.
func decryptTo(to any, scheme pkix.AlgorithmIdentifier, data []byte, password string) error {
	for _, form := range formsOf(password) {
		plain, err := form.decrypt(scheme, data)
		switch {
		case err != nil && !errors.Is(err, errPassword):
			return err
		case err == nil && unmarshalBER(plain, to) == nil:
			return nil
		}
	}
	return errPassword
}

// keyOf returns the key of a bag, in PKCS#8.
func keyOf(bag *typed, password string) ([]byte, error) {
	if bag.Type.String() == plainKeyBag {
		return bag.Value.Bytes, nil
	}
	var encrypted encryptedKey
	if err := bag.decode(&encrypted); err != nil {
		return nil, err
	}
	var key struct { // PrivateKeyInfo, without the attributes that may follow
		Version   int
		Algorithm pkix.AlgorithmIdentifier
		Key       []byte
	}
	if err := decryptTo(&key, encrypted.Scheme, encrypted.Data, password); err != nil {
		return nil, err
	}
	return asn1.Marshal(key)
}

// certificateOf returns the certificate of a bag, in DER.
func certificateOf(bag *typed) (der []byte, err error) {
	var inner typed
	if err = bag.decode(&inner); err == nil {
		err = inner.decode(&der)
	}
	return der, err
}
