package zk

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/core/network"
	"gregor/internal/login/lockout"
)

// firstGreeting is how long a server has for its first response. A ZooKeeper that is starting accepts connections
// that it never serves, so a new connection helps where waiting does not. Each timeout doubles the limit, for servers
// that are merely slow.
const firstGreeting = time.Second

// dialer makes the library's connections. The library gives a server that takes a connection and says nothing ten times as long as it should, and cannot
// be closed meanwhile.
type dialer struct {
	maxGreeting time.Duration // what greeting grows to
	hosts       *network.Hosts
	ctx         context.Context // ended by close
	cancel      context.CancelFunc
	tried       map[string]int // how many addresses of each server were tried; only the library's goroutine uses it
	login       *Login
	guard       lockout.Guard
	refused     chan error // has room for one failed login, which ends Open
	logger      *slog.Logger
	loginLog    loglimit.Limiter

	mu             sync.Mutex    // a leaf
	tls            *tls.Config   // nil: without
	greeting       time.Duration // limit of the next wait for a TLS handshake or a first response
	sessionTimeout time.Duration // what a server granted last
	now            net.Conn      // the last one
	problem        error         // of the last attempt, nil for a connection that was made
}

var (
	errDialerClosed = errors.New("the tree is closed")
	errSilent       = errors.New("it takes connections and does not answer: is it ZooKeeper, and does it have a leader?")
)

func newDialer(sessionTimeout time.Duration, servers int, conf *tls.Config, hosts *network.Hosts) *dialer {
	ctx, cancel := context.WithCancel(context.Background())
	return &dialer{
		maxGreeting:    max(sessionTimeout/time.Duration(servers), firstGreeting), // Java's client waits as long for each
		tls:            conf,
		hosts:          hosts,
		ctx:            ctx,
		cancel:         cancel,
		refused:        make(chan error, 1),
		tried:          map[string]int{},
		greeting:       firstGreeting,
		sessionTimeout: sessionTimeout,
	}
}

func loginAt(server string) lockout.Login {
	return lockout.Login{Policy: lockout.Essential, Server: server}
}

func (d *dialer) dial(network, address string, timeout time.Duration) (net.Conn, error) {
	if err := d.guard.Check(loginAt(address)); err != nil {
		return nil, err
	}
	c, err := d.connectAny(network, address, timeout)
	if err == nil && d.currentTLS() != nil {
		c, err = d.handshake(c, address)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.problem = err // the library tries again without a word
	if err != nil {
		return nil, err
	}
	if d.ctx.Err() != nil {
		return nil, errors.Join(errDialerClosed, c.Close())
	}
	d.now = c
	return &conn{Conn: c, dialer: d, server: address}, nil
}

// connectAny tries the addresses of a server, each for the whole timeout. It begins after the address that it tried
// last, which may be one that accepts connections and does not serve them.
func (d *dialer) connectAny(network, server string, timeout time.Duration) (c net.Conn, err error) {
	host, port, err := net.SplitHostPort(server)
	if err != nil {
		return nil, err
	}
	addresses, err := d.resolve(host, timeout)
	for range addresses {
		address := addresses[d.tried[server]%len(addresses)]
		d.tried[server]++
		ctx, cancel := context.WithTimeout(d.ctx, timeout)
		c, err = d.hosts.DialContext(ctx, network, net.JoinHostPort(address, port))
		cancel()
		if err == nil {
			break
		}
	}
	return c, err
}

// resolve returns the addresses of a host. They are sorted, because name servers rotate them.
func (d *dialer) resolve(host string, timeout time.Duration) (addresses []string, err error) {
	if host == "" { // ":2181" is this machine
		return []string{host}, nil
	}
	ctx, cancel := context.WithTimeout(d.ctx, timeout)
	defer cancel()
	ips, err := d.hosts.Resolve(ctx, host)
	for _, ip := range ips {
		addresses = append(addresses, ip.String())
	}
	slices.Sort(addresses)
	return addresses, err
}

func (d *dialer) greetingDeadline() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Now().Add(d.greeting)
}

// greetingFailed gives the next connection more time if err is a timeout.
func (d *dialer) greetingFailed(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if os.IsTimeout(err) {
		d.greeting = min(2*d.greeting, d.maxGreeting)
	}
}

