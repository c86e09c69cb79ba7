package securitycheck

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"

	saslclient "github.com/twmb/franz-go/pkg/sasl"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/security/sasl"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/config"
	"gregor/internal/login/clientauth"
)

// tryListener connects to a copy of a listener, once for its TLS and once with each mechanism.
func (c *checker) tryListener(ctx context.Context, address config.Listener) (trials []Trial) {
	if c.stores == nil || !c.loginsBuilt {
		return nil
	}
	t := c.newTarget(address)
	if t.certificates != nil {
		trials = append(trials, c.tryTLS(ctx, t))
		if trials[0].Result != succeeded {
			return trials
		}
	}
	if t.logins != nil {
		for _, mechanism := range t.logins.Mechanisms() {
			trials = append(trials, c.tryLogin(ctx, t, mechanism))
		}
	}
	return trials
}

func (c *checker) tryTLS(ctx context.Context, t target) Trial {
	if len(t.certificates.Defects()) > 0 {
		return Trial{"TLS", notTried, "clients would refuse the certificate"}
	}
	trial, _ := c.connect(ctx, t, "TLS", nil)
	switch {
	case trial.Result == failed:
		c.fail(fmt.Errorf("listener %s: a TLS connection fails: %s; check that ssl.enabled.protocols, ssl.cipher.suites "+
			"and ssl.principal.mapping.rules suit its certificate", t.name, trial.Detail))
	case trial.Result == notTried:
	case t.client.Certificates != nil:
		trial.Detail = "with the listener's certificate as the client's"
	case t.certificates.ClientAuth() != tls.NoClientCert:
		trial.Detail = "client certificates were not tried, because the listener's own is not one"
	}
	return trial
}

// tryLogin reports an error only if the failure shows that brokers or all clients would be kept out.
func (c *checker) tryLogin(ctx context.Context, t target, mechanism string) Trial {
	betweenBrokers := t.interBroker && mechanism == c.peerMechanism()
	login, missing := c.credential(t, mechanism, betweenBrokers)
	if login == nil {
		return Trial{mechanism, notTried, missing}
	}
	trial, refused := c.connect(ctx, t, mechanism, login)
	if trial.Result != failed {
		return trial
	}
	text := fmt.Sprintf("listener %s: a login with %s fails: %s", t.name, mechanism, trial.Detail)
	if mechanism != sasl.GSSAPI { // whose errors have their own fix
		text += "; correct the credential in its sasl.jaas.config, or what the listener expects"
	}
	switch _, isSCRAM := scram.Named(mechanism); {
	case isSCRAM && !betweenBrokers: // nobody needs that password, and it may have been changed since
	case isSCRAM && c.conf.InQuorum(): // checkPeerLogin has warned; this copy of the metadata may be old
	case betweenBrokers, refused && mechanism == sasl.GSSAPI:
		add(&c.Errors, text)
	default:
		add(&c.Warnings, text)
	}
	return trial
}

// credential returns a login for a mechanism, or why there is none.
func (c *checker) credential(t target, mechanism string, betweenBrokers bool) (login saslclient.Mechanism, missing string) {
	own, err := t.logins.Client(mechanism)
	switch _, isSCRAM := scram.Named(mechanism); {
	case isSCRAM && c.users == nil:
		return nil, "the users could not be read"
	case isSCRAM && t.logins.SCRAMLogin(mechanism) == nil:
		users, _ := sasl.InitialUsers(c.conf) // loadListeners has reported a mistake
		return firstUser(mechanism, users)
	case mechanism == clientauth.Plain && !betweenBrokers:
		return firstUser(mechanism, t.logins.PlainPasswords())
	case err != nil:
		return nil, noCredential
	case mechanism == sasl.GSSAPI && !slices.Contains(c.acceptedByKDC, t.name): // more attempts could lock the account
		return nil, "the login at the KDC has failed"
	}
	return own, ""
}

const noCredential = "the settings have no credential for it"

func firstUser(mechanism string, passwords map[string]string) (login saslclient.Mechanism, missing string) {
	for _, user := range slices.Sorted(maps.Keys(passwords)) {
		options := map[string]string{"username": user, "password": passwords[user]}
		if login, err := clientauth.ParsePassword(mechanism, options).SASL(); err == nil {
			return login, ""
		}
	}
	return nil, noCredential
}

// connect makes one connection, with a login unless that is nil. Refused says that the listener has caused the failure.
func (c *checker) connect(ctx context.Context, t target, with string, login saslclient.Mechanism) (_ Trial, refused bool) {
	server, err := startTrialServer(c.conf, t)
	if err != nil {
		return Trial{with, notTried, err.Error()}, false
	}
	security := new(peers.Security)
	if t.client != nil {
		security.TLS = func(string) (*tls.Config, error) { return t.client, nil }
	}
	if login != nil {
		security.SASL = func() (saslclient.Mechanism, error) { return login, nil }
	}
	err = server.connectOnce(ctx, t.host, security)
	if failure, ok := errors.AsType[*peers.AuthenticationError](err); ok {
		err = failure.Cause // its advice is about another broker
	}
	switch refusal, user := server.refusal.Load(), server.user.Load(); {
	case err != nil && refusal != nil:
		return Trial{with, failed, (*refusal).Error()}, true
	case err != nil:
		return Trial{with, failed, err.Error()}, false
	case user != nil:
		return Trial{with, succeeded, "as " + *user}, false
	}
	return Trial{With: with, Result: succeeded}, false
}
