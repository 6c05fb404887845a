package kerberos

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	// kdcTimeout is how long one KDC has for an answer before the next is asked.
	kdcTimeout = 3 * time.Second
	// kdcAnswerBytesMax is far above the largest tickets, those of Active Directory.
	kdcAnswerBytesMax = 1 << 20
	// keySetsMax bounds the keys of one version and type that a login tries, since each wrong one counts towards a lockout.
	keySetsMax = 4
)

var (
	errOtherKey      = errors.New("the KDC's answer is for another key; is the keytab outdated?")
	errForeignAnswer = errors.New("the KDC's answer does not belong to the request")
)

// ticket is a ticket as its client has it.
type ticket struct {
	messages.Ticket
	client          Name
	key             types.EncryptionKey
	ends, renewTill time.Time
}

func (t *ticket) isValid() bool { return t != nil && time.Now().Before(t.ends) }

// grants returns the realm that takes a ticket-granting ticket.
func (t *ticket) grants() string { return t.SName.NameString[1] }

// requestOptions returns what the library puts into requests.
func requestOptions(keyTypes []int32) *config.Config {
	return &config.Config{LibDefaults: config.LibDefaults{
		KDCDefaultOptions: types.NewKrbFlags(), NoAddresses: true, TicketLifetime: 24 * time.Hour,
		DefaultTktEnctypeIDs: keyTypes, DefaultTGSEnctypeIDs: keyTypes,
	}}
}

// logIn gets a ticket-granting ticket with the newest of a client's keys. A keytab may have several of that version and
// of one type, as when the principal was made anew, or the salt was not known. They are tried from the last.
func (c *Conf) logIn(ctx context.Context, client Name, keys []Key) (t *ticket, err error) {
	var sets [keySetsMax]map[int32]types.EncryptionKey
	for _, k := range slices.Backward(keys) {
		at := slices.IndexFunc(sets[:], func(set map[int32]types.EncryptionKey) bool {
			return set[k.Type].KeyValue == nil || bytes.Equal(set[k.Type].KeyValue, k.Value)
		})
		if at < 0 || k.Version != keys[0].Version || !slices.Contains(aesTypes(), k.Type) {
			continue
		}
		if sets[at] == nil {
			sets[at] = map[int32]types.EncryptionKey{}
		}
		sets[at][k.Type] = k.encryptionKey()
	}
	err = checkAES("its key", keys[0].Type) // the result if none is usable
	for _, set := range sets {
		if set == nil {
			break
		}
		if t, err = c.logInBy(ctx, client, set); !errors.Is(err, errOtherKey) && !isRefusal(err, errorcode.KDC_ERR_PREAUTH_FAILED) {
			break
		}
	}
	return t, err
}

func (c *Conf) logInBy(ctx context.Context, client Name, byType map[int32]types.EncryptionKey) (*ticket, error) {
	keyTypes := slices.DeleteFunc(aesTypes(), func(t int32) bool { return byType[t].KeyValue == nil })
	// The KDC also chooses the session key's type from this list, so the other types follow.
	others := slices.DeleteFunc(aesTypes(), func(t int32) bool { return slices.Contains(keyTypes, t) })
	request, err := messages.NewASReqForTGT(client.Realm, requestOptions(slices.Concat(keyTypes, others)), client.principal())
	if err != nil {
		return nil, err
	}
	answer, err := c.ask(ctx, client.Realm, &request)
	if refusal, ok := errors.AsType[*kdcError](err); ok && refusal.ErrorCode == errorcode.KDC_ERR_PREAUTH_REQUIRED {
		if request.PAData, err = timestampBy(byType[preferredType(refusal.EData, keyTypes)]); err == nil {
			answer, err = c.ask(ctx, client.Realm, &request)
		}
	}
	if err != nil {
		return nil, err
	}
	var reply messages.ASRep
	if reply.Unmarshal(answer) != nil {
		return nil, errMalformed
	}
	return openReply(&reply.KDCRepFields, &request.ReqBody, client, byType[reply.EncPart.EType], keyusage.AS_REP_ENCPART)
}

// preferredType returns the first of our key types that a KDC names when it asks for pre-authentication.
func preferredType(hints []byte, ours []int32) int32 {
	var all types.PADataSequence
	_ = all.Unmarshal(hints) // hints are optional
	for _, hint := range all {
		entries, _ := hint.GetETypeInfo2() // others are of no use
		for _, e := range entries {
			if slices.Contains(ours, e.EType) {
				return e.EType
			}
		}
	}
	return ours[0]
}

// timestampBy proves to a KDC that the client has a key.
func timestampBy(key types.EncryptionKey) (types.PADataSequence, error) {
	now, err := types.GetPAEncTSEncAsnMarshalled()
	if err != nil {
		return nil, err
	}
	sealed, err := crypto.GetEncryptedData(now, key, keyusage.AS_REQ_PA_ENC_TIMESTAMP, 0)
	if err != nil {
		return nil, err
	}
	value, err := sealed.Marshal()
	return types.PADataSequence{{PADataType: patype.PA_ENC_TIMESTAMP, PADataValue: value}}, err
}

// wish is what a request with a ticket-granting ticket asks for.
type wish int

const (
	asNamed    wish = iota // a ticket for the service
	orReferral             // that, or one for the realm that has the service's host
	renewal
)

