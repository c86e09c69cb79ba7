package initiator

import (
	"encoding/binary"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/internal/login/kerberos"
)

// cacheOf returns a cache of alice with a ticket that lasts for an hour.
func cacheOf(service string, key types.EncryptionKey) []byte {
	number := func(n int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(n)) }
	data := func(b []byte) []byte { return append(number(len(b)), b...) }
	alice := slices.Concat(number(1), number(1), data([]byte("A")), data([]byte("alice")))
	sealed := messages.Ticket{Realm: "A", SName: types.NewPrincipalName(1, service)}
	return slices.Concat([]byte{5, 4, 0, 0}, alice, alice, alice, []byte{0, byte(key.KeyType)}, data(key.KeyValue),
		make([]byte, 8), number(int(time.Now().Unix())+3600), make([]byte, 17), data(must(sealed.Marshal())), data(nil))
}

func TestTicketCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRealm(t)
		path := r.file(append(cacheOf("krbtgt/A", r.sessionKey), "half an entry"...))
		for want, login := range map[string]kerberos.Login{
			`belongs to "alice@A"`: {TicketCache: path, Principal: "bob"},
			"set KRB5CCNAME=FILE:": {TicketCache: "KCM:"},
			"not a ticket cache":   {TicketCache: r.keytab},
			"not a regular file":   {TicketCache: r.TempDir()},
			"run kinit":            {TicketCache: path + "x"},
			"":                     {TicketCache: path + "x", UseKeytab: true, Keytab: r.keytab, Principal: "alice"},
		} {
			login.UseTicketCache = true
			r.want(r.configure(login), want)
		}
		r.want(r.configure(kerberos.Login{UseTicketCache: true, TicketCache: path}), "")
		r.accepted("h")
		time.Sleep(time.Hour)
		_, err := r.begin("h")
		r.want(err, "expired at")

		r.want(os.WriteFile(path, cacheOf("kafka/h", r.sessionKey), 0o600), "")
		r.down = true
		time.Sleep(fetchPause)
		r.accepted("h")
	})
}

func FuzzParseCache(f *testing.F) {
	f.Add(cacheOf("krbtgt/A", newKey()))
	f.Add([]byte("\x05\x03\x00\x00\x00\x01\xff\xff\xff\xff\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		c, ok := parseCache(raw)
		if slices.ContainsFunc(c.tickets, func(t *ticket) bool { return !ok || !t.client.Equal(c.client) }) {
			t.Error("got a ticket that is not the owner's")
		}
	})
}
