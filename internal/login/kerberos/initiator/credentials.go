package initiator

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/login/kerberos"
)

// credentials are either the keys of a keytab or the valid tickets of a cache.
type credentials struct {
	client  kerberos.Principal
	keys    []kerberos.Key
	tickets []*ticket
}

// credentials reads the files anew, because kinit and ktadd change them.
func (m *Mechanism) credentials() (credentials, error) {
	if m.login.UseTicketCache {
		if c, err := m.fromCache(); err == nil || !m.login.UseKeytab || m.login.Principal == "" {
			return c, err
		}
	}
	// While the file is being replaced, the earlier keys stay in force.
	if err := m.readKeytab(); m.keytab.Load() == nil {
		return credentials{}, err
	}
	keys := slices.DeleteFunc(slices.Clone(m.keytab.Load().Keys(m.client)), func(k kerberos.Key) bool {
		return !m.permits(k.EncryptionKey)
	})
	if len(keys) == 0 {
		return credentials{}, fmt.Errorf("the keytab %s has no key of %s among the permitted_enctypes of krb5.conf; "+
			"export it with %s", m.login.Keytab, m.client, kerberos.EncTypeName(m.conf.EncTypes[0]))
	}
	return credentials{client: m.client, keys: keys}, nil
}

func (m *Mechanism) readKeytab() error {
	if m.inline {
		return nil
	}
	keytab, err := kerberos.ReadKeytab(m.login.Keytab)
	if err != nil {
		return err
	}
	if err := keytab.Require(m.client); err != nil {
		return fmt.Errorf("%s: %w", m.login.Keytab, err)
	}
	m.keytab.Store(keytab)
	return nil
}

func (m *Mechanism) fromCache() (credentials, error) {
	path, now := m.login.TicketCache, m.now()
	c, err := readCache(path)
	if err != nil {
		return c, err
	}
	if m.login.Principal != "" && !m.client.Equal(c.client) {
		return c, fmt.Errorf("the ticket cache %s belongs to %.200q; run kinit %s, or correct the principal",
			path, c.client, m.client)
	}
	c.tickets = slices.DeleteFunc(c.tickets, func(t *ticket) bool { return !m.permits(t.key) })
	if len(c.tickets) == 0 {
		return c, fmt.Errorf("the ticket cache %s has no ticket with a permitted AES key; run kinit, and see klist -e", path)
	}
	end := c.tickets[0].end
	if c.tickets = slices.DeleteFunc(c.tickets, func(t *ticket) bool { return !t.validAt(now) }); len(c.tickets) == 0 {
		return c, fmt.Errorf("the ticket of %.200q in %s expired at %s, and the clock says %s; run kinit",
			c.client, path, stamp(end), stamp(now))
	}
	return c, nil
}

// find returns the newest ticket for a service, or nil.
func (c credentials) find(service kerberos.Principal) *ticket {
	for _, t := range slices.Backward(c.tickets) {
		if t.service.Equal(service) {
			return t
		}
	}
	return nil
}

// grantingTicket returns a ticket-granting ticket. None is kept: it is needed once for each host in a ticket's lifetime,
// and an old one would shorten the tickets that it gets.
func (m *Mechanism) grantingTicket(ctx context.Context, c credentials) (*ticket, error) {
	if len(c.keys) > 0 {
		return m.logIn(ctx, c.keys)
	}
	if t := c.find(grantingService(c.client.Realm, c.client.Realm)); t != nil {
		return t, nil
	}
	return nil, fmt.Errorf("the ticket cache %s has no valid ticket-granting ticket; run kinit", m.login.TicketCache)
}
