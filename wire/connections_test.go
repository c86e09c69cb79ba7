package wire

import (
	"context"
	"crypto/tls"
	"io"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testkit/waittest"
)

func TestConnections(t *testing.T) {
	s, addr := running(t, Config{Handler: handlerFunc(func(ctx context.Context, req *Request) Reply {
		req.Conn.CountConverted(2)
		return echo(ctx, req)
	})})
	c := dial(t, addr)
	waittest.For(t, func() bool { return len(s.Connections()) == 1 })
	if got := s.Connections()[0]; !got.LastRequest.IsZero() || got.ProduceVersion != -1 || got.FetchVersion != -1 ||
		got.LoggingIn || got.Opened.IsZero() || got.Remote.String() != c.LocalAddr().String() {
		t.Errorf("before the first request: %+v", got)
	}

	// The reader gives the race detector something to find.
	reading, stop := context.WithCancel(t.Context())
	var reader sync.WaitGroup
	reader.Go(func() {
		for reading.Err() == nil {
			s.Connections()
		}
	})
	hello := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "soft", ClientSoftwareVersion: "1.2"}
	var in, out int64
	for i, req := range []kmsg.Request{hello, produceRequest(7, -1, 10), fetchRequest(), metadataRequest()} {
		f := frame(req, int32(i))
		c.send(f)
		_, body := c.recv()
		in, out = in+int64(len(f)), out+int64(8+len(body))
	}
	stop()
	reader.Wait()

	waittest.For(t, func() bool { return s.Connections()[0].BytesOut == out })
	if got := s.Connections()[0]; got.BytesIn != in || got.ClientID != "tester" || got.SoftwareName != "soft" ||
		got.SoftwareVersion != "1.2" || got.ProduceVersion != 7 || got.FetchVersion != 12 || got.Converted != 8 ||
		got.LastKey != kmsg.Metadata.Int16() || got.LastRequest.UnixMilli() < got.Opened.UnixMilli() {
		t.Errorf("after %d bytes: %+v", in, got)
	}
	c.Close()
	waittest.For(t, func() bool { return len(s.Connections()) == 0 })
}

func TestConnectionHasUserAfterLogin(t *testing.T) {
	s := prepared(t, Config{Handler: handlerFunc(echo)}, stallWindow)
	c := dial(t, protect(t, s, &Protection{NewSession: func(*ConnInfo, *tls.ConnectionState) (Session, error) {
		return &password{ExchangingTokens}, nil
	}}))
	waittest.For(t, func() bool { return len(s.Connections()) == 1 })
	if got := s.Connections()[0]; !got.LoggingIn || got.User != "" {
		t.Errorf("before the login: %+v", got)
	}
	c.send(rawFrame([]byte("pw")))
	if _, err := io.ReadFull(c, make([]byte, len(rawFrame([]byte("ok"))))); err != nil {
		t.Fatal(err)
	}
	if got := s.Connections()[0]; got.LoggingIn || got.User != "User:alice" {
		t.Errorf("after the login: %+v", got)
	}
}
