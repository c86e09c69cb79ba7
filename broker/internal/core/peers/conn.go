package peers

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/dialing"
	"gregor/internal/meta"
	"gregor/internal/protocol"
)

const (
	defaultTimeout   = 30 * time.Second // controller.socket.timeout.ms
	defaultMaxAnswer = 100 << 20        // socket.request.max.bytes

	// A connection that was not used for probeAfter may have been ended by the broker (connections.max.idle.ms): before it is used again it is looked at for
	// probeFor.
	probeAfter = 30 * time.Second
	probeFor   = time.Millisecond
	// A question that fails is not repeated, but reported as a silent broker. So it must notice a quick restart too.
	probeQuestionAfter = 100 * time.Millisecond
)

// errNotSent says that a connection was of no use before anything was sent on it: the request may go on another.
var errNotSent = errors.New("nothing was sent")

// Dialer makes connections. The zero value works.
type Dialer struct {
	// Listener is inter.broker.listener.name, "" for any with the protocol of Security.
	Listener string
	// ClientID is sent with each request; Kafka's controllers send their broker id.
	ClientID string
	// Timeout limits making a connection, and each request whose context has no deadline; 0 means 30 s.
	Timeout time.Duration
	// MaxAnswer limits an answer, in bytes; 0 means 100 MiB.
	MaxAnswer int
	// Highest limits the versions of requests, by key, as inter.broker.protocol.version does; nil for what both sides know. It is not changed.
	Highest map[int16]int16
	// DialContext opens the connection, nil for a net.Dialer's.
	DialContext func(ctx context.Context, network, address string) (net.Conn, error)
	// Security must have the protocol of the listener; nil is PLAINTEXT.
	Security *Security
	// Quorum makes connections for QuorumRequest. They do not ask for versions, which a node that is starting does
	// not tell, and are Broken as soon as the other side ends them, even while they are idle.
	Quorum bool
	// AsBroker claims that the connections are from a broker of the same cluster, to which no client's limits apply.
	AsBroker bool
	// Shared is set by a broker, for its dialers with the same Security and without Quorum. An attempt to connect then
	// outlives a Dial that stops waiting, and serves the next.
	Shared *dialing.Pool[*Conn]
}

func (d *Dialer) timeout() time.Duration { return cmp.Or(d.Timeout, defaultTimeout) }

// Conn is one connection to a broker, for any number of goroutines. After an error of the connection, or a context that ended before the answer came, it
// is broken for good.
type Conn struct {
	conn     net.Conn
	r        *bufio.Reader
	address  string
	clientID string
	asBroker bool
	security *Security
	timeout  time.Duration
	limit    int
	versions map[int16]span
	highest  map[int16]int16
	watched  bool // a goroutine reads while the connection is idle
	costly   bool // its setup was slow

	turn   chan struct{} // holds one token while nobody's request is under way
	broken atomic.Bool
	expiry atomic.Pointer[time.Timer] // see closeWhenIdle
	// of who has the token
	correlation int32
	buf         []byte
	used        time.Time  // when it was used last
	served      bool       // a caller has had a response
	renewAt     time.Time  // of the SASL session; zero if it has no end
	arrival     chan error // the result of that goroutine; nil if there is none
}

// Dial connects, authenticates and asks for the broker's versions. Unless peer is nil, it refuses any other node at
// the address. Errors say where to, and wrap ErrNoListener, ErrAuthentication, ErrProtocol or those of package net.
func (d *Dialer) Dial(ctx context.Context, endpoints []meta.Endpoint, peer *dialing.Peer) (*Conn, error) {
	e, err := d.Endpoint(endpoints)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, d.timeout())
	defer cancel()
	if d.Shared != nil {
		return d.dialShared(ctx, e, peer)
	}
	return d.connect(ctx, e, peer)
}

func (d *Dialer) connect(ctx context.Context, e meta.Endpoint, peer *dialing.Peer) (*Conn, error) {
	dial := d.DialContext
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	address := addressOf(e)
	conn, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", e, err)
	}
	accepted := time.Now()
	c, err := d.open(ctx, conn, address, peer)
	if err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", e, err)
	}
	c.costly = d.Shared != nil && time.Since(accepted) > slowSetup
	return c, nil
}

