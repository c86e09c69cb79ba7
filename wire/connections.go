package wire

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Connection describes an open connection. Each figure is exact; together they are not one moment.
type Connection struct {
	ID       uint64
	Listener string
	Remote   net.Addr
	Opened   time.Time

	ClientID                      string // of the latest request
	SoftwareName, SoftwareVersion string
	// LoggingIn is true until the TLS handshake and the first login have succeeded.
	LoggingIn bool
	// User is what Session.User returned after the first login.
	User string
	// FromBroker is ConnInfo.FromBroker.
	FromBroker bool

	// LastRequest is when the latest request arrived, and LastKey is its API key. Both are zero before the first.
	LastRequest time.Time
	LastKey     int16
	// ProduceVersion and FetchVersion are those of the latest such request, or -1.
	ProduceVersion, FetchVersion int16
	BytesIn, BytesOut            int64
	// Converted is the sum of the calls of ConnInfo.CountConverted.
	Converted int64
}

// Connections returns the open connections, in no particular order.
func (s *Server) Connections() []Connection {
	conns := slices.DeleteFunc(s.allConns(), func(c *conn) bool { return c.usage.closed.Load() })
	list := make([]Connection, len(conns))
	for i, c := range conns {
		list[i] = c.usage.snapshot()
		list[i].FromBroker = c.fromBroker.Load()
	}
	return list
}

// CountConverted notes that records of this connection were converted between message formats.
func (c *ConnInfo) CountConverted(records int64) {
	if c != nil && c.usage != nil {
		c.usage.converted.Add(records)
	}
}

// FromBroker reports whether a Reply has said that the connection is another broker's. It may be called from any
// goroutine.
func (c *ConnInfo) FromBroker() bool { return c != nil && c.conn != nil && c.conn.fromBroker.Load() }

// Closed reports whether the connection has ended. It may be called from any goroutine.
func (c *ConnInfo) Closed() bool { return c != nil && c.usage != nil && c.usage.closed.Load() }

// Disconnect closes the connection at once and logs the cause. Requests that are waiting get no response. It may be
// called from any goroutine.
func (c *ConnInfo) Disconnect(cause error) {
	if c == nil || c.conn == nil {
		return
	}
	c.conn.disconnected.Store(end(reasonNotAdmitted, cause.Error()))
	c.conn.nc.Close() //nolint:errcheck // ends what blocks; the connection's goroutine reports the end
	c.conn.wake()
}

const keyFetch = 1

// usage is the part of a connection that other goroutines may read. What changes with each request is atomic.
type usage struct {
	bytesIn, bytesOut, converted atomic.Int64
	last                         atomic.Int64 // Unix milliseconds << 16 | API key
	produce, fetch               atomic.Int32 // versions
	unanswered                   atomic.Bool  // a response may be outstanding
	closed                       atomic.Bool

	mu    sync.Mutex // a request takes it only if it changes the client id or the software, or completes the login
	fixed Connection // without the fields above
}

func (u *usage) open(info *ConnInfo, now time.Time, protected bool) {
	u.fixed = Connection{ID: info.ID, Listener: info.Listener, Remote: info.Remote, Opened: now, LoggingIn: protected}
	u.produce.Store(-1)
	u.fetch.Store(-1)
	info.usage = u
}

func (u *usage) noteRequest(key, version int16, arrived time.Time) {
	u.last.Store(arrived.UnixMilli()<<16 | int64(uint16(key)))
	u.unanswered.Store(true)
	switch v := int32(version); {
	case key == keyProduce && u.produce.Load() != v:
		u.produce.Store(v)
	case key == keyFetch && u.fetch.Load() != v:
		u.fetch.Store(v)
	}
}

func (u *usage) noteClient(id string, info *ConnInfo) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.fixed.ClientID, u.fixed.SoftwareName, u.fixed.SoftwareVersion = id, info.SoftwareName, info.SoftwareVersion
}

func (u *usage) noteLogin(session Session) {
	var user string
	if session != nil {
		user = session.User()
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.fixed.LoggingIn, u.fixed.User = false, user
}

func (u *usage) snapshot() Connection {
	u.mu.Lock()
	c := u.fixed
	u.mu.Unlock()
	if last := u.last.Load(); last != 0 {
		c.LastRequest, c.LastKey = time.UnixMilli(last>>16), int16(last)
	}
	c.ProduceVersion, c.FetchVersion = int16(u.produce.Load()), int16(u.fetch.Load())
	c.BytesIn, c.BytesOut, c.Converted = u.bytesIn.Load(), u.bytesOut.Load(), u.converted.Load()
	return c
}
