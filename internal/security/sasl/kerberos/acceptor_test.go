package kerberos

import (
	"encoding/binary"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"github.com/chronik/chronik/internal/security/sasl/kerberos/kerberostest"
	"github.com/chronik/chronik/internal/testkit/require"
)

const alice = "alice@" + kerberostest.Realm

func says(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func acceptorOf(t testing.TB, services ...kerberostest.Service) *Acceptor {
	rules, err := ParseRules([]string{"DEFAULT"}, kerberostest.Realm)
	require.NoError(t, err)
	return &Acceptor{Keytab: kerberostest.Keytab(t, services...), Principal: &Name{[]string{"kafka", "h"}, kerberostest.Realm},
		Rules: rules, ClockSkew: defaultClockSkew}
}

// attempt is a first message without mutual authentication, before it is encoded.
type attempt struct {
	service      kerberostest.Service
	client       string
	starts, ends time.Duration // from now
	change       func(*types.Authenticator, *messages.Ticket, *types.EncryptionKey)
}

func (a attempt) token(t testing.TB) []byte {
	ticket, key := a.service.Ticket(t, a.client, time.Now().Add(a.starts), time.Now().Add(a.ends))
	name, realm := types.ParseSPNString(a.client)
	proof, err := types.NewAuthenticator(realm, name)
	require.NoError(t, err)
	proof.Cksum = types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: make([]byte, contextFlagsEnd)}
	if a.change != nil {
		a.change(&proof, &ticket, &key)
	}
	request, err := messages.NewAPReq(ticket, key, proof)
	require.NoError(t, err)
	message, err := request.Marshal()
	require.NoError(t, err)
	token, err := frame(kindRequest, message)
	require.NoError(t, err)
	return token
}

func TestInvalidTicketsAreRefusedWithTheReason(t *testing.T) {
	service := kerberostest.NewService(t, "kafka/h", 1, "one")
	other := kerberostest.NewService(t, "http/h", 1, "one")
	acceptor, replays := acceptorOf(t, service, other), new(Replays)
	f := func(a attempt, want string) {
		t.Helper()
		_, err := acceptor.Accept(a.token(t), replays)
		says(t, err, want)
	}
	type change = func(*types.Authenticator, *messages.Ticket, *types.EncryptionKey)
	changed := func(c change) attempt { return attempt{service, alice, 0, time.Hour, c} }
	proof := func(c func(*types.Authenticator)) attempt {
		return changed(func(p *types.Authenticator, _ *messages.Ticket, _ *types.EncryptionKey) { c(p) })
	}
	ticket := func(c func(*messages.Ticket)) attempt {
		return changed(func(_ *types.Authenticator, t *messages.Ticket, _ *types.EncryptionKey) { c(t) })
	}
	f(attempt{service, alice, -2 * time.Hour, -time.Hour, nil}, "the ticket has expired at ")
	f(attempt{service, alice, time.Hour, 2 * time.Hour, nil}, "not valid yet")
	f(attempt{service, "alice@OTHER.TEST", 0, time.Hour, nil}, "no rule")
	f(attempt{other, alice, 0, time.Hour, nil}, `the ticket is for "http/h@`)
	f(attempt{kerberostest.NewService(t, "kafka/h", 2, "two"), alice, 0, time.Hour, nil}, "key version 2, and version 1 of kafka/h@")
	f(ticket(func(t *messages.Ticket) { t.EncPart.EType = etypeID.RC4_HMAC }), "only AES")
	f(ticket(func(t *messages.Ticket) { t.EncPart.Cipher = []byte{1} }), "does not decrypt")
	f(changed(func(_ *types.Authenticator, _ *messages.Ticket, k *types.EncryptionKey) { *k = newKeyLike(*k) }), "session key")
	f(proof(func(p *types.Authenticator) { p.CTime = p.CTime.Add(time.Hour) }), "clock differs")
	f(proof(func(p *types.Authenticator) { p.CTime = p.CTime.Add(-time.Hour) }), "clock differs")
	f(proof(func(p *types.Authenticator) { p.CRealm = "ADMIN.TEST" }), "another client")
	f(proof(func(p *types.Authenticator) { p.CName.NameString = []string{"admin"} }), "another client")
	f(proof(func(p *types.Authenticator) { p.Cksum.Checksum = []byte{1} }), "not for GSSAPI")
	f(proof(func(p *types.Authenticator) { p.SubKey = types.EncryptionKey{KeyType: 18, KeyValue: []byte{1}} }), "key is unusable")

	valid := attempt{service, alice, time.Minute, -time.Minute, nil}.token(t) // within the clock skew
	if got, err := acceptor.Accept(valid, replays); err != nil || got.User != "alice" || got.Reply != nil {
		t.Fatalf("%+v, %v", got, err)
	}
	_, err := acceptor.Accept(valid, replays)
	says(t, err, "is a replay")
	_, err = acceptor.Accept([]byte(strings.Replace(string(valid), "kafka", "KAFKA", 1)), replays) // that name is not encrypted
	says(t, err, "is a replay")
}

func TestNewKeysCountAtOnce(t *testing.T) {
	old, next := kerberostest.NewService(t, "kafka/h", 1, "one"), kerberostest.NewService(t, "kafka/h", 2, "two")
	acceptor := acceptorOf(t, old)
	f := func(s kerberostest.Service, want bool) {
		t.Helper()
		if _, err := acceptor.Accept(attempt{s, alice, 0, time.Hour, nil}.token(t), new(Replays)); (err == nil) != want {
			t.Errorf("version %d: %v", s.Version, err)
		}
	}
	f(next, false)
	require.NoError(t, os.Rename(kerberostest.Keytab(t, old, next), acceptor.Keytab))
	f(old, true)
	f(next, true)
	require.NoError(t, os.Rename(kerberostest.Keytab(t, next), acceptor.Keytab))
	f(old, false)
}

