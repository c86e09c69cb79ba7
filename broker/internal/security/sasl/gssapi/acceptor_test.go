package gssapi

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/adtype"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/broker/internal/security/sasl/replay"
	"gregor/broker/internal/testkit/tickettest"
	"gregor/internal/login/kerberos"
)

const (
	alice    = "alice@" + tickettest.Realm
	accepted = "User:alice"
)

type login = tickettest.Login

func now() time.Time { return time.Date(2030, 1, 1, 12, 0, 0, 5000, time.UTC) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want(t testing.TB, got any, text string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), text) {
		t.Errorf("got %v, want %s", got, text)
	}
}

func newAcceptor(t testing.TB, services ...tickettest.Service) *Acceptor {
	logger := slog.New(slog.DiscardHandler)
	own, _ := kerberos.ParsePrincipal(tickettest.Broker, "")
	keys, err := OpenKeys(tickettest.Keytab(t, services...), Service{Principal: &own})
	must(t, err)
	rules, err := ParseRules([]string{"DEFAULT"}, tickettest.Realm)
	must(t, err)
	return &Acceptor{keys, rules, replay.New(nil, nil, logger, now), kerberos.StrongEncTypes(), 5 * time.Minute, now, false}
}

func outcome(t testing.TB, a *Acceptor, l *login) string {
	c, _, err := a.Accept(l.Token(t))
	if err != nil {
		return err.Error()
	}
	return "User:" + c.User
}

func TestChecks(t *testing.T) {
	service := tickettest.NewService(tickettest.Broker, 300)
	a, rc4 := newAcceptor(t, service), tickettest.NewKey(etypeID.RC4_HMAC)
	data := func(kind int32, size int) func(*login) {
		return func(l *login) {
			l.Ticket.AuthorizationData = types.AuthorizationData{{ADType: kind, ADData: make([]byte, size)}}
		}
	}
	inTransit := func(edit func(*messages.APReq)) func(*login) { return func(l *login) { l.Edit = edit } }
	for _, c := range []struct {
		want string
		edit func(*login)
	}{
		{accepted, data(adtype.ADIfRelevant, 65535)},
		{accepted, func(l *login) { l.Service.Version, l.Service.Principal = 1, "KAFKA/alias@"+tickettest.Realm }},
		{accepted, func(l *login) { l.Proof.CTime = now().Add(-5 * time.Minute) }},
		{accepted, func(l *login) { l.Proof.SubKey = types.EncryptionKey{} }},
		{"the limit is", data(adtype.ADIfRelevant, maxTokenBytes)},
		{"mandatory authorization data", data(adtype.ADAndOr, 1)},
		{"another client", func(l *login) { l.Ticket.CRealm = "OTHER.TEST" }},
		{"another client", func(l *login) { l.Proof.CName.NameString = []string{"admin"} }},
		{"no rule", func(l *login) { *l = *service.Login("alice@OTHER.TEST", now()) }},
		{"anonymous", func(l *login) { *l = *service.Login("WELLKNOWN/ANONYMOUS@"+tickettest.Realm, now()) }},
		{"expired at 2030-01-01T11:54:00Z", func(l *login) { l.Ticket.EndTime = now().Add(-6 * time.Minute) }},
		{"not valid before", func(l *login) { l.Ticket.StartTime = now().Add(6 * time.Minute) }},
		{"not valid before", func(l *login) { l.Ticket.AuthTime = now().Add(6 * time.Minute) }},
		{"clock skew", func(l *login) { l.Proof.CTime = now().Add(301 * time.Second) }},
		{"clock skew", func(l *login) { l.Proof.CTime = now().Add(-301 * time.Second) }},
		{"clock skew", func(l *login) { l.Proof.CTime = now().AddDate(5000, 0, 0) }},
		{"postdated", func(l *login) { types.SetFlag(&l.Ticket.Flags, flags.Invalid) }},
		{accepted, func(l *login) { l.Ticket.Transited.Contents = []byte("OTHER.TEST") }},
		{"not made for GSSAPI", func(l *login) { l.Proof.Cksum.Checksum = []byte{16} }},
		{"ticket uses arcfour", func(l *login) { l.Service.Key = rc4 }},
		{"session key uses arcfour", func(l *login) { l.Ticket.Key = rc4 }},
		{"subkey uses arcfour", func(l *login) { l.Proof.SubKey = rc4 }},
		{"needs a key of aes128", func(l *login) { l.Service.Key = tickettest.NewKey(etypeID.AES128_CTS_HMAC_SHA1_96) }},
		{"needs kvno 301", func(l *login) { l.Service = tickettest.NewService(tickettest.Broker, 301) }},
		{"not the KDC's key", func(l *login) { l.Service = tickettest.NewService(tickettest.Broker, 300) }},
		{`is for "kafka/other@R"`, func(l *login) { l.Service = tickettest.NewService("kafka/other@R", 300) }},
		{"does not belong", inTransit(func(r *messages.APReq) { r.EncryptedAuthenticator.Cipher = []byte{1} })},
		{"does not decrypt", func(l *login) { // the library would decode this field from the network
			l.Edit = func(r *messages.APReq) { r.Ticket.EncPart.Cipher, r.Ticket.DecryptedEncPart = []byte{1}, l.Ticket }
		}},
	} {
		l := service.Login(alice, now())
		c.edit(l)
		want(t, outcome(t, a, l), c.want)
	}
}

