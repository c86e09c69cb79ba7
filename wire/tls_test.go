package wire

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testkit/seedtest"

	"gregor/internal/testkit/waittest"
)

// tlsPair returns the configurations of a server and of a client that trusts it.
func tlsPair(t testing.TB) (server, client *tls.Config) {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: []string{"broker"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	leaf, _ := x509.ParseCertificate(der)
	roots := x509.NewCertPool()
	roots.AddCert(leaf)
	server = &tls.Config{
		Certificates:           []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}},
		SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
	}
	return server, &tls.Config{RootCAs: roots, ServerName: "broker", DynamicRecordSizingDisabled: true}
}

// protect starts a prepared server with one protected listener.
func protect(t testing.TB, s *Server, p *Protection) string {
	t.Helper()
	addr, err := s.Listen("SECURE", "127.0.0.1:0", p)
	if err != nil {
		t.Fatal(err)
	}
	s.Serve()
	return addr.String()
}

// overTLS runs a test with a client of a TLS listener, once as on Linux and once as on other systems.
func overTLS(t *testing.T, cfg Config, test func(t *testing.T, s *Server, c client)) {
	for name, plain := range map[string]bool{"raw socket": false, "portable": true} {
		t.Run(name, func(t *testing.T) {
			server, trusting := tlsPair(t)
			s := prepared(t, cfg, stallWindow)
			s.plain = plain
			raw := dial(t, protect(t, s, &Protection{TLS: server}))
			test(t, s, client{t, tls.Client(&choppy{Conn: raw.Conn}, trusting)})
		})
	}
}

// choppy splits its writes at changing places, also inside the headers of records.
type choppy struct {
	net.Conn
	writes int
}

func (c *choppy) Write(b []byte) (int, error) {
	c.writes++
	n, err := c.Conn.Write(b[:min(len(b), 1+c.writes%7)])
	if err != nil {
		return n, err
	}
	more, err := c.Conn.Write(b[n:])
	return n + more, err
}

// encoded is a Body that a function encodes.
type encoded func(*Payload)

func (encoded) Key() int16                   { return keyProduce }
func (e encoded) Encode(p *Payload, _ int16) { e(p) }

// mirror answers a Produce with its records, as sections between single bytes.
func mirror(_ context.Context, req *Request) Reply {
	records := bytes.Clone(req.Body.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records)
	return Reply{Body: encoded(func(p *Payload) {
		for off := 0; off < len(records); {
			p.Buf = append(p.Buf, records[off])
			n := min(len(records)-off-1, 1+off*3)
			p.Add(Section{Source: bytes.NewReader(records), Off: int64(off + 1), Len: n, Release: func() {}})
			off += 1 + n
		}
	})}
}

func randomProduce(t *testing.T, size int) (*kmsg.ProduceRequest, []byte) {
	req := produceRequest(7, -1, size)
	records := req.Topics[0].Partitions[0].Records
	seedtest.Noise(t).Read(records)
	return req, records
}

func TestTLSCarriesPipelinedFramesOfAnySize(t *testing.T) {
	sizes := []int{1, 100, maxRecord - 60, maxRecord, 70_000, 5, tlsBurst - 8, tlsBurst, 3<<20 + 1, 2, 40_000}
	overTLS(t, Config{Handler: handlerFunc(mirror), QueuedBytes: 64 << 10}, func(t *testing.T, s *Server, c client) {
		var all []byte
		var want [][]byte
		for i, size := range sizes {
			req, records := randomProduce(t, size)
			all, want = append(all, frame(req, int32(i))...), append(want, records)
		}
		go c.Write(all)
		for i := range sizes {
			if id, got := c.recv(); id != int32(i) || !bytes.Equal(got, want[i]) {
				t.Fatalf("response %d has id %d and %d bytes, which are not the %d sent", i, id, len(got), sizes[i])
			}
		}
		if n := s.Stats().SendfileBytes; n != 0 {
			t.Errorf("%d bytes bypassed the encryption", n)
		}
	})
}

