package connect

import (
	"context"
	"errors"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/internal/login/clientauth"
	"gregor/internal/login/lockout"
)

// guardedLogin keeps franz-go from trying a refused password at every seed, and again for as long as a command runs.
type guardedLogin struct{ clientauth.Guarded }

func newGuardedLogin(mechanism sasl.Mechanism) guardedLogin {
	return guardedLogin{clientauth.Guarded{Mechanism: mechanism, Guard: new(lockout.Guard)}}
}

// Authenticate implements sasl.Mechanism.
func (l guardedLogin) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	if err := l.Guard.Check(l.LoginAt(address)); err != nil {
		return nil, nil, err
	}
	return l.Mechanism.Authenticate(ctx, address)
}

// OnBrokerConnect implements kgo.HookBrokerConnect, whose error includes that of the login.
func (l guardedLogin) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	login := l.LoginAt(net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port))))
	switch {
	case err == nil:
		l.Guard.Accepted(login)
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		l.Guard.Refused(login, err)
	}
}
