package securitycheck

import (
	"context"
	"maps"
	"slices"

	"gregor/broker/internal/security/tlsconfig"
	"gregor/internal/config"
)

// checkConsole describes gregor.http.listener and gregor.registry.listener. stores is nil if they could not be read.
func (c *checker) checkConsole(ctx context.Context, stores *tlsconfig.Update) {
	c.fail(c.conf.CheckHTTP())
	c.checkHTTP(ctx, "the console", c.conf.HTTP, stores)
	c.checkHTTP(ctx, "the schema registry", c.conf.Registry, stores)
}

func (c *checker) checkHTTP(ctx context.Context, name string, h config.HTTP, stores *tlsconfig.Update) {
	if h.Address == "" {
		return
	}
	l := Listener{Address: h.Address, Protocol: "HTTP for " + name, Protection: "not encrypted"}
	if h.TLS {
		l.Protocol, l.Protection = "HTTPS for "+name, "encrypted"
	}
	if !h.TLS && c.conf.Lookup("", "", "gregor.http.behind.tls.proxy").Bool() {
		l.Protection = "encrypted only as far as the proxy"
	}
	if h.TLS && stores != nil {
		l.Certificate = c.certificate(h.Listener.Name, stores.Listener(h.Listener.Name))
		l.Trials = c.tryListener(ctx, h.Listener)
	}
	if h.LoginReason == "" {
		l.Protection += ", no authentication"
	} else {
		l.Protection += ", users must log in"
		l.Mechanisms = []Mechanism{c.consoleUsers(name)}
	}
	if h.ReadOnly {
		l.Protection += ", read-only"
	}
	l.Protection += reach(h.Listener)
	c.Listeners = append(c.Listeners, l)
}

func (c *checker) consoleUsers(name string) Mechanism {
	m := Mechanism{Name: "password", Users: slices.AppendSeq([]string{}, maps.Keys(c.users))}
	slices.Sort(m.Users)
	if c.users == nil {
		m.Note = "users not checked"
	} else if len(m.Users) == 0 {
		c.warnf("nobody can log in to %s, because there are no SCRAM users; add one with gregor security user create",
			name)
	}
	return m
}