// A wake interrupts a read by a deadline, which must leave the tls.Conn usable.
func TestTLSPendingResponse(t *testing.T) {
	promises := make(chan *promise, 2)
	wait := func(ctx context.Context, req *Request) Reply {
		p := newPromise(ctx, req)
		promises <- p
		return Reply{Pending: p, Pipeline: req.Key == keyProduce}
	}
	overTLS(t, Config{Handler: handlerFunc(wait)}, func(t *testing.T, _ *Server, c client) {
		for _, req := range []kmsg.Request{kmsg.NewPtrFetchRequest(), produceRequest(7, -1, 10)} {
			c.send(frame(req, 1), frame(req, 2))
			for id := range int32(2) {
				(<-promises).complete(Reply{Body: Message(req.ResponseKind())})
				c.recvIDs(id + 1)
			}
		}
	})
}

// expiring lets every other write pass its deadline after half of the bytes.
type expiring struct {
	net.Conn
	writes atomic.Int64
}

func (c *expiring) Write(b []byte) (int, error) {
	if c.writes.Add(1)%2 == 0 {
		return c.Conn.Write(b)
	}
	n, _ := c.Conn.Write(b[:len(b)/2])
	c.Conn.SetWriteDeadline(time.Unix(1, 0))
	more, err := c.Conn.Write(b[n:])
	return n + more, err
}

func TestTLSGathersRecordsAndSurvivesWriteDeadlines(t *testing.T) {
	server, trusting := tlsPair(t)
	s := prepared(t, Config{Handler: handlerFunc(mirror)}, stallWindow)
	near, far := net.Pipe()
	socket := &expiring{Conn: far}
	done := make(chan struct{})
	go func() {
		defer close(done)
		newConn(s, socket, listener{protection: &Protection{TLS: server}}).serve()
	}()
	c := client{t, tls.Client(near, trusting)}
	req, records := randomProduce(t, 8*tlsBurst-8)
	c.send(frame(req, 1))
	if _, got := c.recv(); !bytes.Equal(got, records) {
		t.Error("the response is damaged")
	}
	if n := socket.writes.Load() / 2; n != 1+8 {
		t.Errorf("%d writes, want one for the handshake and one for each of 8 bursts", n)
	}
	near.Close()
	waitFor(t, "the end of the connection", done)
}

// tail remembers how many bytes were read.
type tail struct {
	net.Conn
	read int
}

func (c *tail) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.read += n
	return n, err
}

func TestTLSEndsWithCloseNotify(t *testing.T) {
	server, trusting := tlsPair(t)
	s := prepared(t, Config{Handler: handlerFunc(echo)}, stallWindow)
	socket := &tail{Conn: dial(t, protect(t, s, &Protection{TLS: server})).Conn}
	c := client{t, tls.Client(socket, trusting)}
	c.send(frame(kmsg.NewPtrMetadataRequest(), 1))
	c.recvIDs(1)
	before := socket.read
	s.Shutdown(t.Context())
	if _, err := c.Read(make([]byte, 1)); err != io.EOF || socket.read == before {
		t.Errorf("got %v after %d bytes, want an alert and then the end", err, socket.read-before)
	}
}

func TestPlaintextClientGetsNoAlert(t *testing.T) {
	server, _ := tlsPair(t)
	log := newLines()
	s := prepared(t, Config{Handler: handlerFunc(echo), Logger: log.logger()}, stallWindow)
	c := dial(t, protect(t, s, &Protection{TLS: server}))
	c.send(frame(kmsg.NewPtrApiVersionsRequest(), 1))
	c.closed()
	if line := log.next(t); !strings.Contains(line, "security.protocol to SSL or SASL_SSL") {
		t.Errorf("the log does not name the fix: %s", line)
	}
}

func TestTLSClientOfPlaintextListenerIsTold(t *testing.T) {
	_, trusting := tlsPair(t)
	_, addr := running(t, Config{Handler: handlerFunc(echo)})
	err := tls.Client(dial(t, addr).Conn, trusting).Handshake()
	if _, ok := err.(tls.RecordHeaderError); !ok {
		t.Errorf("got %v, want an error that says the server has no TLS", err)
	}
}