// loginFailed keeps the reason, which the library would not pass on.
func (d *dialer) loginFailed(server string, err error) {
	d.mu.Lock()
	d.problem = err
	d.mu.Unlock()
	if !errors.Is(err, errLogin) {
		return
	}
	d.guard.Refused(loginAt(server), err)
	select {
	case d.refused <- err:
	default: // Open has returned, so the password has changed since
		if d.loginLog.Allow() {
			d.logger.Error("cannot connect to ZooKeeper again", "error", err)
		}
	}
}

// greeted records the session timeout in a server's first response, which is 0 if the session has expired.
func (d *dialer) greeted(sessionTimeout time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if sessionTimeout > 0 {
		d.greeting, d.sessionTimeout = firstGreeting, sessionTimeout
	}
}

// SetTLS replaces Options.TLS for new connections. The session and its open connection stay. conf must not be nil.
func (t *Tree) SetTLS(conf *tls.Config) {
	t.dialer.mu.Lock()
	defer t.dialer.mu.Unlock()
	t.dialer.tls = conf
}

func (d *dialer) currentTLS() *tls.Config {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.tls
}

// handshake makes a connection one with TLS.
func (d *dialer) handshake(plain net.Conn, address string) (net.Conn, error) {
	conf := d.currentTLS().Clone()
	if host, _, err := net.SplitHostPort(address); err == nil && conf.ServerName == "" {
		conf.ServerName = host
	}
	ctx, cancel := context.WithDeadline(d.ctx, d.greetingDeadline())
	defer cancel()
	c := tls.Client(plain, conf)
	if err := c.HandshakeContext(ctx); err != nil {
		d.greetingFailed(err)
		return nil, errors.Join(fmt.Errorf("TLS with ZooKeeper at %s (zookeeper.ssl.*): %w", address, err), plain.Close())
	}
	return c, nil
}

// why is the reason why there is no session, nil when none is known.
func (d *dialer) why() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.problem == nil && d.now != nil {
		return errSilent
	}
	return d.problem
}

// close ends the connection of now, and has no other made.
func (d *dialer) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.cancel()
	if d.now != nil {
		_ = d.now.Close() // nothing is lost with it
	}
}

// conn bounds the wait for the first answer. The library sets one deadline for the length of that answer, takes it away for the rest, and sets the next
// for what follows. It also hides that a write failed.
type conn struct {
	net.Conn
	dialer *dialer
	server string

	// Set by the goroutine that reads.
	waits  int
	head   [12]byte  // of the first response: length, protocol version, session timeout in milliseconds
	filled int       // bytes of head
	source io.Reader // nil before the first Read
}

// read holds the first response back until the login, if there is one, has succeeded.
func (c *conn) read(p []byte) (int, error) {
	if c.source == nil {
		c.source = c.Conn
		if login := c.dialer.login; login != nil {
			first, err := login.greet(c.Conn)
			if err != nil {
				c.dialer.loginFailed(c.server, err)
				return 0, err
			}
			c.dialer.guard.Accepted(loginAt(c.server))
			c.source = io.MultiReader(bytes.NewReader(first), c.Conn)
		}
	}
	return c.source.Read(p)
}

// Read takes the negotiated session timeout from the first response, because the library does not expose it.
func (c *conn) Read(p []byte) (int, error) {
	n, err := c.read(p)
	if c.filled == len(c.head) {
		return n, err
	}
	if c.filled += copy(c.head[c.filled:], p[:n]); c.filled == len(c.head) {
		c.dialer.greeted(time.Duration(int32(binary.BigEndian.Uint32(c.head[8:]))) * time.Millisecond)
	} else if err != nil {
		c.dialer.greetingFailed(err)
	}
	return n, err
}

func (c *conn) SetReadDeadline(t time.Time) error {
	switch {
	case !t.IsZero():
		if c.waits++; c.waits == 1 {
			t = c.dialer.greetingDeadline()
		}
	case c.waits <= 1:
		return nil
	}
	return c.Conn.SetReadDeadline(t)
}

// Write ends the connection when it fails, and says that it did not: the library hears of it from its reader, and tells all who wait that the connection is
// lost. Told here, it hands on the socket's error as the answer, and ends the request twice; if that is the user's, given again after a reconnection,
// the second waits for ever for somebody to take it, and no connection is made any more.
func (c *conn) Write(p []byte) (int, error) {
	if _, err := c.Conn.Write(p); err != nil {
		_ = c.Close() // it is of no use any more
	}
	return len(p), nil
}
