package listeners

import (
	"context"
	"fmt"
	"net"
	"slices"

	"gregor/broker/internal/security/sasl"
	"gregor/internal/config"
	"gregor/wire"
)

// OpenInterBroker binds only the inter-broker listener, for a node that needs it to reach its metadata. Dialer works
// from then on. Open must follow once the metadata's settings and users are in effect.
func (s *Set) OpenInterBroker(server *wire.Server) (net.Addr, error) {
	s.server = server
	conf, name := s.settings(), s.initial.InterBrokerListener
	i := slices.IndexFunc(conf.Listeners, func(l config.Listener) bool { return l.Name == name })
	if i < 0 {
		return nil, s.errNoListener(name)
	}
	p, err := s.prepare(conf)
	if err != nil {
		return nil, err
	}
	bound, err := s.bind(p, conf.Listeners[i:i+1])
	if err != nil {
		return nil, err
	}
	s.commit(p)
	s.early = &bound[0]
	if err := s.checkNotExpired(); err != nil {
		return nil, err
	}
	if s.early.protocol.SASL() {
		_, err = s.peerLogin()
	}
	return s.early.addr, err
}

// PeerSCRAMLogin returns the password with which this broker logs in at the others, or nil if it does not use SCRAM.
func (s *Set) PeerSCRAMLogin() *sasl.Login {
	if l := s.sasl.Listener(s.initial.InterBrokerListener); l != nil {
		return l.SCRAMLogin(s.peerMechanism())
	}
	return nil
}

// PeerUser returns the user that this broker logs in as at the others, or "" if no SASL setting names it.
func (s *Set) PeerUser() string {
	if l := s.sasl.Listener(s.initial.InterBrokerListener); l != nil {
		return l.ClientUser(s.peerMechanism())
	}
	return ""
}

// openRest is Open after OpenInterBroker.
func (s *Set) openRest() error {
	conf, early := s.settings(), *s.early
	i := slices.Index(conf.Listeners, early.Listener)
	if i < 0 || conf.Protocol(early.Name) != early.protocol {
		return fmt.Errorf("the cluster's dynamic settings have changed the inter-broker listener %s of this node, "+
			"which has only now received them; start the node again", early.Listener)
	}
	p, err := s.prepare(conf)
	if err != nil {
		return err
	}
	bound, err := s.bind(p, slices.Delete(slices.Clone(conf.Listeners), i, i+1))
	if err != nil {
		return err
	}
	s.commit(p)
	s.sasl.SetInterimUsers(nil)
	bound = slices.Insert(bound, i, early)
	s.bound.Store(&bound)
	s.warnOfOpen(bound, conf)
	if early.protection != nil {
		// A client that is already connected may have got in with a password or an authority that has been withdrawn.
		now, cancel := context.WithCancel(context.Background())
		cancel()
		_ = s.server.Restrict(now) // the error says that it has not waited
	}
	return nil
}