func TestBothSidesAuthenticate(t *testing.T) {
	service := kerberostest.NewService(t, "kafka/h", 1, "one")
	acceptor, initiator := acceptorOf(t, service), &Initiator{Service: "kafka", Cache: service.Cache(t, alice)}
	client, token, err := initiator.Start(t.Context(), "H.")
	require.NoError(t, err)
	server, err := acceptor.Accept(token, new(Replays))
	require.NoError(t, err)

	another, _, err := initiator.Start(t.Context(), "h")
	require.NoError(t, err)
	another.proof.Cusec = client.proof.Cusec + 1
	_, _, err = another.Challenge(server.Reply)
	says(t, err, "the broker has not proved")

	_, _, err = client.Challenge(server.Reply)
	require.NoError(t, err)
	last, answer, err := client.Challenge(server.Offer)
	if !last || err != nil || server.Finish(answer) != nil {
		t.Fatal(last, err, server.Finish(answer))
	}
	says(t, server.Finish(server.Offer), "no signed wrap token")
	elsewhere, err := acceptor.Accept(token, new(Replays))
	require.NoError(t, err)
	says(t, elsewhere.Finish(answer), "wrong checksum")

	withID, err := server.client.wrap([]byte("\x01\x01\x00\x00kafka@h"), 0)
	require.NoError(t, err)
	require.NoError(t, server.Finish(withID))
	rotated := slices.Concat(withID[:wrapHeaderBytes], withID[len(withID)-12:], withID[wrapHeaderBytes:len(withID)-12])
	rotated[7] = 12
	require.NoError(t, server.Finish(rotated))
	private, err := server.client.wrap([]byte("\x04\x01\x00\x00"), 0)
	require.NoError(t, err)
	says(t, server.Finish(private), "insists on a security layer")
}

func TestFullReplayCacheStaysBoundedAndAdmitsNothingTwice(t *testing.T) {
	var r Replays
	now, busy := time.Now(), Name{Components: []string{"busy"}}
	admit := func(i int, client Name) error {
		return r.admit(binary.BigEndian.AppendUint64(nil, uint64(i)), client, now.Add(time.Duration(i)*time.Microsecond), time.Hour)
	}
	for i := range replaysMax + 10 {
		require.NoError(t, admit(i, busy))
	}
	if len(r.seen) != replaysMax {
		t.Errorf("%d entries", len(r.seen))
	}
	says(t, admit(0, busy), "may be a replay")
	// Ten others cannot all be in its group.
	if !slices.ContainsFunc(strings.Split("abcdefghij", ""), func(name string) bool { return admit(-1, Name{Components: []string{name}}) == nil }) {
		t.Error("others are locked out")
	}
}

func TestAnswerOfAnotherServerIsNotTakenForAKDCs(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	finished := make(chan struct{})
	defer close(finished)
	go func() {
		if conn, err := listener.Accept(); err == nil {
			conn.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
			<-finished
			conn.Close()
		}
	}()
	conf := Conf{KDCs: map[string][]string{"A": {listener.Addr().String()}}}
	_, err = conf.logIn(t.Context(), Name{[]string{"alice"}, "A"}, []Key{{Type: 18, Value: make([]byte, 32)}})
	says(t, err, `no KDC of "A" answers`)
}

// FuzzAcceptor calls what is below catch, so that it finds the library's panics too. The input is tried as each of the
// client's messages, and as the plaintext of an authenticator, which any client with a ticket can choose.
func FuzzAcceptor(f *testing.F) {
	service := kerberostest.NewService(f, "kafka/h", 1, "one")
	acceptor, valid := acceptorOf(f, service), attempt{service, alice, 0, time.Hour, nil}.token(f)
	var request messages.APReq
	message, _ := unframe(kindRequest, valid)
	require.NoError(f, request.Unmarshal(message))
	ticket, err := acceptor.open(&request.Ticket)
	require.NoError(f, err)
	plain, err := decrypt(request.EncryptedAuthenticator, ticket.Key, keyusage.AP_REQ_AUTHENTICATOR)
	require.NoError(f, err)
	last, err := signer{key: ticket.Key}.wrap([]byte(noLayerMessage), 0)
	require.NoError(f, err)
	for _, seed := range [][]byte{valid, plain, last, nil} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		var result Accepted
		if acceptor.accept(input, new(Replays), &result) == nil && result.User != "alice" {
			t.Errorf("accepted %q", result.User)
		}
		_ = signer{key: ticket.Key}.unwrapLayers(input)
		sealed, err := crypto.GetEncryptedData(input, ticket.Key, keyusage.AP_REQ_AUTHENTICATOR, 0)
		require.NoError(t, err)
		if proof, err := openAuthenticator(sealed, ticket); err == nil {
			_ = result.answer(ticket.Key, proof)
		}
	})
}

func TestEachKeyOfTheTicketsVersionIsTried(t *testing.T) {
	first, second := kerberostest.NewService(t, "kafka/h", 1, "one"), kerberostest.NewService(t, "kafka/h", 1, "two")
	acceptor := acceptorOf(t, first, second, kerberostest.NewService(t, "kafka/h", 2, "three"))
	for _, s := range []kerberostest.Service{first, second, kerberostest.NewService(t, "kafka/h", 7, "two")} {
		_, err := acceptor.Accept(attempt{s, alice, 0, time.Hour, nil}.token(t), new(Replays))
		require.NoError(t, err)
	}
	_, err := acceptor.Accept(attempt{kerberostest.NewService(t, "kafka/h", 1, "four"), alice, 0, time.Hour, nil}.token(t), new(Replays))
	says(t, err, "does not decrypt")
}
