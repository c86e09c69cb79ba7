package link

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
	"gregor/internal/sockerr"
)

// probeTimeout bounds the question for a server's versions, which a node that is starting does not answer.
const probeTimeout = time.Second

// connect returns a connection whose empty first message the other node has accepted.
func connect(ctx context.Context, dialer peers.Dialer, address string) (*peers.Conn, error) {
	host, number, err := net.SplitHostPort(address)
	port, portErr := strconv.ParseUint(number, 10, 16)
	if err != nil || portErr != nil {
		return nil, fmt.Errorf("address %q is not HOST:PORT", address)
	}
	at := []meta.Endpoint{{Listener: dialer.Listener, Protocol: dialer.Security.Protocol(), Host: host, Port: int32(port)}}
	conn, err := greet(ctx, dialer, at)
	switch {
	case err == nil:
		return conn, nil
	case errors.Is(err, peers.ErrAuthentication):
		return nil, fmt.Errorf("%w: %w", rpc.ErrDenied, err)
	case errors.Is(err, sockerr.Refused):
		return nil, fmt.Errorf("%w by %s", rpc.ErrRefused, address)
	case errors.Is(err, peers.ErrProtocol):
		return nil, fmt.Errorf("%w: %w; check that the port is that of an inter-broker listener with the protocol %s",
			rpc.ErrUnsupported, err, at[0].Protocol)
	case !errors.Is(err, io.EOF) && !errors.Is(err, sockerr.Reset):
		return nil, err
	case lacksQuorum(ctx, dialer, at):
		return nil, fmt.Errorf("%w: %s is a broker without the built-in quorum; start it with the same --cluster, "+
			"or correct the list", rpc.ErrUnsupported, address)
	}
	return nil, fmt.Errorf("%s has closed the connection; if it is running, check that its inter-broker listener has "+
		"the protocol %s too, and see its log", address, at[0].Protocol)
}

func greet(ctx context.Context, dialer peers.Dialer, at []meta.Endpoint) (*peers.Conn, error) {
	dialer.Quorum = true
	conn, err := dialer.Dial(ctx, at, nil)
	if err != nil {
		return nil, err
	}
	resp, err := conn.Do(ctx, new(peers.QuorumRequest))
	if err == nil {
		_, err = decodeResult(resp.(*peers.QuorumResponse))
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// lacksQuorum reports whether a server says that it does not know the request. Brokers close the connection of an
// unknown request without a word, as a node does that has just been killed.
func lacksQuorum(ctx context.Context, dialer peers.Dialer, at []meta.Endpoint) bool {
	dialer.Timeout = probeTimeout
	conn, err := dialer.Dial(ctx, at, nil)
	if err != nil {
		return false
	}
	defer conn.Close()
	_, err = conn.Version(new(peers.QuorumRequest))
	return err != nil
}