func TestFailedHandshakeIsReported(t *testing.T) {
	server, trusting := tlsPair(t)
	server.ClientAuth = tls.RequireAnyClientCert
	failures := make(chan error, 2)
	s := prepared(t, Config{Handler: handlerFunc(echo)}, stallWindow)
	addr := protect(t, s, &Protection{TLS: server, HandshakeFailed: func(_ *ConnInfo, err error) { failures <- err }})
	dial(t, addr).Close() // a health check is no failure
	c := client{t, tls.Client(dial(t, addr).Conn, trusting)}
	c.Write(frame(kmsg.NewPtrApiVersionsRequest(), 1))
	c.closed()
	if err := <-failures; !strings.Contains(err.Error(), "certificate") {
		t.Errorf("got %v, want the missing certificate", err)
	}
}

func TestPortProbeIsNoFailedHandshake(t *testing.T) {
	server, trusting := tlsPair(t)
	log := newLines()
	s := prepared(t, Config{Handler: handlerFunc(echo), Logger: log.logger()}, stallWindow)
	addr := protect(t, s, &Protection{TLS: server, HandshakeFailed: func(_ *ConnInfo, err error) { t.Error(err) }})
	probe := dial(t, addr)
	probe.Write([]byte("\n"))
	probe.Close()
	waittest.For(t, func() bool { return s.Stats().Closed[reasonPeerClosed.String()] == 1 })

	leaving := dial(t, addr)
	trusting.VerifyConnection = func(tls.ConnectionState) error { return leaving.Close() }
	tls.Client(leaving.Conn, trusting).Handshake()
	waittest.For(t, func() bool { return s.Stats().Closed[reasonHandshakeLeft.String()] == 1 })
}

func TestDistrustfulClientIsExplained(t *testing.T) {
	server, trusting := tlsPair(t)
	failures := make(chan error, 1)
	s := prepared(t, Config{Handler: handlerFunc(echo)}, stallWindow)
	addr := protect(t, s, &Protection{TLS: server, HandshakeFailed: func(_ *ConnInfo, err error) { failures <- err }})
	for _, likeOpenSSL := range []bool{false, true} {
		c, config := dial(t, addr), trusting.Clone()
		config.VerifyConnection = func(tls.ConnectionState) error {
			if likeOpenSSL {
				c.Write([]byte{21, 3, 3, 0, 2, 2, 48}) // the alert unknown_ca, not encrypted
			}
			return io.ErrNoProgress
		}
		tls.Client(c.Conn, config).Handshake()
		if err := <-failures; !strings.Contains(err.Error(), "does not trust the broker's certificate") {
			t.Errorf("got %v", err)
		}
	}
	if err := tls.Client(dial(t, addr).Conn, trusting).Handshake(); err != nil {
		t.Errorf("with the authority: %v", err)
	}
}

func TestHandshakeHasATimeLimit(t *testing.T) {
	server, _ := tlsPair(t)
	log := newLines()
	s := prepared(t, Config{Handler: handlerFunc(echo), Logger: log.logger()}, stallWindow)
	s.handshakeTimeout = time.Millisecond
	staysSilent(t, protect(t, s, &Protection{TLS: server}))
	if line := log.next(t); !strings.Contains(line, reasonLoginTimeout.String()) {
		t.Errorf("got %s", line)
	}
}

func TestHandshakeHasASizeLimit(t *testing.T) {
	server, trusting := tlsPair(t)
	server.ClientAuth = tls.RequireAnyClientCert
	certificate := server.Certificates[0]
	for size := 0; size < 100<<10; size += len(certificate.Certificate[0]) {
		certificate.Certificate = append(certificate.Certificate, certificate.Certificate[0])
	}
	trusting.Certificates = []tls.Certificate{certificate}
	failures := make(chan error, 1)
	s := prepared(t, Config{Handler: handlerFunc(echo)}, stallWindow)
	addr := protect(t, s, &Protection{TLS: server, HandshakeFailed: func(_ *ConnInfo, err error) { failures <- err }})
	c := tls.Client(dial(t, addr).Conn, trusting)
	c.Write(frame(kmsg.NewPtrApiVersionsRequest(), 1))
	if _, err := c.Read(make([]byte, 1)); err == nil {
		t.Fatal("the client is served")
	}
	if err := <-failures; !strings.Contains(err.Error(), "shorter certificate chain") {
		t.Errorf("got %v", err)
	}
}
