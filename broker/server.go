package broker

import (
	"context"
	"net"
	"net/netip"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/config"
	"gregor/broker/internal/records/workspace"
	"gregor/broker/peers"
	"gregor/broker/twophase"
	"gregor/wire"
)

// Handle implements wire.Handler for a broker that has started.
func (b *Broker) Handle(ctx context.Context, req *wire.Request) wire.Reply {
	return b.router.Handle(ctx, req)
}

// newServer makes the front end. Its limits can change at run time, so subscribe sets them.
func (b *Broker) newServer() (*wire.Server, error) {
	c := wire.Config{
		Listen:        b.listen,
		Handler:       b.router,
		Logger:        b.levels.Logger(logOfWire),
		Supports:      b.router.Supports,
		Observe:       b.requestObserver(),
		NewBody:       newBody,
		Delay:         func(peer netip.Addr) time.Duration { return b.quotas.Connect(peer.String(), time.Now()) },
		MaxFrame:      b.conf.SocketRequestMaxBytes,
		QueuedBytes:   b.conf.QueuedMaxRequestBytes,
		SendBuffer:    int(b.conf.SocketSendBuffer),
		ReceiveBuffer: int(b.conf.SocketReceiveBuffer),
		IdleTimeout:   idleTimeout(b.conf.ConnectionsMaxIdle),
		Pace:          func(listener string) time.Duration { return b.quotas.Accept(listener, time.Now()) },

		MaxDecodedBytes: workspace.MaxRequestBytes(b.conf),
	}
	if b.quorum = b.newQuorum(); b.quorum != nil {
		c = b.quorum.Wrap(c)
	}
	return wire.New(c)
}

// listenerLayer makes the address of Config.Listener, which may be nil, the default of listeners.
func listenerLayer(l net.Listener) config.Layer {
	if l == nil {
		return config.Layer{}
	}
	return config.Layer{Origin: "Config.Listener", Values: map[string]string{"listeners": "PLAINTEXT://" + l.Addr().String()}}
}

// listen returns Config.Listener for its address, and binds any other.
func (b *Broker) listen(address string) (net.Listener, error) {
	if b.listener != nil && b.listener.Addr().String() == address {
		return b.listener, nil
	}
	return new(net.ListenConfig).Listen(context.Background(), "tcp", address)
}

// newBody returns an empty request for the versions that kmsg lacks or encodes differently from Kafka, and else nil.
func newBody(key, version int16) kmsg.Request {
	if body := peers.NewBody(key, version); body != nil {
		return body
	}
	return twophase.NewBody(key, version)
}

// idleTimeout is connections.max.idle.ms, where 0 and less mean never.
func idleTimeout(d time.Duration) time.Duration {
	const never = 100 * 365 * 24 * time.Hour
	if d <= 0 {
		return never
	}
	return d
}
