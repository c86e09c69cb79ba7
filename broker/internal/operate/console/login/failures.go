package login

import (
	"crypto/sha256"
	"maps"
	"net/netip"
	"time"
)

// A source may fail maxFailures times in a row, and then once in every failureInterval.
const (
	maxFailures     = 10
	failureInterval = 6 * time.Second
)

// source is where attempts come from: a user, a network, or a user in a network.
type source struct {
	user    string
	network netip.Prefix
}

// network returns what one client can be assumed to own: an IPv4 address, or a /64 of IPv6.
func network(a netip.Addr) netip.Prefix {
	a = a.Unmap()
	prefix, _ := a.Prefix(min(a.BitLen(), 64)) // the length is valid
	return prefix
}

// key has a fixed size, whatever name a client has sent.
func (s source) key() [sha256.Size]byte {
	return sha256.Sum256([]byte(s.network.String() + " " + s.user))
}

// failures counts failed logins. An entry lasts a minute at most and takes a hashed password to make, which bounds
// their number. It is not safe for concurrent use.
type failures struct {
	forgotten map[[sha256.Size]byte]time.Time // when all failures of each source will have been forgotten
	sweepAt   int                             // the size at which expired entries are removed
}

// wait returns how long it is until all the sources may try again.
func (f *failures) wait(now time.Time, sources ...source) (longest time.Duration) {
	for _, s := range sources {
		if at := f.forgotten[s.key()]; at.After(now) {
			longest = max(longest, at.Sub(now)-(maxFailures-1)*failureInterval)
		}
	}
	return longest
}

func (f *failures) add(now time.Time, sources ...source) {
	if f.forgotten == nil {
		f.forgotten = make(map[[sha256.Size]byte]time.Time)
	}
	if len(f.forgotten) >= f.sweepAt {
		maps.DeleteFunc(f.forgotten, func(_ [sha256.Size]byte, at time.Time) bool { return !at.After(now) })
		f.sweepAt = 2*len(f.forgotten) + 1
	}
	for _, s := range sources {
		at := f.forgotten[s.key()]
		if at.Before(now) {
			at = now
		}
		f.forgotten[s.key()] = at.Add(failureInterval)
	}
}
