package initiator

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"gregor/internal/login/kerberos"
)

const maxCacheBytes = 16 << 20

// readCache reads a ticket cache of the type FILE. It is never written.
func readCache(path string) (credentials, error) {
	if kind, _, ok := strings.Cut(path, ":"); ok &&
		slices.Contains([]string{"KEYRING", "KCM", "DIR", "API", "MEMORY", "MSLSA"}, kind) {
		return credentials{}, fmt.Errorf("the ticket cache %s is not a file; set KRB5CCNAME=FILE:PATH and run kinit again", path)
	}
	if info, err := os.Stat(path); err == nil && (!info.Mode().IsRegular() || info.Size() > maxCacheBytes) {
		return credentials{}, fmt.Errorf("the ticket cache %s is not a regular file of at most 16 MiB; correct the path", path)
	}
	raw, err := os.ReadFile(path)
	if err != nil {
		return credentials{}, fmt.Errorf("cannot read the ticket cache: %v; run kinit", err)
	}
	c, ok := parseCache(raw)
	if !ok {
		return credentials{}, fmt.Errorf("%s is damaged or not a ticket cache; correct the path, or run kinit", path)
	}
	return c, nil
}

// parseCache reads versions 3 and 4. The library's reader allocates whatever a damaged count asks for. An incomplete
// last entry is ignored, because another program may be appending it.
func parseCache(raw []byte) (c credentials, ok bool) {
	r := &cacheReader{rest: raw}
	version := r.number(2)
	if version == 0x0504 {
		r.take(r.number(2)) // header
	} else if version != 0x0503 {
		return c, false
	}
	if c.client = r.principal(); r.short || len(c.client.Components) == 0 {
		return c, false
	}
	for len(r.rest) > 0 {
		t := &ticket{client: r.principal()}
		r.principal() // the service as it was asked for, perhaps without a realm
		if version == 0x0503 {
			r.take(2) // the key's type is there twice
		}
		t.key.KeyType, t.key.KeyValue = int32(r.number(2)), r.data()
		r.take(8) // times of the login and the start
		t.end = time.Unix(r.number(4), 0)
		r.take(9)     // end of renewals, user-to-user, flags
		for range 2 { // addresses and authorization data
			for n := r.number(4); n > 0 && !r.short; n-- {
				r.take(2)
				r.data()
			}
		}
		encoded, second := r.data(), r.data()
		// Entries in which kinit keeps its settings have no ticket.
		if !r.short && len(second) == 0 && t.client.Equal(c.client) &&
			kerberos.Succeeds(func() error { return t.sealed.Unmarshal(encoded) }) {
			t.service = principalOf(t.sealed.SName, t.sealed.Realm)
			c.tickets = append(c.tickets, t)
		}
	}
	return c, true
}

// cacheReader returns zero values once it has run short.
type cacheReader struct {
	rest  []byte
	short bool
}

func (r *cacheReader) take(n int64) (b []byte) {
	if n > int64(len(r.rest)) {
		r.rest, r.short = nil, true
		return nil
	}
	b, r.rest = r.rest[:n:n], r.rest[n:]
	return b
}

func (r *cacheReader) number(size int64) (n int64) {
	for _, b := range r.take(size) {
		n = n<<8 | int64(b)
	}
	return n
}

func (r *cacheReader) data() []byte { return r.take(r.number(4)) }

func (r *cacheReader) principal() (p kerberos.Principal) {
	r.take(4) // the type of the name
	n := r.number(4)
	for p.Realm = string(r.data()); n > 0 && !r.short; n-- {
		p.Components = append(p.Components, string(r.data()))
	}
	return p
}