// exchange shows a ticket-granting ticket to the realm that it is for.
func (c *Conf) exchange(ctx context.Context, granting *ticket, service []string, w wish) (*ticket, error) {
	realm, options, wanted := granting.grants(), requestOptions(aesTypes()), Name{Components: service}.principal()
	if w == orReferral { // MIT's KDC refers only with both
		options.LibDefaults.Canonicalize, wanted.NameType = true, nametype.KRB_NT_SRV_HST
	}
	request, err := messages.NewTGSReq(granting.client.principal(), realm, options, granting.Ticket, granting.key, wanted, w == renewal)
	if err != nil {
		return nil, err
	}
	if granting.Realm != granting.client.Realm { // the library takes the ticket's realm for the client's
		if request.PAData[0].PADataValue, err = withClientRealm(request.PAData[0].PADataValue, granting); err != nil {
			return nil, err
		}
	}
	answer, err := c.ask(ctx, realm, &request)
	if err != nil {
		return nil, err
	}
	var reply messages.TGSRep
	if reply.Unmarshal(answer) != nil {
		return nil, errMalformed
	}
	return openReply(&reply.KDCRepFields, &request.ReqBody, granting.client, granting.key, keyusage.TGS_REP_ENCPART_SESSION_KEY)
}

func withClientRealm(message []byte, t *ticket) ([]byte, error) {
	var request messages.APReq
	if err := errors.Join(request.Unmarshal(message), request.DecryptAuthenticator(t.key)); err != nil {
		return nil, err
	}
	request.Authenticator.CRealm = t.client.Realm
	request, err := messages.NewAPReq(t.Ticket, t.key, request.Authenticator)
	if err != nil {
		return nil, err
	}
	return request.Marshal()
}

// openReply checks that a KDC's reply answers our request, and returns its ticket (RFC 4120, sections 3.1.5 and 3.3.4).
// Nothing protects the names in a first request, so on its way it can become one for a service whose key another has.
func openReply(reply *messages.KDCRepFields, asked *messages.KDCReqBody, client Name, key types.EncryptionKey, usage uint32) (*ticket, error) {
	plain, err := decrypt(reply.EncPart, key, usage)
	if err != nil {
		return nil, errOtherKey
	}
	var part messages.EncKDCRepPart
	if part.Unmarshal(plain) != nil || len(part.SName.NameString) != 2 {
		return nil, errMalformed
	}
	service, wanted := nameOf(part.SName, part.SRealm), nameOf(asked.SName, asked.Realm)
	if usage != keyusage.AS_REP_ENCPART && service.Components[0] == grantingService { // a referral to another realm
		wanted.Components = service.Components
	}
	if part.Nonce != asked.Nonce || !service.is(wanted) || !part.SName.Equal(reply.Ticket.SName) ||
		!client.is(nameOf(reply.CName, reply.CRealm)) {
		return nil, errForeignAnswer
	}
	return &ticket{reply.Ticket, nameOf(reply.CName, reply.CRealm), part.Key, part.EndTime, part.RenewTill},
		checkAES("the session key", part.Key.KeyType)
}

// kdcError is a KDC's refusal.
type kdcError messages.KRBError

func (e *kdcError) Error() string {
	said := "the KDC says " + errorcode.Lookup(e.ErrorCode)
	switch e.ErrorCode {
	case errorcode.KDC_ERR_PREAUTH_FAILED:
		return said + "; is the keytab outdated?"
	case errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN:
		return said + "; check sasl.kerberos.service.name, and name the broker as its principal does"
	}
	return said
}

// ask sends a request to the KDCs of a realm, until one answers.
func (c *Conf) ask(ctx context.Context, realm string, request interface{ Marshal() ([]byte, error) }) (answer []byte, err error) {
	message, err := request.Marshal()
	if err != nil {
		return nil, err
	}
	err = errors.New("krb5.conf names none in [realms]")
	for _, address := range c.kdcsOf(ctx, realm) {
		if answer, err = roundTrip(ctx, address, message); err != nil {
			continue
		}
		var refusal messages.KRBError
		if refusal.Unmarshal(answer) == nil {
			return nil, (*kdcError)(&refusal)
		}
		return answer, nil
	}
	return nil, fmt.Errorf("no KDC of %.200q answers over TCP: %w", realm, err)
}

func (c *Conf) kdcsOf(ctx context.Context, realm string) (addresses []string) {
	for _, address := range c.KDCs[realm] {
		address = strings.TrimPrefix(address, "tcp/")
		if _, _, err := net.SplitHostPort(address); err != nil {
			address = net.JoinHostPort(strings.Trim(address, "[]"), "88")
		}
		addresses = append(addresses, address)
	}
	if addresses == nil && c.LookUpKDCs {
		_, records, _ := net.DefaultResolver.LookupSRV(ctx, "kerberos", "tcp", realm+".") // without any, krb5.conf must name one
		for _, r := range records {
			addresses = append(addresses, net.JoinHostPort(r.Target, strconv.Itoa(int(r.Port))))
		}
	}
	return addresses
}

// roundTrip exchanges messages that follow their length in four bytes (RFC 4120, section 7.2.2).
func roundTrip(ctx context.Context, address string, message []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, kdcTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	if _, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...)); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size > kdcAnswerBytesMax {
		return nil, fmt.Errorf("%s is no KDC", address)
	}
	answer := make([]byte, size)
	_, err = io.ReadFull(conn, answer)
	return answer, err
}
