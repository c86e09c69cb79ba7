package initiator

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"gregor/internal/login/kerberos"
	"gregor/internal/login/kerberos/krb5conf"
	"gregor/internal/login/lockout"
)

// Inline is a login that is complete in itself, so that a broker can use it for someone else.
type Inline struct {
	Principal   string // with its realm
	Keytab      []byte
	ServiceName string
	Config      krb5conf.Summary
}

// Inline returns the login with the client's keys, and without the others in its keytab.
func (m *Mechanism) Inline() (Inline, error) {
	if !m.login.UseKeytab || m.login.Principal == "" {
		return Inline{}, errors.New("brokers cannot renew the tickets of kinit; give a keytab and its principal")
	}
	if err := m.readKeytab(); err != nil {
		return Inline{}, err
	}
	keytab, err := m.keytab.Load().Extract(m.client)
	return Inline{m.client.String(), keytab, m.login.ServiceName, m.conf.Summary(m.client.Realm)}, err
}

// NewInline returns a mechanism that reads no file and no environment variable.
func NewInline(in Inline, guard *lockout.Guard) (*Mechanism, error) {
	client, err := kerberos.ParsePrincipal(in.Principal, "")
	if err != nil || client.Realm == "" || in.ServiceName == "" {
		return nil, errors.New("GSSAPI needs a principal of the form NAME@REALM, its keytab and the brokers' service name")
	}
	keytab, err := kerberos.ParseKeytab(in.Keytab)
	if err != nil {
		return nil, fmt.Errorf("the keytab %w", err)
	}
	if err := keytab.Require(client); err != nil {
		return nil, err
	}
	conf, err := in.Config.Config(client.Realm)
	if err != nil {
		return nil, err
	}
	m := &Mechanism{
		login:  kerberos.Login{Principal: in.Principal, UseKeytab: true, Keytab: "that was sent", ServiceName: in.ServiceName},
		inline: true, client: client, conf: conf, kdcs: newKDCs(conf), now: time.Now, slots: new(sync.Map),
		guard: guard, dns: net.DefaultResolver,
	}
	m.keytab.Store(keytab)
	return m, nil
}
