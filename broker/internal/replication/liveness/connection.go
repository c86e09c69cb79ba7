package liveness

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/dialing"
	"gregor/broker/internal/core/peers"
	"gregor/internal/login/kerberos/initiator"
	"gregor/internal/meta"
	"gregor/internal/protocol"
)

// connection carries the heartbeats to one broker.
type connection struct {
	net.Conn
	renewAt           time.Time // of the SASL session
	first             *kmsg.ApiVersionsResponse
	request, response []byte
	roundTrip         time.Duration // of the last heartbeat
}

// open returns a connection on which the broker has just answered a heartbeat. Whenever limit passes without a result,
// it asks for another attempt beside the earlier ones.
func (m *Monitor) open(ctx context.Context, w *watch, limit time.Duration) (*connection, error) {
	var attempts dialing.Pool[*connection]
	defer attempts.Close()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	attempt := func(ctx context.Context) (*connection, error) {
		c, err := m.setUp(ctx, w, limit)
		if deadline, _ := ctx.Deadline(); err != nil && time.Now().Before(deadline) {
			fail(err) // even a late refusal says whether the broker runs
		}
		return c, err
	}
	for ctx.Err() == nil {
		waiting, cancel := context.WithTimeout(ctx, limit)
		c, _, err := attempts.Get(waiting, w.address, attempt)
		cancel()
		if err == nil {
			return c, nil
		}
	}
	return nil, context.Cause(ctx)
}

// setUp includes the first heartbeat, because a proxy accepts a connection before it has reached the broker.
func (m *Monitor) setUp(ctx context.Context, w *watch, limit time.Duration) (*connection, error) {
	plain, err := m.conf.Dial(ctx, "tcp", w.address)
	if err != nil {
		return nil, err
	}
	if w.state() == Down {
		w.allow(2 * startGrace) // it is starting, and stays Down for as long as new attempts get this far
	}
	login, cancel := context.WithCancel(ctx)
	defer cancel()
	// The broker has answered the SASL handshake by then, and a KDC that hangs must not make it look silent.
	login = initiator.BeforeKDC(login, func() {
		m.heardFrom(w, limit)
		time.AfterFunc(limit, cancel)
	})
	c := &connection{request: heartbeatRequest(0)}
	if c.Conn, c.renewAt, err = m.conf.Security.Secure(login, plain, w.address, clientID); err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if err := m.identify(ctx, w, c.Conn); err != nil {
		c.Close()
		return nil, err
	}
	if c.first, err = c.exchange(c.request, dialing.Timeout); err != nil {
		c.Close()
		return nil, err
	}
	c.roundTrip = 0 // it includes the setup
	return c, nil
}

// identify checks that a secured connection has reached the watched broker. Another one at its address would keep a
// dead broker Healthy, and its reports would be believed.
func (m *Monitor) identify(ctx context.Context, w *watch, conn net.Conn) error {
	if m.conf.Expect == nil {
		return nil
	}
	dialer := peers.Dialer{
		ClientID: clientID, AsBroker: true, Timeout: dialing.Timeout,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil },
	}
	at := meta.Endpoint{Protocol: dialer.Security.Protocol(), Host: w.host, Port: w.port}
	_, err := dialer.Dial(ctx, []meta.Endpoint{at}, m.conf.Expect(w.id))
	return err
}

func heartbeatRequest(padding int) []byte {
	heartbeat := kmsg.NewPtrApiVersionsRequest()
	heartbeat.Version = heartbeatVersion
	heartbeat.ClientSoftwareName, heartbeat.ClientSoftwareVersion = protocol.SoftwareName, protocol.BrokerSoftwareVersion
	if padding > 0 {
		heartbeat.UnknownTags.Set(protocol.PaddingTag, make([]byte, padding))
	}
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID)).AppendRequest(nil, heartbeat, 0)
}

// exchange sends one heartbeat. A response that it cannot read, as from Kafka before 2.4, is a sign of life too.
func (c *connection) exchange(request []byte, limit time.Duration) (*kmsg.ApiVersionsResponse, error) {
	sent := time.Now()
	if err := c.SetDeadline(sent.Add(limit)); err != nil {
		return nil, err
	}
	if _, err := c.Write(request); err != nil {
		return nil, err
	}
	var prefix [4]byte
	if _, err := io.ReadFull(c, prefix[:]); err != nil {
		return nil, err
	}
	const correlationBytes = 4
	size := binary.BigEndian.Uint32(prefix[:])
	if size < correlationBytes || size > maxResponseBytes {
		return nil, fmt.Errorf("%d bytes cannot be an ApiVersions response", size)
	}
	c.response = append(c.response[:0], make([]byte, size)...)
	if _, err := io.ReadFull(c, c.response); err != nil {
		return nil, err
	}
	c.roundTrip = time.Since(sent)
	resp := &kmsg.ApiVersionsResponse{Version: heartbeatVersion}
	if resp.ReadFrom(c.response[correlationBytes:]) != nil {
		return new(kmsg.ApiVersionsResponse), nil
	}
	return resp, nil
}
