package securitycheck

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"gregor/broker/internal/security/sasl"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/security/tlsconfig"
	"gregor/internal/config"
)

func (c *checker) checkListeners(ctx context.Context) {
	stores := c.stores
	for _, address := range c.conf.Listeners {
		var secure *tlsconfig.Listener
		if stores != nil {
			secure = stores.Listener(address.Name)
		}
		c.Listeners = append(c.Listeners, Listener{
			Address:     address.String(),
			Protocol:    c.conf.Protocol(address.Name).String(),
			Protection:  c.protection(address, secure),
			Certificate: c.certificate(address.Name, secure),
			Mechanisms:  c.mechanisms(address.Name),
			Trials:      c.tryListener(ctx, address),
		})
		switch {
		case address.IsLoopback():
		case !c.conf.Authenticates(address.Name):
			c.warnf("listener %s lets in clients of other machines without authentication; use SASL_SSL, for which "+
				"gregor security init writes the settings", address.Name)
		case !c.conf.Protocol(address.Name).TLS():
			c.warnf("listener %s sends records without encryption; use SASL_SSL", address.Name)
		}
	}
	c.checkConsole(ctx, stores)
	if c.conf.InQuorum() && stores != nil && c.loginsBuilt {
		c.checkPeerPrincipal(stores.Listener(c.conf.InterBrokerListener))
	}
}

// protection describes a listener. secure is nil without TLS, or if the stores could not be read.
func (c *checker) protection(address config.Listener, secure *tlsconfig.Listener) string {
	protocol, parts := c.conf.Protocol(address.Name), []string{"not encrypted"}
	if protocol.TLS() {
		parts[0] = "encrypted"
	}
	if secure != nil && secure.ClientAuth() == tls.VerifyClientCertIfGiven {
		parts = append(parts, "client certificates are optional")
	}
	if secure != nil && secure.ClientAuth() == tls.RequireAndVerifyClientCert {
		parts = append(parts, "clients need a certificate")
	}
	if secure != nil && secure.Revocations() != nil {
		parts = append(parts, fmt.Sprintf("revocation lists (%d revoked)", secure.Revocations().Count()))
	}
	if protocol.SASL() {
		parts = append(parts, "clients must log in")
	} else if !c.conf.Authenticates(address.Name) {
		parts = append(parts, "no authentication")
	}
	return strings.Join(parts, ", ") + reach(address)
}

func reach(address config.Listener) string {
	if address.IsLoopback() {
		return "; only this machine can connect"
	}
	return ""
}

func (c *checker) certificate(listener string, secure *tlsconfig.Listener) *Certificate {
	if secure == nil {
		return nil
	}
	defects := secure.Defects()
	for _, warning := range secure.Warnings() {
		list := &c.Warnings
		if slices.Contains(defects, warning) {
			list = &c.Errors
		}
		add(list, "listener "+listener+": "+warning)
	}
	leaf := secure.Chain()[0]
	described := &Certificate{
		Subject: leaf.Subject.String(), Issuer: leaf.Issuer.String(), Expires: leaf.NotAfter, Hosts: secure.Hosts(),
	}
	described.Advertised, described.CoversAdvertised = secure.Advertised()
	return described
}

func (c *checker) mechanisms(listener string) (all []Mechanism) {
	l := c.logins.Listener(listener)
	if l == nil {
		return nil
	}
	for _, name := range l.Mechanisms() {
		m := Mechanism{Name: name, Users: []string{}}
		switch variant, isSCRAM := scram.Named(name); {
		case name == "PLAIN":
			m.Users = append(m.Users, l.PlainUsers()...)
		case name == sasl.GSSAPI:
			m.Note = describeKerberos(l.Kerberos())
		case !isSCRAM:
			m.Note = "any user who has a token"
		case c.users == nil:
			m.Note = "users not checked"
		default:
			for _, user := range slices.Sorted(maps.Keys(c.users)) {
				if _, ok := c.logins.Users().Get(user, variant); ok {
					m.Users = append(m.Users, user)
				}
			}
		}
		all = append(all, m)
	}
	return all
}

func (c *checker) checkMetrics() {
	if c.conf.MetricsListener == "" {
		return
	}
	host, port, _ := net.SplitHostPort(c.conf.MetricsListener) // package config has checked it
	address := config.Listener{Host: host}
	c.Listeners = append(c.Listeners, Listener{
		Address: c.conf.MetricsListener, Protocol: "HTTP for metrics",
		Protection: "not encrypted, no authentication" + reach(address),
	})
	if !address.IsLoopback() {
		c.warnf("the metrics listener is open to other machines, and shows the names of topics and groups; set "+
			"gregor.metrics.listener=127.0.0.1:%s, or limit it with a firewall", port)
	}
}