// open secures a new connection and asks for the broker's versions. After an error, plain is closed.
func (d *Dialer) open(ctx context.Context, plain net.Conn, address string, peer *dialing.Peer) (c *Conn, err error) {
	defer func() {
		if err != nil {
			_ = plain.Close()
			d.Security.report(address, err)
		}
	}()
	conn, err := d.Security.handshake(ctx, plain, address)
	if err != nil {
		return nil, err
	}
	c = &Conn{conn: conn, r: bufio.NewReader(conn), address: address, security: d.Security, turn: make(chan struct{}, 1)}
	d.configure(c)
	c.turn <- struct{}{}
	if d.Quorum {
		c.versions, c.watched = quorumVersions(), true
	} else if err := c.askVersions(ctx, peer); err != nil {
		return nil, fmt.Errorf("asking for its versions: %w", err)
	}
	c.served = false
	if err := c.login(ctx); err != nil {
		return nil, err
	}
	return c, c.identify(ctx, peer)
}

// askVersions asks with version 3, and with 0 when the broker is older than that (KIP-511). If a certain node is
// expected, it begins with the version that lets the broker check that.
func (c *Conn) askVersions(ctx context.Context, peer *dialing.Peer) error {
	versions := []int16{3, 0}
	if peer != nil {
		versions = []int16{identityVersion, 3, 0}
	}
	for _, version := range versions {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = protocol.SoftwareName, "1"
		if c.asBroker {
			req.ClientSoftwareVersion = protocol.BrokerSoftwareVersion
		}
		if version == identityVersion {
			req.ClusterID, req.NodeID = &peer.ClusterID, peer.NodeID
		}
		req.SetVersion(version)
		kresp, err := c.Do(ctx, req)
		if err != nil && c.security != nil {
			return explainFirstResponse(err)
		}
		if errors.Is(err, io.EOF) {
			return fmt.Errorf("%w (Apache Kafka before 0.10 ends connections that ask)", err)
		}
		if err != nil {
			return err
		}
		resp, ok := kresp.(*kmsg.ApiVersionsResponse)
		switch {
		case !ok:
			return fmt.Errorf("%w: it is a %T", ErrProtocol, kresp)
		case resp.ErrorCode == codeUnsupportedVersion && version > 0:
			continue
		case resp.ErrorCode == codeRebootstrapRequired && peer != nil:
			return c.refuse(peer, "it has rejected these ids")
		case resp.ErrorCode != 0:
			return fmt.Errorf("%w: error code %d", ErrProtocol, resp.ErrorCode)
		}
		c.versions = make(map[int16]span, len(resp.ApiKeys))
		for _, k := range resp.ApiKeys {
			c.versions[k.ApiKey] = span{k.MinVersion, k.MaxVersion}
		}
		return nil
	}
	return fmt.Errorf("%w: it knows neither version 3 nor 0 of ApiVersions", ErrProtocol)
}

// Close ends the connection, and with it the request that is under way.
func (c *Conn) Close() error {
	c.broken.Store(true)
	if expiry := c.expiry.Load(); expiry != nil {
		expiry.Stop()
	}
	return c.conn.Close()
}

// closeWhenIdle closes the connection once it has had no request for lifetime. It takes the turn for that, so a request
// that comes at the same moment fails with errNotSent.
func (c *Conn) closeWhenIdle(lifetime time.Duration) {
	var look func()
	lookAfter := func(d time.Duration) {
		if !c.Broken() {
			c.expiry.Store(time.AfterFunc(d, look))
		}
	}
	look = func() {
		select {
		case <-c.turn:
			defer func() { c.turn <- struct{}{} }()
		default:
			lookAfter(lifetime)
			return
		}
		if left := lifetime - time.Since(c.used); left > 0 {
			lookAfter(left)
		} else {
			_ = c.Close()
		}
	}
	lookAfter(lifetime)
}

// Broken says that the connection is of no use any more.
func (c *Conn) Broken() bool { return c.broken.Load() }

// Version is the highest version of the request that both sides know and Dialer.Highest allows, ErrUnsupported if there is none.
func (c *Conn) Version(req kmsg.Request) (int16, error) { return choose(req, c.versions, c.highest) }

// Request sends a request at that version, which it sets, and waits for the answer.
func (c *Conn) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	v, err := c.Version(req)
	if err != nil {
		return nil, err
	}
	req.SetVersion(v)
	return c.Do(ctx, req)
}

// Do sends a request at the version that it has.
func (c *Conn) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return c.Poll(ctx, context.Background(), req, new([]byte))
}

