package clientauth

import (
	"context"

	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/internal/login/lockout"
)

// Guarded is a mechanism that pauses after a broker has refused it. A sasl.Mechanism is not told of a refusal, so
// package peers runs each exchange through Try.
type Guarded struct {
	sasl.Mechanism
	Guard      *lockout.Guard
	OwnCluster bool // the login is that of one broker at the others
}

// Try runs the exchange with a broker, unless the login is paused.
func (g Guarded) Try(ctx context.Context, address string, exchange lockout.Attempt) error {
	return g.Guard.Try(ctx, g.LoginAt(address), exchange)
}

// LoginAt chooses the policy for a broker.
func (g Guarded) LoginAt(address string) lockout.Login {
	switch {
	case g.OwnCluster:
		return lockout.Login{Policy: lockout.Essential, Server: address}
	case g.Name() == Plain: // brokers often pass this password on to LDAP
		return lockout.Login{Policy: lockout.Account}
	}
	return lockout.Login{Policy: lockout.Remote, Server: address}
}
