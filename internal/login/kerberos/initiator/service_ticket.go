package initiator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/internal/login/kerberos"
)

const maxRealms = 10 // on the way from the client's to the broker's

// fetch gets a ticket for a broker. DNS is asked only if the KDC does not know the host as it is written.
func (m *Mechanism) fetch(ctx context.Context, host string, renewal bool) (*ticket, error) {
	c, err := m.credentials()
	if err != nil {
		return nil, err
	}
	if t := c.find(m.serviceAt(host, c.client)); t != nil && !renewal {
		return t, nil
	}
	granting, err := m.grantingTicket(ctx, c)
	if err != nil {
		return nil, err
	}
	t, err := m.askForHost(ctx, granting, host, c.client)
	if errors.Is(err, errUnknownService) {
		if full := m.fullName(ctx, host); full != host {
			return m.askForHost(ctx, granting, full, c.client)
		}
	}
	return t, err
}

func (m *Mechanism) serviceAt(host string, client kerberos.Principal) kerberos.Principal {
	realm := cmp.Or(m.conf.RealmOf(host), client.Realm)
	return kerberos.Principal{Components: []string{m.login.ServiceName, host}, Realm: realm}
}

// askForHost looks for a host that [domain_realm] does not cover in the client's realm, as MIT's Kerberos does, and
// then in the default realm, as Java does.
func (m *Mechanism) askForHost(
	ctx context.Context, granting *ticket, host string, client kerberos.Principal,
) (*ticket, error) {
	mapped, service := m.conf.RealmOf(host), m.serviceAt(host, client)
	t, err := m.followRealms(ctx, granting, service)
	if other := cmp.Or(mapped, m.conf.DefaultRealm, service.Realm); err != nil && other != service.Realm {
		service.Realm = other
		t, otherErr := m.followRealms(ctx, granting, service)
		if otherErr == nil {
			return t, nil
		}
		err = fmt.Errorf("%w (and in the default realm: %v)", err, otherErr)
	}
	return t, err
}

// followRealms goes from KDC to KDC until one has the service. Each may refer to another realm (RFC 6806).
func (m *Mechanism) followRealms(ctx context.Context, t *ticket, service kerberos.Principal) (*ticket, error) {
	path := m.conf.Path(t.client.Realm, service.Realm)
	for range maxRealms {
		realm := t.service.Components[1]
		wanted := kerberos.Principal{Components: service.Components, Realm: realm}
		if path = path[slices.Index(path, realm)+1:]; len(path) > 0 {
			wanted = grantingService(path[0], realm)
		}
		next, err := m.askService(ctx, t, wanted)
		switch {
		case err != nil:
			return nil, m.explain(err, t.client, wanted)
		case isGranting(next.service):
			t = next
		case len(path) == 0 && next.service.EqualFold(wanted):
			return next, nil
		default:
			return nil, errWrongReply
		}
	}
	return nil, fmt.Errorf("the way to %s leads through more than %d realms; check [domain_realm] and [capaths] in krb5.conf",
		service, maxRealms)
}

// askService exchanges a ticket-granting ticket for another ticket (RFC 4120, 3.3).
func (m *Mechanism) askService(ctx context.Context, granting *ticket, service kerberos.Principal) (*ticket, error) {
	request := messages.TGSReq{KDCReqFields: m.newRequest(msgtype.KRB_TGS_REQ, service)}
	types.SetFlag(&request.ReqBody.KDCOptions, flags.Canonicalize) // allows referrals
	signature, err := m.sign(&request.ReqBody, granting)
	if err != nil {
		return nil, err
	}
	request.PAData = types.PADataSequence{{PADataType: patype.PA_TGS_REQ, PADataValue: signature}}
	raw, err := request.Marshal()
	if err != nil {
		return nil, err
	}
	if raw, err = m.kdcs.ask(ctx, service.Realm, raw); err != nil {
		return nil, err
	}
	var reply messages.TGSRep
	if !kerberos.Succeeds(func() error { return reply.Unmarshal(raw) }) ||
		!decrypt(reply.EncPart, granting.key, keyusage.TGS_REP_ENCPART_SESSION_KEY, reply.DecryptedEncPart.Unmarshal) {
		return nil, errWrongReply
	}
	return m.ticketIn(&reply.KDCRepFields, &request.ReqBody, granting.client)
}

// sign returns the AP-REQ that goes with a request. The library's NewTGSReq takes the realm of the ticket for the
// client's, which fails from the third realm on.
func (m *Mechanism) sign(body *messages.KDCReqBody, granting *ticket) ([]byte, error) {
	raw, err := body.Marshal()
	if err != nil {
		return nil, err
	}
	cipher, err := crypto.GetEtype(granting.key.KeyType)
	if err != nil {
		return nil, err
	}
	sum, err := cipher.GetChecksumHash(granting.key.KeyValue, raw, keyusage.TGS_REQ_PA_TGS_REQ_AP_REQ_AUTHENTICATOR_CHKSUM)
	if err != nil {
		return nil, err
	}
	return granting.present(m.authenticator(granting, types.Checksum{CksumType: cipher.GetHashID(), Checksum: sum}))
}