func TestCleartextDoesNotHideAReplay(t *testing.T) {
	service := tickettest.NewService(tickettest.Broker, 1)
	a, l := newAcceptor(t, service), service.Login(alice, now())
	want(t, outcome(t, a, l), accepted)
	for _, l.Edit = range []func(*messages.APReq){
		nil,
		func(r *messages.APReq) { r.Ticket.SName.NameString, r.Ticket.Realm = nil, "X" },
		func(r *messages.APReq) { r.Ticket.EncPart.KVNO, r.EncryptedAuthenticator.EType = 9, 9 },
		func(r *messages.APReq) { types.SetFlag(&r.APOptions, flags.APOptionMutualRequired) },
	} {
		want(t, outcome(t, a, l), "is a replay")
	}
}

func TestMutualAuthenticationAndNegotiation(t *testing.T) {
	for _, encType := range kerberos.StrongEncTypes() {
		service := tickettest.Service{Principal: tickettest.Broker, Key: tickettest.NewKey(encType)}
		l := service.Login(alice, now())
		l.Mutual = true
		c, _, err := newAcceptor(t, service).Accept(l.Token(t))
		must(t, err)
		part := l.Verify(t, c.Reply)
		offer, err := c.Offer()
		must(t, err)
		if part.CTime.Unix() != now().Unix() || part.Cusec != 5 || uint64(part.SequenceNumber) != binary.BigEndian.Uint64(offer[8:]) {
			t.Errorf("got the reply %+v and the offer %x", part, offer)
		}
		want(t, c.Finish(offer), "not the expected")
		want(t, c.Finish(l.Answer(t, offer, "\x04\x00\x10\x00")), "security layer")
		must(t, c.Finish(l.Answer(t, offer, "\x01\x00\x00\x00kafka@localhost")))
	}
}

func TestMutualLoginFailsAtAnotherBrokerWithTheSameKey(t *testing.T) {
	service := tickettest.NewService(tickettest.Broker, 1)
	for _, inChecksum := range []bool{true, false} {
		l := service.Login(alice, now())
		l.Mutual = inChecksum
		withoutOption := l.Token(t) // the options are not protected
		l.Edit = func(r *messages.APReq) { types.SetFlag(&r.APOptions, flags.APOptionMutualRequired) }
		first := l.Token(t)
		c, _, err := newAcceptor(t, service).Accept(first)
		must(t, err)
		l.Verify(t, c.Reply)
		offer, err := c.Offer()
		must(t, err)
		last := l.Answer(t, offer, "\x01\x00\x00\x00")
		must(t, c.Finish(last))

		for _, token := range [][]byte{first, withoutOption} {
			other, _, err := newAcceptor(t, service).Accept(token)
			must(t, err)
			want(t, other.Finish(last), "wrap token")
		}
	}
}

func TestANewKeyWorksBeforeTheKeytabIsReloaded(t *testing.T) {
	old, next := tickettest.NewService(tickettest.Broker, 1), tickettest.NewService(tickettest.Broker, 2)
	a := newAcceptor(t, old)
	expect := func(withOld, withNext string) {
		t.Helper()
		want(t, outcome(t, a, old.Login(alice, now())), withOld)
		want(t, outcome(t, a, next.Login(alice, now())), withNext)
	}
	expect(accepted, "needs kvno 2")
	must(t, os.Rename(tickettest.Keytab(t, old, next), a.Keys.Path()))
	expect(accepted, accepted)
	must(t, os.Truncate(a.Keys.Path(), 20))
	expect(accepted, "needs kvno 2")
}

func TestOtherPrincipalsOfTheKeytab(t *testing.T) {
	alias, web := tickettest.NewService("kafka/alias@R", 1), tickettest.NewService("HTTP/localhost@R", 1)
	a := newAcceptor(t, tickettest.NewService(tickettest.Broker, 1), alias, web)
	want(t, outcome(t, a, alias.Login(alice, now())), "the ticket is for")
	a.Keys.service = Service{Name: "kafka"}
	want(t, outcome(t, a, alias.Login(alice, now())), accepted)
	want(t, outcome(t, a, web.Login(alice, now())), "the ticket is for")
	a.Keys.service = Service{}
	want(t, outcome(t, a, web.Login(alice, now())), accepted)
}

// No change to a recorded token may make it acceptable again.
func FuzzAccept(f *testing.F) {
	service := tickettest.NewService(tickettest.Broker, 1)
	clear(service.Key.KeyValue) // the same in each process of the fuzzer
	a, l := newAcceptor(f, service), service.Login(alice, now())
	clear(l.Proof.SubKey.KeyValue)
	want(f, outcome(f, a, l), accepted)
	f.Add(l.Token(f))
	f.Fuzz(func(t *testing.T, token []byte) {
		if c, _, err := a.Accept(token); err == nil {
			t.Errorf("%s has logged in", c.User)
		}
	})
}
