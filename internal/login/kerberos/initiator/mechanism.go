package initiator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/internal/login/kerberos"
	"gregor/internal/login/kerberos/krb5conf"
	"gregor/internal/login/lockout"
)

// Mechanism is the client's side of GSSAPI. It is safe for concurrent use, and needs no closing.
type Mechanism struct {
	login  kerberos.Login
	inline bool               // login.Keytab is no path, and only serves errors
	client kerberos.Principal // empty if it is whoever owns the ticket cache
	conf   *krb5conf.Config
	kdcs   *kdcs
	dns    resolver
	guard  *lockout.Guard
	now    func() time.Time

	keytab    atomic.Pointer[kerberos.Keytab] // the last one that was usable
	slots     *sync.Map                       // host name to *slot
	lastMicro atomic.Int64                    // the time in the last authenticator
}

// New checks that the keytab or the ticket cache has credentials, without asking a KDC. If a login names both, the
// cache comes first, as in Java.
func New(login kerberos.Login, conf *krb5conf.Config) (*Mechanism, error) {
	login.Keytab = cmp.Or(login.Keytab, conf.DefaultKeytab)
	login.TicketCache = cmp.Or(login.TicketCache, conf.DefaultCache)
	m := &Mechanism{
		login: login, conf: conf, kdcs: newKDCs(conf), now: time.Now, slots: new(sync.Map),
		guard: new(lockout.Guard), dns: net.DefaultResolver,
	}
	switch {
	case login.ServiceName == "":
		return nil, errors.New("GSSAPI needs the brokers' service name; set sasl.kerberos.service.name, usually to kafka")
	case login.AcceptOnly || login.Principal == "*":
		return nil, errors.New(`a Krb5LoginModule with principal="*" or isInitiator=false cannot log in; ` +
			"name the principal, and remove isInitiator")
	case !login.UseTicketCache && (!login.UseKeytab || login.Principal == ""):
		return nil, errors.New(`the Krb5LoginModule needs useKeyTab=true keyTab="PATH" principal="NAME@REALM", ` +
			"or useTicketCache=true after kinit")
	}
	var err error
	if login.Principal != "" {
		if m.client, err = kerberos.ParsePrincipal(login.Principal, conf.DefaultRealm); err != nil {
			return nil, err
		}
		if m.client.Realm == "" {
			return nil, fmt.Errorf("the principal %s has no realm, and krb5.conf no default_realm; add @REALM", m.client)
		}
	}
	if _, err = m.credentials(); err != nil {
		return nil, err
	}
	return m, nil
}

// KeepTickets takes over the tickets of a mechanism with the same principal and service, so that new settings work
// while the KDC is down, and do not try a refused key again. It must be called before m is used.
func (m *Mechanism) KeepTickets(old *Mechanism) {
	if m.login.Principal != "" && m.client.Equal(old.client) && m.login.ServiceName == old.login.ServiceName {
		m.slots, m.guard = old.slots, old.guard
	}
}

// Name returns GSSAPI.
func (*Mechanism) Name() string { return "GSSAPI" }

// Authenticate begins a login at HOST:PORT with a ticket for SERVICE/HOST.
func (m *Mechanism) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	host = normalHost(host)
	entry, _ := m.slots.LoadOrStore(host, newSlot(m.now))
	s := entry.(*slot)
	t, err := s.get(ctx, func(ctx context.Context, renewal bool) (*ticket, error) { return m.fetch(ctx, host, renewal) })
	if err != nil {
		return nil, nil, fmt.Errorf("no Kerberos ticket for %s/%s: %w", m.login.ServiceName, host, err)
	}
	return m.begin(t, s.accepted)
}

// Verify logs in at the KDC with the keytab, which shows a stale key or a wrong clock. Of a ticket cache it only checks
// that it has not expired.
func (m *Mechanism) Verify(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	c, err := m.credentials()
	if err == nil {
		_, err = m.grantingTicket(ctx, c)
	}
	return err
}
