package kerberos

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Acceptor is the server side. It is immutable. It reads the keytab for each login, so new keys count at once.
type Acceptor struct {
	Keytab string
	// Principal is the one that tickets must be for. If it is nil, they may be for any host of Service.
	Principal *Name
	Service   string
	Rules     *Rules
	ClockSkew time.Duration
}

// Check reports why no client could log in with the keytab as it is now.
func (a *Acceptor) Check() error {
	_, err := a.keys()
	return err
}

func (a *Acceptor) keys() ([]Key, error) { return readKeys(a.Keytab, a.described(), a.serves) }

func (a *Acceptor) serves(n Name) bool {
	if a.Principal != nil {
		return a.Principal.is(n)
	}
	return len(n.Components) == 2 && strings.EqualFold(n.Components[0], a.Service)
}

func (a *Acceptor) described() string {
	if a.Principal != nil {
		return a.Principal.String()
	}
	return a.Service + "/*"
}

// Accepted is a client whose ticket is valid. It has authenticated once Finish has succeeded.
type Accepted struct {
	Client string // the principal; it is also set with an error, if the ticket is authentic
	User   string
	Reply  []byte // the first message to the client; nil unless it has asked for mutual authentication
	Offer  []byte // the next

	client signer
}

// Accept handles a client's first message (RFC 4120, section 3.2.3). Its errors are for the operator only.
func (a *Acceptor) Accept(token []byte, replays *Replays) (result Accepted, err error) {
	defer catch(&err)
	err = a.accept(token, replays, &result)
	return result, err
}

func (a *Acceptor) accept(token []byte, replays *Replays, result *Accepted) error {
	message, err := unframe(kindRequest, token)
	if err != nil {
		return err
	}
	var request messages.APReq
	if request.Unmarshal(message) != nil {
		return errMalformed
	}
	ticket, err := a.open(&request.Ticket)
	if err != nil {
		return err
	}
	client := nameOf(ticket.CName, ticket.CRealm)
	result.Client = client.String()
	proof, err := openAuthenticator(request.EncryptedAuthenticator, ticket)
	if err != nil {
		return err
	}
	made := proof.CTime.Add(time.Duration(proof.Cusec) * time.Microsecond)
	if err := a.checkTimes(ticket, made); err != nil {
		return err
	}
	if result.User, err = a.Rules.User(client); err != nil {
		return err
	}
	if err := replays.admit(request.EncryptedAuthenticator.Cipher, client, made, a.ClockSkew); err != nil {
		return err
	}
	return result.answer(ticket.Key, proof)
}

