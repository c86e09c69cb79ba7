package tickettest

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/internal/login/kerberos"
)

// The usual realm, and the usual principal of a broker.
const (
	Realm  = "EXAMPLE.TEST"
	Broker = "kafka/localhost@" + Realm
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// NewKey returns a random key.
func NewKey(encType int32) types.EncryptionKey {
	return types.EncryptionKey{KeyType: encType, KeyValue: []byte(rand.Text() + rand.Text())[:max(16, kerberos.KeySize(encType))]}
}

// Service is one key of a principal.
type Service struct {
	Principal string
	Version   int
	Key       types.EncryptionKey
}

// NewService returns a principal with a random key.
func NewService(principal string, version int) Service {
	return Service{principal, version, NewKey(etypeID.AES256_CTS_HMAC_SHA1_96)}
}

// Keytab writes a new keytab and returns its path.
func Keytab(t testing.TB, services ...Service) string {
	k := keytab.New()
	k.Entries = slices.Grow(k.Entries, len(services))[:len(services)] // their type is not exported
	for i, s := range services {
		name, realm := types.ParseSPNString(s.Principal)
		e := &k.Entries[i]
		e.Principal.NumComponents, e.Principal.Components, e.Principal.Realm = int16(len(name.NameString)), name.NameString, realm
		e.KVNO8, e.KVNO, e.Key = uint8(s.Version), uint32(s.Version), s.Key
	}
	content, err := k.Marshal()
	must(t, err)
	return write(t, "broker.keytab", content)
}

// Conf writes a krb5.conf without a KDC, with further lines of [libdefaults], and returns its path.
func Conf(t testing.TB, lines string) string {
	return write(t, "krb5.conf", []byte("[libdefaults]\ndns_lookup_kdc = false\ndns_lookup_realm = false\n"+lines+"\n"))
}

func write(t testing.TB, name string, content []byte) string {
	path := filepath.Join(t.TempDir(), name)
	must(t, os.WriteFile(path, content, 0o600))
	return path
}

// Module returns a broker's login module.
func Module(keytab, principal string) string {
	return `com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab="` +
		filepath.ToSlash(keytab) + `" principal="` + principal + `";`
}

// Login is a ticket with its authenticator.
type Login struct {
	Service Service
	Ticket  messages.EncTicketPart
	Proof   types.Authenticator
	Mutual  bool
	// Edit, if set, changes the message after its parts are encrypted.
	Edit func(*messages.APReq)

	acceptorKey types.EncryptionKey
}

// Login returns a valid login of a client, whose ticket lasts for an hour.
func (s Service) Login(client string, now time.Time) *Login {
	name, realm := types.ParseSPNString(client)
	now = now.UTC()
	return &Login{
		Service: s,
		Ticket: messages.EncTicketPart{
			Flags: types.NewKrbFlags(), Key: NewKey(s.Key.KeyType), CName: name, CRealm: realm,
			AuthTime: now, EndTime: now.Add(time.Hour),
		},
		Proof: types.Authenticator{
			AVNO: iana.PVNO, CName: name, CRealm: realm, CTime: now, Cusec: now.Nanosecond() / 1000,
			Cksum:  types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: []byte{0: 16, 23: 0}},
			SubKey: NewKey(s.Key.KeyType), SeqNumber: 7,
		},
	}
}

// Token returns the client's first token.
func (l *Login) Token(t testing.TB) []byte {
	if l.Mutual {
		l.Proof.Cksum.Checksum[20] |= gssapi.ContextFlagMutual
	}
	plain, err := asn1.Marshal(l.Ticket)
	must(t, err)
	plain = asn1tools.AddASNAppTag(plain, asnAppTag.EncTicketPart)
	ticket := messages.Ticket{TktVNO: iana.PVNO}
	ticket.SName, ticket.Realm = types.ParseSPNString(l.Service.Principal)
	ticket.EncPart, err = crypto.GetEncryptedData(plain, l.Service.Key, keyusage.KDC_REP_TICKET, l.Service.Version)
	must(t, err)
	request, err := messages.NewAPReq(ticket, l.Ticket.Key, l.Proof)
	must(t, err)
	if l.Edit != nil {
		l.Edit(&request)
	}
	message, err := request.Marshal()
	must(t, err)
	return kerberos.Frame(kerberos.APRequest, message)
}

// Verify decrypts the broker's reply to a mutual login, and keeps its subkey for Answer.
func (l *Login) Verify(t testing.TB, token []byte) (part messages.EncAPRepPart) {
	t.Helper()
	message, err := kerberos.Unframe(kerberos.APReply, token)
	must(t, err)
	var reply messages.APRep
	must(t, reply.Unmarshal(message))
	plain, err := crypto.DecryptEncPart(reply.EncPart, l.Ticket.Key, keyusage.AP_REP_ENCPART)
	must(t, err)
	must(t, part.Unmarshal(plain))
	l.acceptorKey = part.Subkey
	return part
}

// Answer checks the broker's offer of security layers, and returns the client's last token with the given content.
func (l *Login) Answer(t testing.TB, offer []byte, choice string) []byte {
	t.Helper()
	key, keyFlag := l.Proof.SubKey, kerberos.WrapFlags(0)
	if len(l.acceptorKey.KeyValue) > 0 {
		key, keyFlag = l.acceptorKey, kerberos.AcceptorSubkey
	}
	if layers, err := kerberos.Unwrap(key, kerberos.FromAcceptor|keyFlag, offer); string(layers) != "\x01\x00\x00\x00" {
		t.Fatalf("the broker offers %x (%v)", layers, err)
	}
	token, err := kerberos.Wrap(key, kerberos.FromInitiator|keyFlag, uint64(l.Proof.SeqNumber), []byte(choice))
	must(t, err)
	return token
}
