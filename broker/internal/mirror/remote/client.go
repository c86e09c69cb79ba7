package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/mirror/link"
	"gregor/internal/limits/backoff"
)

const (
	requestTimeout = 15 * time.Second
	// dialStagger is how long one address may stay silent before the next is tried beside it.
	dialStagger = 250 * time.Millisecond
	maxBrokers  = 1000
	// anyBroker stands for the connection that requests without a particular broker use.
	anyBroker = -1
)

// ErrOtherCluster says that the source's addresses lead to a cluster with another id.
var ErrOtherCluster = errors.New("another cluster has taken the source's place")

// Client has one connection to each broker of a source that it has needed. It is safe for concurrent use.
type Client struct {
	Source *link.Source
	// Impatient gives up sooner on optional requests, because a user waits. It is set before the first request.
	Impatient bool

	mu        sync.Mutex
	clusterID string
	brokers   map[int32]string // replaced as a whole
	conns     map[int32]*peers.Conn
	dials     int // counts the calls of nextAddresses
	ignored   map[int16]ignoredRequest
	closed    bool
}

// New returns a client. If the source has no cluster id yet, the first broker that responds decides it.
func New(source *link.Source) *Client {
	return &Client{
		Source: source, clusterID: source.ClusterID, conns: map[int32]*peers.Conn{}, ignored: map[int16]ignoredRequest{},
	}
}

// ClusterID returns the source's id, once a request has succeeded.
func (c *Client) ClusterID() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.clusterID
}

// Brokers returns the ids of the brokers that the source has last named.
func (c *Client) Brokers() []int32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.brokers))
}

// Close ends the connections, and the requests on them.
func (c *Client) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	for _, conn := range c.conns {
		conn.Close()
	}
}

// request sends req at the highest common version up to limit.
func request[R kmsg.Response](ctx context.Context, c *Client, broker int32, req kmsg.Request, limit int16) (R, error) {
	do := c.do
	if isOptional(req) {
		do = c.doOptional
	}
	resp, err := do(ctx, broker, req, limit)
	typed, _ := resp.(R)
	return typed, err
}

// do repeats a request that fails on an old connection on a new one, since all requests only read.
func (c *Client) do(ctx context.Context, broker int32, req kmsg.Request, limit int16) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for retried := false; ; retried = true {
		conn, err := c.conn(ctx, broker)
		if err != nil {
			return nil, err
		}
		resp, err := send(ctx, conn, req, limit)
		if err == nil {
			return resp, nil
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return nil, fmt.Errorf("the source has not answered %s: %w", kmsg.NameForKey(req.Key()), err)
		}
		if retried || !conn.Broken() || ctx.Err() != nil {
			return nil, err
		}
	}
}

func send(ctx context.Context, conn *peers.Conn, req kmsg.Request, limit int16) (kmsg.Response, error) {
	version, err := conn.Version(req)
	if err != nil {
		return nil, fmt.Errorf("the source does not serve %s: %w", kmsg.NameForKey(req.Key()), peers.ErrUnsupported)
	}
	req.SetVersion(min(version, limit))
	return conn.Do(ctx, req)
}

func (c *Client) conn(ctx context.Context, broker int32) (*peers.Conn, error) {
	c.mu.Lock()
	conn, brokers := c.conns[broker], c.brokers
	c.mu.Unlock()
	var err error
	switch {
	case conn != nil && !conn.Broken():
		return conn, nil
	case broker == anyBroker:
		conn, err = c.dialAny(ctx, c.nextAddresses())
	case brokers[broker] == "":
		err = fmt.Errorf("broker %d of the source is down", broker)
	default:
		if conn, err = c.dial(ctx, brokers[broker]); err != nil {
			// Not wrapped: one address that has gone to another cluster does not mean that the source has.
			err = fmt.Errorf("broker %d of the source, at its advertised address: %v", broker, err)
		}
	}
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		conn.Close()
		return nil, net.ErrClosed
	}
	if other := c.conns[broker]; other != nil && !other.Broken() {
		conn.Close()
		return other, nil
	}
	c.conns[broker] = conn
	return conn, nil
}

