package kafkatest

import (
	"encoding/binary"
	"io"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Client is one raw connection. It fails its test on any error.
type Client struct {
	T             testing.TB
	Conn          net.Conn
	CorrelationID int32
	ID            string
}

// Dial connects to a broker until the test ends.
func Dial(t testing.TB, addr string) *Client {
	t.Helper()
	conn, err := Connect(t, addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(Timeout))
	return &Client{T: t, Conn: conn, ID: "test"}
}

// Send writes a request at the version that it has.
func (c *Client) Send(r kmsg.Request) {
	c.T.Helper()
	f := kmsg.NewRequestFormatter(kmsg.FormatterClientID(c.ID))
	c.CorrelationID++
	frame := f.AppendRequest(nil, r, c.CorrelationID)
	if frame == nil {
		c.T.Fatalf("key %d v%d: a string is too long to be sent", r.Key(), r.GetVersion())
	}
	if _, err := c.Conn.Write(frame); err != nil {
		c.T.Fatal(err)
	}
}

// Receive reads the response to r, which must be the oldest without one.
func (c *Client) Receive(r kmsg.Request, correlation int32) kmsg.Response {
	c.T.Helper()
	var size [4]byte
	if _, err := io.ReadFull(c.Conn, size[:]); err != nil {
		c.T.Fatalf("reading the answer to key %d v%d: %v", r.Key(), r.GetVersion(), err)
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(c.Conn, frame); err != nil {
		c.T.Fatal(err)
	}
	in := kbin.Reader{Src: frame}
	if got := in.Int32(); got != correlation {
		c.T.Fatalf("correlation id is %d, want %d", got, correlation)
	}
	if r.IsFlexible() && r.Key() != 18 {
		kmsg.SkipTags(&in)
	}
	resp := r.ResponseKind()
	if err := resp.ReadFrom(in.Src); err != nil {
		c.T.Fatalf("key %d v%d: answer does not parse: %v", r.Key(), r.GetVersion(), err)
	}
	if got := resp.AppendTo(nil); len(got) != len(in.Src) {
		c.T.Fatalf("key %d v%d: answer has %d bytes, kmsg reads %d of them", r.Key(), r.GetVersion(), len(in.Src), len(got))
	}
	return resp
}

// Do sends r at version and returns the response.
func Do[R kmsg.Response](c *Client, version int16, r kmsg.Request) R {
	c.T.Helper()
	r.SetVersion(version)
	c.Send(r)
	return c.Receive(r, c.CorrelationID).(R)
}

func Text(s *string) string {
	if s == nil {
		return "<null>"
	}
	return *s
}
