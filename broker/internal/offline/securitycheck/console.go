package securitycheck

import (
	"maps"
	"slices"

	"gregor/broker/internal/security/tlsconfig"
)

// checkConsole describes gregor.http.listener. stores is nil if they could not be read.
func (c *checker) checkConsole(stores *tlsconfig.Update) {
	h := c.conf.HTTP
	if h.Address == "" {
		return
	}
	c.fail(c.conf.CheckHTTP())
	l := Listener{Address: h.Address, Protocol: "HTTP for the console", Protection: "not encrypted"}
	if h.TLS {
		l.Protocol, l.Protection = "HTTPS for the console", "encrypted"
	}
	if !h.TLS && c.conf.Lookup("", "", "gregor.http.behind.tls.proxy").Bool() {
		l.Protection = "encrypted only as far as the proxy"
	}
	if h.TLS && stores != nil {
		l.Certificate = c.certificate(h.Listener.Name, stores.Listener(h.Listener.Name))
	}
	if h.LoginReason == "" {
		l.Protection += ", no authentication"
	} else {
		l.Protection += ", users must log in"
		l.Mechanisms = []Mechanism{c.consoleUsers()}
	}
	if h.ReadOnly {
		l.Protection += ", read-only"
	}
	l.Protection += reach(h.Listener)
	c.Listeners = append(c.Listeners, l)
}

func (c *checker) consoleUsers() Mechanism {
	m := Mechanism{Name: "password", Users: slices.AppendSeq([]string{}, maps.Keys(c.users))}
	slices.Sort(m.Users)
	if c.users == nil {
		m.Note = "users not checked"
	} else if len(m.Users) == 0 {
		c.warnf("nobody can log in to the console, because there are no SCRAM users; add one with gregor user add")
	}
	return m
}
