package wire

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// password is a Session that expects SaslHandshake and then a token that starts with "pw".
type password struct{ phase Phase }

func (p *password) Phase() Phase { return p.phase }

const defaultMaxLoginFrame = 512 << 10

func (p *password) MaxLoginFrame() int32 { return defaultMaxLoginFrame }

func (p *password) BeginKerberos(byte) bool { return false }
func (p *password) UsesKerberos() bool      { return false }
func (p *password) User() string            { return "User:alice" }
func (p *password) Close()                  {}

func (p *password) Admit(key int16) error {
	if p.phase != LoggedIn && key != keyAPIVersions && key != kmsg.SASLHandshake.Int16() {
		return errors.New("log in first")
	}
	return nil
}

func (p *password) Token(token []byte) []byte {
	if p.phase = Rejected; bytes.HasPrefix(token, []byte("pw")) {
		p.phase = LoggedIn
	}
	return []byte("ok")
}

func passwordServer(t *testing.T) (*Server, *Protection) {
	handle := func(ctx context.Context, req *Request) Reply {
		if req.Key == kmsg.SASLHandshake.Int16() {
			req.Conn.Session.(*password).phase = ExchangingTokens
		}
		return echo(ctx, req)
	}
	return prepared(t, Config{Handler: handlerFunc(handle)}, stallWindow),
		&Protection{NewSession: func(*ConnInfo, *tls.ConnectionState) (Session, error) { return new(password), nil }}
}

func TestPipelinedLogin(t *testing.T) {
	s, p := passwordServer(t)
	addr := protect(t, s, p)
	for _, padding := range []int{0, 100_000} {
		c := dial(t, addr)
		c.send(frame(kmsg.NewPtrSASLHandshakeRequest(), 1), rawFrame(append([]byte("pw"), make([]byte, padding)...)),
			frame(produceRequest(7, -1, 2*defaultMaxLoginFrame), 2))
		c.recvIDs(1)
		got := make([]byte, 6)
		if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, rawFrame([]byte("ok"))) {
			t.Fatalf("got the token %q, %v", got, err)
		}
		c.recvIDs(2)
		if n := s.loginBudget.Used(); n != 0 {
			t.Errorf("a client that has logged in holds %d bytes of the login budget", n)
		}
	}
}

func TestNothingIsServedBeforeTheLogin(t *testing.T) {
	hello, handshake := frame(kmsg.NewPtrApiVersionsRequest(), 1), frame(kmsg.NewPtrSASLHandshakeRequest(), 1)
	metadata := frame(kmsg.NewPtrMetadataRequest(), 2)
	for name, tc := range map[string]struct {
		send      [][]byte
		responses int
		reason    reason
	}{
		"request":                {[][]byte{hello, metadata, hello}, 1, reasonNotAdmitted},
		"header of a request":    {[][]byte{metadata[:4+minFrame]}, 0, reasonNotAdmitted},
		"behind a wrong token":   {[][]byte{handshake, rawFrame([]byte("no")), rawFrame([]byte("pw")), metadata}, 1, reasonLoginFailed},
		"empty token":            {[][]byte{handshake, rawFrame(nil)}, 1, reasonBadFrame},
		"length above the limit": {[][]byte{{0, 8, 0, 1}}, 0, reasonBadFrame},
		"too many requests":      {[][]byte{bytes.Repeat(hello, maxLoginFrames+5)}, maxLoginFrames, reasonNotAdmitted},
	} {
		t.Run(name, func(t *testing.T) {
			s, p := passwordServer(t)
			c := dial(t, protect(t, s, p))
			c.send(tc.send...)
			for range tc.responses {
				c.recvIDs(1)
			}
			c.closed()
			if stats := s.Stats(); stats.Closed[tc.reason.String()] != 1 || stats.Requests[kmsg.Metadata.Int16()] != 0 {
				t.Errorf("got %+v, want one end as %q and no Metadata", stats, tc.reason)
			}
		})
	}
}

func TestLoginHasATimeLimit(t *testing.T) {
	s, p := passwordServer(t)
	s.loginTimeout = time.Millisecond
	staysSilent(t, protect(t, s, p))
	s.Shutdown(t.Context())
	if closed := s.Stats().Closed; closed[reasonLoginTimeout.String()] != 1 {
		t.Errorf("got %v", closed)
	}
}

func TestRejectionIsDelayed(t *testing.T) {
	s, p := passwordServer(t)
	p.FailureDelay = 50 * time.Millisecond
	c := dial(t, protect(t, s, p))
	began := time.Now()
	c.send(frame(kmsg.NewPtrSASLHandshakeRequest(), 1), rawFrame([]byte("no")))
	c.recvIDs(1)
	c.closed()
	if took := time.Since(began); took < p.FailureDelay {
		t.Errorf("rejected after %v", took)
	}
}

// kafka-python discards a response that it reads together with the end of the connection.
func TestRejectedClientHasTimeToReadWhy(t *testing.T) {
	s, p := passwordServer(t)
	p.FailureDelay = rejectionLinger
	c := dial(t, protect(t, s, p))
	began := time.Now()
	c.send(frame(kmsg.NewPtrSASLHandshakeRequest(), 1), rawFrame([]byte("no")))
	c.recvIDs(1)
	c.closed()
	if took := time.Since(began); took < p.FailureDelay+rejectionLinger {
		t.Errorf("closed after %v", took)
	}
}

// Whatever a client sends, no request but those of the login reaches the handler before the right token.
func FuzzLogin(f *testing.F) {
	handshake, metadata := frame(kmsg.NewPtrSASLHandshakeRequest(), 1), frame(kmsg.NewPtrMetadataRequest(), 2)
	f.Add(slices.Concat(handshake, rawFrame([]byte("pw")), metadata))
	f.Add(slices.Concat(frame(versioned(kmsg.NewPtrApiVersionsRequest(), 3), 1), handshake, rawFrame([]byte("no")), metadata))
	f.Fuzz(func(t *testing.T, input []byte) {
		s, p := passwordServer(t)
		near, far := net.Pipe()
		go io.Copy(io.Discard, near)
		go func() {
			near.Write(input)
			near.Close()
		}()
		c := newConn(s, far, listener{protection: p})
		c.serve()
		stats := s.Stats()
		delete(stats.Requests, keyAPIVersions)
		delete(stats.Requests, kmsg.SASLHandshake.Int16())
		if len(stats.Requests) > 0 && !bytes.Contains(input, []byte("pw")) || stats.Closed[reasonPanic.String()] > 0 {
			t.Errorf("got %+v", stats)
		}
	})
}

func FuzzRecordBoundaries(f *testing.F) {
	f.Add([]byte{23, 3, 3, 0, 2, 1, 2, 23, 3, 3, 0, 0, 23, 3, 3, 1, 0, 9}, uint8(3))
	f.Fuzz(func(t *testing.T, stream []byte, step uint8) {
		var tr transport
		for at, end := 0, 0; at < len(stream); {
			if at == end {
				if end = at + recordHeader; end <= len(stream) {
					end += int(binary.BigEndian.Uint16(stream[at+3:]))
				}
			}
			offered := stream[at:min(len(stream), at+1+int(step))]
			n := tr.restOfRecord(offered)
			if want := min(len(offered), end-at); n != want {
				t.Fatalf("%d bytes at offset %d, want %d", n, at, want)
			}
			at += n
		}
	})
}
