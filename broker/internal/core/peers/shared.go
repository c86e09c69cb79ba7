package peers

import (
	"cmp"
	"context"
	"net"
	"strconv"
	"time"

	"gregor/broker/internal/core/dialing"
	"gregor/internal/meta"
)

const (
	// recheckTimeout limits the request that shows whether a connection that was made for another caller still works.
	recheckTimeout = 2 * time.Second
	// slowSetup is the default of replica.fetch.wait.max.ms. If a new connection takes longer, it is quicker to wait for
	// the response to a fetch than to take the fetch back.
	slowSetup = 500 * time.Millisecond
)

func addressOf(e meta.Endpoint) string { return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))) }

// dialShared gets a connection from d.Shared.
func (d *Dialer) dialShared(ctx context.Context, e meta.Endpoint, peer *dialing.Peer) (*Conn, error) {
	dialer := *d // the attempt may outlive this call
	connect := func(ctx context.Context) (*Conn, error) { return dialer.connect(ctx, e, peer) }
	for {
		c, reused, err := d.Shared.Get(ctx, addressOf(e), connect)
		if !reused {
			return c, err
		}
		d.configure(c)
		if c.stillWorks(ctx, peer) {
			return c, nil
		}
		_ = c.Close()
		if ctx.Err() == nil { // the others are older
			d.Shared.CloseSpares(addressOf(e))
		}
	}
}

// configure sets what may differ between the dialers that share their attempts.
func (d *Dialer) configure(c *Conn) {
	c.clientID = d.ClientID
	c.asBroker = d.AsBroker
	c.timeout = d.timeout()
	c.limit = cmp.Or(d.MaxAnswer, defaultMaxAnswer)
	c.highest = d.Highest
}

func (c *Conn) stillWorks(ctx context.Context, peer *dialing.Peer) bool {
	ctx, cancel := context.WithTimeout(ctx, recheckTimeout)
	defer cancel()
	return c.askVersions(ctx, peer) == nil && c.identify(ctx, peer) == nil // it may have been made for another node
}

// withGrace returns a context that ends late enough after abandon for a parked fetch to be answered.
func withGrace(abandon context.Context) (_ context.Context, stop func() bool) {
	delayed, cancel := context.WithCancel(context.Background())
	return delayed, context.AfterFunc(abandon, func() { time.AfterFunc(2*slowSetup, cancel) })
}
