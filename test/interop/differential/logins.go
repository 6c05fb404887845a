package differential

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

const (
	// scenarioPassword is that of every user.
	scenarioPassword = "secret"
	// strangerPrefix begins the name of a user who connects and does not log in.
	strangerPrefix = "stranger"
	// tokenPrefix begins that of a user who logs in with the token of an earlier answer.
	tokenPrefix = "$"
)

// userLogins holds the connections of a scenario's users to one broker. The user with the empty name uses the broker's
// unauthenticated connection.
type userLogins struct {
	broker *brokerConn
	addr   string
	conns  map[string]net.Conn
}

func (l *userLogins) close() {
	l.broker.close()
	for _, conn := range l.conns {
		conn.Close()
	}
}

// ask sends a request as a user. A connection that was closed is opened anew.
func (l *userLogins) ask(user string, request kmsg.Request) (kmsg.Response, error) {
	if user == "" {
		return l.broker.ask(request)
	}
	if err := l.open(user); err != nil {
		return nil, err
	}
	response, err := rawkafka.Exchange(l.conns[user], request)
	if err != nil {
		l.conns[user].Close()
		delete(l.conns, user)
	}
	if _, unsent := errors.AsType[*net.OpError](err); unsent {
		return nil, rawkafka.ErrClosed
	}
	return response, err
}

// open connects a user who has no connection.
func (l *userLogins) open(user string) error {
	if user == "" || l.conns[user] != nil {
		return nil
	}
	mechanism := plain.Auth{User: user, Pass: scenarioPassword}.AsMechanism()
	if name, byToken := strings.CutPrefix(user, tokenPrefix); byToken {
		token, made := l.broker.answers[name].(*kmsg.CreateDelegationTokenResponse)
		if !made {
			return fmt.Errorf("no token is called %s", name)
		}
		mechanism = scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}.AsSha256Mechanism()
	}
	conn, err := net.Dial("tcp", l.addr)
	if err != nil {
		return err
	}
	if !strings.HasPrefix(user, strangerPrefix) {
		if err := l.logIn(conn, mechanism); err != nil {
			conn.Close()
			return fmt.Errorf("log in at %s as %s: %w", l.addr, user, err)
		}
	}
	l.conns[user] = conn
	return nil
}

func (l *userLogins) logIn(conn net.Conn, mechanism sasl.Mechanism) error {
	response, err := rawkafka.Exchange(conn, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism.Name()})
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(response.(*kmsg.SASLHandshakeResponse).ErrorCode); err != nil {
		return err
	}
	session, message, err := mechanism.Authenticate(context.Background(), l.addr)
	for done := false; err == nil && !done; {
		if response, err = rawkafka.Exchange(conn, &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: message}); err != nil {
			return err
		}
		answer := response.(*kmsg.SASLAuthenticateResponse)
		if err = kerr.ErrorForCode(answer.ErrorCode); err == nil {
			done, message, err = session.Challenge(answer.SASLAuthBytes)
		}
	}
	return err
}