// open decrypts a ticket. It tries each key of the ticket's version, of which a keytab may have several. If there is
// none, it tries those of other versions: Windows' ktpass often writes a wrong one.
func (a *Acceptor) open(t *messages.Ticket) (*messages.EncTicketPart, error) {
	service, version := nameOf(t.SName, t.Realm), uint32(t.EncPart.KVNO)
	if !a.serves(service) {
		return nil, fmt.Errorf("the ticket is for %.200q, and the listener is %s; check the client's service name, "+
			"and the host name that it connects to", service, a.described())
	}
	if err := checkAES("the ticket", t.EncPart.EType); err != nil {
		return nil, err
	}
	keys, err := a.keys()
	if err != nil {
		return nil, err
	}
	keys = slices.DeleteFunc(keys, func(k Key) bool { return k.Type != t.EncPart.EType || !k.owner.is(service) })
	if len(keys) == 0 {
		return nil, fmt.Errorf("the keytab %s has no key of %.200q with the ticket's encryption type %d", a.Keytab, service, t.EncPart.EType)
	}
	if slices.ContainsFunc(keys, func(k Key) bool { return k.Version == version }) {
		keys = slices.DeleteFunc(keys, func(k Key) bool { return k.Version != version })
	}
	var plain []byte
	for _, key := range keys {
		if plain, err = decrypt(t.EncPart, key.encryptionKey(), keyusage.KDC_REP_TICKET); err == nil {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("the ticket has key version %d, and %s in %s does not decrypt it: the keytab or the ticket is outdated, "+
			"or the ticket is forged", version, keys[0], a.Keytab)
	}
	var ticket messages.EncTicketPart
	if ticket.Unmarshal(plain) != nil {
		return nil, errMalformed
	}
	return &ticket, checkAES("the session key", ticket.Key.KeyType)
}

// openAuthenticator decrypts the proof that the client has the ticket's session key.
func openAuthenticator(part types.EncryptedData, ticket *messages.EncTicketPart) (*types.Authenticator, error) {
	plain, err := decrypt(part, ticket.Key, keyusage.AP_REQ_AUTHENTICATOR)
	if err != nil {
		return nil, errors.New("the authenticator is not encrypted with the ticket's session key")
	}
	var proof types.Authenticator
	switch {
	case proof.Unmarshal(plain) != nil:
		return nil, errMalformed
	case !proof.CName.Equal(ticket.CName) || !strings.EqualFold(proof.CRealm, ticket.CRealm):
		return nil, errors.New("the authenticator names another client than the ticket")
	case proof.Cksum.CksumType != chksumtype.GSSAPI || len(proof.Cksum.Checksum) < contextFlagsEnd:
		return nil, errors.New("the authenticator is not for GSSAPI")
	case len(proof.SubKey.KeyValue) == 0:
		proof.SubKey = ticket.Key
	}
	return &proof, checkAES("the client's subkey", proof.SubKey.KeyType)
}

func (a *Acceptor) checkTimes(ticket *messages.EncTicketPart, made time.Time) error {
	switch now := time.Now(); {
	case now.Sub(made).Abs() > a.ClockSkew:
		return fmt.Errorf("the client's clock differs from the node's by %v, and krb5.conf's clockskew is %v; synchronize the clocks",
			now.Sub(made).Abs().Round(time.Second), a.ClockSkew)
	case ticket.Flags.At(flags.Invalid) != 0 || ticket.StartTime.Sub(now) > a.ClockSkew:
		return fmt.Errorf("the ticket is not valid yet: it starts at %s", ticket.StartTime.UTC().Format(time.RFC3339))
	case now.Sub(ticket.EndTime) > a.ClockSkew:
		return fmt.Errorf("the ticket has expired at %s", ticket.EndTime.UTC().Format(time.RFC3339))
	}
	return nil
}

// answer makes the messages to the client. With mutual authentication the node chooses a new key, so that a recorded
// exchange is useless at any node.
func (r *Accepted) answer(sessionKey types.EncryptionKey, proof *types.Authenticator) (err error) {
	r.client = signer{key: proof.SubKey}
	sequence := proof.SeqNumber
	if binary.LittleEndian.Uint32(proof.Cksum.Checksum[contextFlagsAt:])&contextMutual != 0 {
		r.client, sequence = signer{newKeyLike(proof.SubKey), acceptorSubkey}, 1+rand.Int64N(1<<30)
		r.Reply, err = replyToken(messages.EncAPRepPart{CTime: proof.CTime, Cusec: proof.Cusec, Subkey: r.client.key, SequenceNumber: sequence},
			sessionKey)
		if err != nil {
			return err
		}
	}
	r.Offer, err = signer{r.client.key, r.client.flags | sentByAcceptor}.wrap([]byte(noLayerMessage), sequence)
	return err
}

func replyToken(part messages.EncAPRepPart, sessionKey types.EncryptionKey) ([]byte, error) {
	plain, err := asn1.Marshal(part)
	if err != nil {
		return nil, err
	}
	sealed, err := crypto.GetEncryptedData(asn1tools.AddASNAppTag(plain, asnAppTag.EncAPRepPart), sessionKey, keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, err
	}
	reply, err := asn1.Marshal(messages.APRep{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REP, EncPart: sealed})
	if err != nil {
		return nil, err
	}
	return frame(kindReply, asn1tools.AddASNAppTag(reply, asnAppTag.APREP))
}

// Finish handles the client's answer to Offer. As in Kafka, the authorization id in it has no effect: clients put their
// principal, the broker's, or nothing there, and are always the user of their ticket.
func (r *Accepted) Finish(token []byte) (err error) {
	defer catch(&err)
	return r.client.unwrapLayers(token)
}