// Poll is Do for a request that the broker may hold back, such as Fetch. If abandon ends before the response begins to
// arrive, Poll closes the connection, which is the only way to take a request back, and fails.
//
// The response is read into *buf, which is replaced if it is too small. Byte slices in the response point into it.
func (c *Conn) Poll(ctx, abandon context.Context, req kmsg.Request, buf *[]byte) (kmsg.Response, error) {
	if _, ok := ctx.Deadline(); !ok {
		limited, cancel := context.WithTimeout(ctx, c.timeout)
		defer cancel()
		ctx = limited
	}
	select {
	case <-c.turn:
		defer func() { c.turn <- struct{}{} }()
	case <-ctx.Done():
		return nil, fmt.Errorf("waiting for the connection to %s: %w", c.address, ctx.Err())
	}
	maxIdle := probeAfter
	if req.Key() == protocol.QuestionKey {
		maxIdle = probeQuestionAfter
	}
	if !c.watched && !c.Broken() && !c.used.IsZero() && time.Since(c.used) > maxIdle && c.ended() {
		_ = c.Close()
	}
	if c.Broken() {
		return nil, fmt.Errorf("connection to %s: %w: %w", c.address, errNotSent, net.ErrClosed)
	}
	if err := c.renewSession(ctx); err != nil {
		return nil, err
	}
	resp, err := c.roundTrip(ctx, abandon, req, buf)
	if err != nil {
		if c.watched && !c.served && isAlert(err) { // under TLS 1.3, this is where a refused certificate shows
			err = explainTLS(err)
			c.security.report(c.address, err)
		}
		if cause := ctx.Err(); cause != nil { // what it did to the connection says less
			err = cause
		}
		_ = c.Close() // the context may have done so
		return nil, fmt.Errorf("%s %d to %s: %w", requestName(req.Key()), req.GetVersion(), c.address, err)
	}
	c.used, c.served = time.Now(), true
	if c.watched {
		c.watch()
	}
	return resp, nil
}

// watch waits in the background for the first byte of the next response, and so notices when the connection ends.
func (c *Conn) watch() {
	arrival := make(chan error, 1)
	c.arrival = arrival
	go func() {
		_, err := c.r.Peek(1)
		if err != nil {
			_ = c.Close()
		}
		arrival <- err
	}()
}

// ended looks whether the broker has ended the connection, or sent what nobody asked for.
func (c *Conn) ended() bool {
	if c.conn.SetReadDeadline(time.Now().Add(probeFor)) != nil {
		return true
	}
	_, err := c.r.Peek(1)
	return !errors.Is(err, os.ErrDeadlineExceeded) || c.conn.SetReadDeadline(time.Time{}) != nil
}

// roundTrip writes a request and reads its answer, until the context ends.
func (c *Conn) roundTrip(ctx, abandon context.Context, req kmsg.Request, buf *[]byte) (kmsg.Response, error) {
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	defer stop()
	c.correlation++
	c.buf = appendRequest(c.buf[:0], req, c.correlation, c.clientID)
	if c.buf == nil {
		return nil, errors.New("the request has a string of more than 32767 bytes; use a shorter name or value")
	}
	_, err := c.conn.Write(c.buf)
	if cap(c.buf) > firstStep {
		c.buf = nil // large ones are rare
	}
	if err != nil {
		return nil, err
	}
	if err := c.awaitResponse(abandon); err != nil {
		return nil, err
	}
	frame, err := readFrame(c.r, c.limit, *buf)
	if err != nil {
		return nil, err
	}
	*buf = frame
	return decode(frame, req, c.correlation)
}

// awaitResponse waits for the first byte of a response, or until abandon ends.
func (c *Conn) awaitResponse(abandon context.Context) (err error) {
	if abandon.Done() == nil && c.arrival == nil {
		return nil
	}
	if c.costly {
		delayed, release := withGrace(abandon)
		defer release()
		abandon = delayed
	}
	stop := context.AfterFunc(abandon, func() { _ = c.Close() })
	if c.arrival != nil {
		err, c.arrival = <-c.arrival, nil
	} else {
		_, err = c.r.Peek(1)
	}
	if !stop() {
		return abandon.Err()
	}
	return err
}

// decode reads an answer. One to ApiVersions has header version 0 always, and a body of version 0 when the broker does not know the version (KIP-511).
func decode(frame []byte, req kmsg.Request, correlation int32) (kmsg.Response, error) {
	versions := req.Key() == keyAPIVersions
	b, err := body(frame, correlation, req.IsFlexible() && !versions)
	if err != nil {
		return nil, err
	}
	resp := req.ResponseKind()
	if versions && len(b) >= 2 && b[0] == 0 && b[1] == codeUnsupportedVersion {
		resp.SetVersion(0)
	}
	if err := resp.ReadFrom(b); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return resp, nil
}
