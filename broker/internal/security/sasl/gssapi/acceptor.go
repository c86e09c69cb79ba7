package gssapi

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/adtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/broker/internal/security/sasl/replay"
	"gregor/internal/login/kerberos"
)

// maxTokenBytes is twice the largest token of Active Directory.
const maxTokenBytes = 128 << 10

// Acceptor checks the tickets of one listener. It is safe for concurrent use.
type Acceptor struct {
	Keys     *Keys
	Rules    Rules
	Replays  *replay.Cache
	EncTypes []int32       // the permitted ones among kerberos.StrongEncTypes
	Skew     time.Duration // by how much clocks may differ
	Now      func() time.Time
	// Encrypted is set if TLS keeps logins from being recorded. They then go on without a working disk.
	Encrypted bool
}

// Accept checks a client's first token. Client is set as soon as the ticket is decrypted, even if there is an error.
func (a *Acceptor) Accept(token []byte) (c *Context, client kerberos.Principal, err error) {
	request, err := parseRequest(token)
	if err != nil {
		return nil, client, err
	}
	if err := a.checkEncType("ticket", request.Ticket.EncPart.EType); err != nil {
		return nil, client, err
	}
	ticket, err := a.Keys.decrypt(request.Ticket)
	if err != nil {
		return nil, client, err
	}
	client = kerberos.Principal{Components: ticket.CName.NameString, Realm: ticket.CRealm}
	c, err = a.verify(request, ticket, client)
	return c, client, err
}

func parseRequest(token []byte) (*messages.APReq, error) {
	if len(token) > maxTokenBytes {
		return nil, fmt.Errorf("the GSSAPI token has %d bytes, and the limit is %d", len(token), maxTokenBytes)
	}
	message, err := kerberos.Unframe(kerberos.APRequest, token)
	if err != nil {
		return nil, err
	}
	request := new(messages.APReq)
	if !kerberos.Succeeds(func() error { return request.Unmarshal(message) }) {
		return nil, errors.New("the Kerberos message is malformed")
	}
	return request, nil
}

func (a *Acceptor) verify(request *messages.APReq, ticket *messages.EncTicketPart, client kerberos.Principal) (*Context, error) {
	now := a.Now()
	if err := a.checkTicket(ticket, now); err != nil {
		return nil, err
	}
	var plain []byte
	var proof types.Authenticator
	if !kerberos.Succeeds(func() (err error) {
		if plain, err = crypto.DecryptEncPart(request.EncryptedAuthenticator, ticket.Key, keyusage.AP_REQ_AUTHENTICATOR); err != nil {
			return err
		}
		return proof.Unmarshal(plain)
	}) {
		return nil, errors.New("the authenticator does not belong to the ticket")
	}
	if !client.Equal(kerberos.Principal{Components: proof.CName.NameString, Realm: proof.CRealm}) {
		return nil, errors.New("the authenticator names another client than the ticket")
	}
	made := proof.CTime.Add(time.Duration(proof.Cusec) * time.Microsecond)
	if now.Sub(made).Abs() > a.Skew {
		return nil, fmt.Errorf("clock skew too great: the client's clock says %s and the broker's %s, and they may differ "+
			"by %v; synchronize them", stamp(made), stamp(now), a.Skew)
	}
	c, err := newContext(request, ticket.Key, &proof)
	if err != nil {
		return nil, err
	}
	if err := a.checkEncType("subkey", c.key.KeyType); err != nil {
		return nil, err
	}
	if c.User, err = a.Rules.Apply(client); err != nil {
		return nil, err
	}
	if err := a.Replays.CheckHistory(made); err != nil && !a.Encrypted {
		return nil, err
	}
	// Last, so that only clients that may log in take room in the cache.
	err = a.Replays.Add(client.String(), plain, made, a.Skew)
	if err != nil && !(a.Encrypted && errors.Is(err, replay.ErrNotSaved)) {
		return nil, err
	}
	return c, nil
}

// checkTicket leaves the realms that a ticket has passed through to the KDCs, as Java does. Active Directory checks them
// but never says so in the ticket (MS-KILE 3.1.5.4). The name rules decide which realms' users get in.
func (a *Acceptor) checkTicket(t *messages.EncTicketPart, now time.Time) error {
	start := t.StartTime
	if start.IsZero() {
		start = t.AuthTime
	}
	// A service may skip only what is marked so, as the PAC of Active Directory is (RFC 4120, 5.2.6).
	isRestriction := func(e types.AuthorizationDataEntry) bool {
		return e.ADType != adtype.ADIfRelevant && e.ADType != adtype.ADKDCIssued
	}
	switch {
	case now.Sub(t.EndTime) > a.Skew:
		return fmt.Errorf("the ticket expired at %s, and the broker's clock says %s; get a new ticket, or correct the clock",
			stamp(t.EndTime), stamp(now))
	case start.Sub(now) > a.Skew:
		return fmt.Errorf("the ticket is not valid before %s, and the broker's clock says %s; synchronize it with the KDC's",
			stamp(start), stamp(now))
	case t.Flags.At(flags.Invalid) == 1:
		return errors.New("the ticket is postdated and has not been validated; use kinit -v")
	case slices.Equal(t.CName.NameString, []string{"WELLKNOWN", "ANONYMOUS"}):
		return errors.New("the ticket is anonymous")
	case slices.ContainsFunc(t.AuthorizationData, isRestriction):
		return errors.New("the ticket has mandatory authorization data, which the broker cannot enforce")
	}
	return a.checkEncType("session key", t.Key.KeyType)
}

func (a *Acceptor) checkEncType(what string, encType int32) error {
	switch name := kerberos.EncTypeName(encType); {
	case kerberos.KeySize(encType) == 0:
		return fmt.Errorf("the %s uses %s, and only AES is supported; enable AES for the client and for the broker's "+
			"principal (msDS-SupportedEncryptionTypes in Active Directory)", what, name)
	case !slices.Contains(a.EncTypes, encType):
		return fmt.Errorf("the %s uses %s, which is not among the permitted_enctypes of the broker's krb5.conf", what, name)
	}
	return nil
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
