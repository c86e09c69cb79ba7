package listeners

import (
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/security/authn"
	"gregor/broker/internal/security/sasl"
	"gregor/broker/internal/security/tlsconfig"
	"gregor/internal/config"
	"gregor/internal/problem"
)

// TLS returns the certificates of the listeners. It is empty before Open.
func (s *Set) TLS() *tlsconfig.Set { return s.tls }

func (s *Set) certificateProblems() []problem.Problem {
	if live := s.cluster.Snapshot(); live != nil {
		return s.tls.Problems(live.Self)
	}
	return nil
}

func (s *Set) revocationProblems() []problem.Problem {
	live, err := s.cluster.Snapshot(), s.tls.RevocationError()
	if live == nil || err == nil {
		return nil
	}
	return []problem.Problem{{
		Kind: problem.RevocationList, Subject: problem.Broker(live.Self),
		Cause: fmt.Sprintf("broker %d keeps its previous revocation lists: %v", live.Self, err),
	}}
}

// SASL returns the mechanisms of the listeners. It has no listeners before Open.
func (s *Set) SASL() *sasl.Set { return s.sasl }

// Close stops the background jobs, and ends logins that wait for an identity provider.
func (s *Set) Close() {
	s.stop()
	s.sasl.Close()
	s.running.Wait()
}

// plan is a configuration whose key stores and JAAS settings have been read.
type plan struct {
	conf       *config.Server
	tls        *tlsconfig.Update
	commitSASL func()
}

// prepare changes nothing.
func (s *Set) prepare(conf *config.Server) (p plan, err error) {
	p.conf = conf
	if p.tls, err = s.tls.Prepare(conf); err == nil {
		p.commitSASL, err = s.sasl.Prepare(conf)
	}
	return p, err
}

func (s *Set) commit(p plan) {
	p.tls.Commit()
	p.commitSASL()
	s.secured.Store(true)
	if s.sasl.HasKeys() {
		s.refreshing.Do(func() { s.running.Go(s.refreshKeys) })
	}
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// keysInterval is how often the age of the identity providers' keys is checked.
const keysInterval = 10 * time.Second

func (s *Set) refreshKeys() {
	s.jobs.Job(jobs.Spec{
		Kind: problem.StaleOAuthKeys, Symptom: "the identity provider's keys cannot be fetched, so the earlier ones stay in use",
		Fix: "check the provider, its certificate and sasl.oauthbearer.jwks.endpoint.url before you restart the broker",
	}).Run(s.life, jobs.Every(keysInterval), s.sasl.RefreshKeys)
}

// Validate returns the error of Change for settings that cannot secure the listeners. It binds nothing.
func (s *Set) Validate(next *config.Server) error {
	_, err := s.prepareChange(next)
	return err
}

// prepareChange is prepare for a running broker, whose listeners keep their protocols and lose no protection.
func (s *Set) prepareChange(next *config.Server) (p plan, err error) {
	for _, l := range *s.bound.Load() {
		stays := slices.ContainsFunc(next.Listeners, func(n config.Listener) bool { return n.Name == l.Name })
		if stays && next.Protocol(l.Name) != l.protocol {
			return p, kafkaerr.New(kerr.InvalidRequest, "Security protocol cannot be updated for existing listener %s; "+
				"add a listener of another name, or change the broker's file and restart it.", l.Name)
		}
	}
	if err = next.CheckProtectionKept(s.settings()); err == nil {
		p, err = s.prepare(next)
	}
	if err != nil {
		return p, kafkaerr.New(kerr.InvalidRequest, "%s", err)
	}
	return p, nil
}

// newListener returns a listener that is not bound yet.
func (s *Set) newListener(p plan, address config.Listener) listener {
	l := listener{Listener: address, protocol: p.conf.Protocol(address.Name)}
	if l.protocol == config.ProtocolPlaintext {
		return l
	}
	l.authn = &authn.Listener{Name: l.Name, PeerUser: s.PeerUser, Settings: s.settings, Audit: s.audit, Now: s.now}
	if l.protocol.TLS() {
		l.authn.Certificates = p.tls.Listener(l.Name)
	}
	if l.protocol.SASL() {
		l.authn.Mechanisms = currentMechanisms{s.sasl, l.Name}
	}
	l.protection = l.authn.Protection()
	return l
}

// currentMechanisms follows the changes of a listener's SASL settings. While the listener is being added or removed it
// has no mechanisms, so nobody can log in.
type currentMechanisms struct {
	set      *sasl.Set
	listener string
}

func (m currentMechanisms) Mechanisms() []string {
	if l := m.set.Listener(m.listener); l != nil {
		return l.Mechanisms()
	}
	return nil
}

func (m currentMechanisms) Begin(mechanism string) (sasl.Exchange, bool) {
	if l := m.set.Listener(m.listener); l != nil {
		return l.Begin(mechanism)
	}
	return nil, false
}

// isOpen reports whether clients on other machines get in without authentication.
func (l listener) isOpen(conf *config.Server) bool {
	tcp, ok := l.addr.(*net.TCPAddr)
	return !(ok && tcp.IP.IsLoopback()) && !conf.Authenticates(l.Name)
}

func (s *Set) warnOfOpen(bound []listener, conf *config.Server) {
	what := "read, write and delete everything"
	if conf.Lookup("", "", "authorizer.class.name").Value != "" {
		what = "do whatever User:ANONYMOUS may"
	}
	for _, l := range bound {
		if l.isOpen(conf) {
			what := what
			if l.Name == conf.InterBrokerListener && conf.InQuorum() && !conf.Authorization.Enabled {
				what += ", and change the cluster's metadata"
			}
			s.logger.Warn("listener without authentication: whoever can reach it can "+what, "listener", l.Name,
				"address", l.addr.String(), "fix", "run gregor security init for the settings of a SASL_SSL listener")
		}
	}
}

// Stats describes the security of one listener.
type Stats struct {
	Name     string
	Protocol config.SecurityProtocol
	// Open reports whether clients on other machines get in without authentication.
	Open bool
	authn.Stats
}

// Stats describes all listeners, in the order of the configuration.
func (s *Set) Stats() []Stats {
	var all []Stats
	for _, l := range *s.bound.Load() {
		st := Stats{Name: l.Name, Protocol: l.protocol, Open: l.isOpen(s.settings())}
		if l.authn != nil {
			st.Stats = l.authn.Stats()
		}
		all = append(all, st)
	}
	return all
}