// nextAddresses returns all addresses of the source, and begins with another one each time. A broker that turns its
// clients away still accepts their connections, so it must not always be tried first.
func (c *Client) nextAddresses() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := slices.Concat(c.Source.Servers, slices.Sorted(maps.Values(c.brokers)))
	first := c.dials % len(all)
	c.dials++
	return slices.Concat(all[first:], all[:first])
}

// dialAny returns the first connection that works, or the error that says most.
func (c *Client) dialAny(ctx context.Context, addresses []string) (first *peers.Conn, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conns, errs := make([]*peers.Conn, len(addresses)), make([]error, len(addresses))
	var dials sync.WaitGroup
	for i, address := range addresses {
		attempt, ended := context.WithCancel(ctx)
		dials.Go(func() {
			defer ended()
			if conns[i], errs[i] = c.dial(ctx, address); errs[i] == nil {
				cancel()
			}
		})
		if backoff.Sleep(attempt, dialStagger) != nil && ctx.Err() != nil {
			break
		}
	}
	dials.Wait()
	for i, conn := range conns {
		switch {
		case conn != nil && first == nil && !conn.Broken():
			first = conn
		case conn != nil:
			conn.Close()
		case err == nil, errors.Is(errs[i], ErrOtherCluster), errors.Is(errs[i], peers.ErrAuthentication):
			err = errs[i]
		}
	}
	if first != nil {
		return first, nil
	}
	return nil, cmp.Or(err, ctx.Err())
}

func (c *Client) dial(ctx context.Context, address string) (*peers.Conn, error) {
	conn, err := c.Source.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	if err := c.identify(ctx, conn, address); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func (c *Client) identify(ctx context.Context, conn *peers.Conn, address string) error {
	if err := link.CheckFetchVersion(conn); err != nil {
		return fmt.Errorf("%s: %w", address, err)
	}
	resp, err := send(ctx, conn, metadataRequest([]string{}), metadataVersion)
	if err != nil {
		return fmt.Errorf("%w; if the source needs a login, check security.protocol", err)
	}
	metadata := resp.(*kmsg.MetadataResponse)
	if err := c.followRestore(ctx, conn, metadata.ClusterID); err != nil {
		return err
	}
	return c.learn(metadata)
}

// followRestore takes over the id of a source that has been restored without a loss.
func (c *Client) followRestore(ctx context.Context, conn *peers.Conn, id *string) error {
	known := c.ClusterID()
	if known == "" || id == nil || *id == "" || *id == known {
		return nil
	}
	restored, err := link.Continues(ctx, conn, known)
	if restored {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.clusterID = *id
	}
	return err
}

// learn checks the cluster id in a response, and notes the brokers.
func (c *Client) learn(resp *kmsg.MetadataResponse) error {
	switch {
	case resp.ClusterID == nil || *resp.ClusterID == "" || len(resp.Brokers) == 0:
		return errors.New("the source tells no cluster id or no brokers; it may be starting")
	case len(resp.Brokers) > maxBrokers || len(*resp.ClusterID) > 255:
		return fmt.Errorf("the source has more than %d brokers, or a cluster id of more than 255 bytes", maxBrokers)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.clusterID = cmp.Or(c.clusterID, *resp.ClusterID); c.clusterID != *resp.ClusterID {
		return fmt.Errorf("%w: its cluster id is %q, not %q", ErrOtherCluster, *resp.ClusterID, c.clusterID)
	}
	brokers := make(map[int32]string, len(resp.Brokers))
	for _, b := range resp.Brokers {
		brokers[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	for id, conn := range c.conns {
		if brokers[id] != c.brokers[id] {
			conn.Close()
			delete(c.conns, id)
		}
	}
	c.brokers = brokers
	return nil
}

// eachBroker calls f for all known brokers, several at a time, and returns the first error. f calls merge for whatever
// changes shared results.
func (c *Client) eachBroker(f func(broker int32, merge func(func())) error) error {
	ids := c.Brokers()
	var merging sync.Mutex
	errs := make([]error, len(ids))
	_ = controller.InParallel(len(ids), func(i int) error {
		errs[i] = f(ids[i], func(change func()) {
			merging.Lock()
			defer merging.Unlock()
			change()
		})
		return nil // one broker that is down must not hide the others
	})
	return cmp.Or(errs...)
}
