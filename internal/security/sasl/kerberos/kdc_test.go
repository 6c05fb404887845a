package kerberos

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// grant is what a KDC issues, whatever it was asked for. Without a service it says that it knows none.
type grant struct {
	client, service string
	nonceOffset     int
}

// reply answers an AS-REQ or a TGS-REQ, with key as the client's key and as every session key.
func (g grant) reply(request []byte, key types.EncryptionKey) ([]byte, error) {
	if g.service == "" {
		unknown := messages.NewKRBError(types.NewPrincipalName(1, "unknown"), "A", errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN, "")
		return unknown.Marshal()
	}
	var first messages.ASReq
	var next messages.TGSReq
	isFirst, usage := next.Unmarshal(request) != nil, uint32(keyusage.TGS_REP_ENCPART_SESSION_KEY)
	nonce := next.ReqBody.Nonce
	if isFirst && first.Unmarshal(request) == nil {
		nonce, usage = first.ReqBody.Nonce, keyusage.AS_REP_ENCPART
	}
	r := messages.KDCRepFields{PVNO: iana.PVNO, MsgType: msgtype.KRB_TGS_REP, Ticket: messages.Ticket{TktVNO: iana.PVNO}}
	r.CName, r.CRealm = types.ParseSPNString(g.client)
	r.Ticket.SName, r.Ticket.Realm = types.ParseSPNString(g.service)
	now := time.Now().UTC()
	plain, err := (&messages.EncKDCRepPart{Key: key, Nonce: nonce + g.nonceOffset, Flags: types.NewKrbFlags(), AuthTime: now,
		EndTime: now.Add(time.Hour), SRealm: r.Ticket.Realm, SName: r.Ticket.SName}).Marshal()
	if err == nil {
		r.EncPart, err = crypto.GetEncryptedData(plain, key, usage, 0)
	}
	if err != nil {
		return nil, err
	}
	if isFirst {
		r.MsgType = msgtype.KRB_AS_REP
		return (&messages.ASRep{KDCRepFields: r}).Marshal()
	}
	return (&messages.TGSRep{KDCRepFields: r}).Marshal()
}

// startKDC returns the address of a KDC that answers each request with the next grant.
func startKDC(t *testing.T, key types.EncryptionKey, grants []grant) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		defer listener.Close()
		for _, g := range grants {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			var size uint32
			binary.Read(conn, binary.BigEndian, &size)
			request, _ := io.ReadAll(io.LimitReader(conn, int64(size)))
			answer, _ := g.reply(request, key)
			conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(answer))), answer...))
			conn.Close()
		}
	}()
	return listener.Addr().String()
}

func TestOnlyTheTicketThatWasAskedForIsTaken(t *testing.T) {
	key := Key{Type: etypeID.AES256_CTS_HMAC_SHA1_96, Value: make([]byte, 32)}
	fetch := func(grants ...grant) error {
		kdc := []string{startKDC(t, key.encryptionKey(), grants)}
		i := &Initiator{Conf: Conf{KDCs: map[string][]string{"A": kdc, "B": kdc}}, Service: "kafka", Client: &Name{[]string{"alice"}, "A"},
			Keys: func() ([]Key, error) { return []Key{key}, nil }}
		_, _, err := i.Start(t.Context(), "h")
		return err
	}
	granting := grant{"alice@A", "krbtgt/A@A", 0}
	require.NoError(t, fetch(granting, grant{"Alice@A", "KAFKA/h@A", 0}))
	require.NoError(t, fetch(granting, grant{"alice@A", "krbtgt/B@A", 0}, grant{"alice@A", "kafka/h@B", 0}))
	for _, grants := range [][]grant{
		{{"alice@A", "http/A@A", 0}},
		{{"alice@A", "krbtgt/B@A", 0}},
		{{"bob@A", "krbtgt/A@A", 0}},
		{{"alice@A", "krbtgt/A@A", 1}},
		{granting, {"alice@A", "kafka/other@A", 0}},
		{granting, {"alice@A", "kafka/h@B", 0}},
		{granting, {"alice@B", "kafka/h@A", 0}},
	} {
		says(t, fetch(grants...), "does not belong to the request")
	}
}

func TestTheWayToAnotherRealmIsFound(t *testing.T) {
	key := Key{Type: etypeID.AES256_CTS_HMAC_SHA1_96, Value: make([]byte, 32)}
	// Each service is the next answer of the KDCs, which fails unless it is of the realm that was asked.
	fetch := func(lines string, services ...string) error {
		grants := []grant{{"alice@A", "krbtgt/A@A", 0}}
		for _, service := range services {
			grants = append(grants, grant{"alice@A", service, 0})
		}
		conf, err := ReadConf(certtest.Write(t, t.TempDir(), "krb5.conf", "[libdefaults]\ndns_lookup_kdc = false\n"+lines))
		require.NoError(t, err)
		kdc := []string{startKDC(t, key.encryptionKey(), grants)}
		conf.KDCs = map[string][]string{"A": kdc, "B": kdc, "C": kdc}
		i := &Initiator{Conf: conf, Service: "kafka", Client: &Name{[]string{"alice"}, "A"}, Keys: func() ([]Key, error) { return []Key{key}, nil }}
		_, _, err = i.Start(t.Context(), "h.c")
		return err
	}
	const unknown = ""
	require.NoError(t, fetch("default_realm = B", unknown, "krbtgt/B@A", "kafka/h.c@B"))
	require.NoError(t, fetch("", unknown, "krbtgt/C@A", "kafka/h.c@C"))
	require.NoError(t, fetch("[domain_realm]\n.c = B", "krbtgt/B@A", "krbtgt/C@B", "kafka/h.c@C"))
	require.NoError(t, fetch("[domain_realm]\n.c = C\n[capaths]\nA = {\nC = B\n}", unknown, "krbtgt/B@A", "krbtgt/C@B", "kafka/h.c@C"))
	says(t, fetch("[domain_realm]\n.c = C", unknown), `knows no way to the realm "C"`)
	says(t, fetch("[domain_realm]\n.c = A", slices.Repeat([]string{"krbtgt/B@A", "krbtgt/A@B"}, referralsMax)...), "refer to each other")
}
