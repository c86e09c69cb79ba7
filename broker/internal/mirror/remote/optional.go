package remote

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
	"gregor/internal/protocol/traits"
)

const (
	impatientTimeout = 5 * time.Second
	// A request that was ignored maxIgnored times in a row counts as unsupported for ignoredPause. Once may be a pause of
	// the source or of the network.
	maxIgnored   = 3
	ignoredPause = 10 * time.Minute
)

// ignoredRequest counts how often in a row a source that answers Metadata has not answered an optional request.
type ignoredRequest struct {
	count int
	until time.Time
	// answered shows that the source has the request. Later failures are faults of a broker or of the network.
	answered bool
}

// isOptional leaves out DescribeConfigs: without its retention, a copy might delete records that the source keeps.
func isOptional(req kmsg.Request) bool {
	return traits.IsOptional(req.Key()) && req.Key() != kmsg.DescribeConfigs.Int16()
}

// doOptional treats a request that the source never answers like one that it lacks.
func (c *Client) doOptional(ctx context.Context, broker int32, req kmsg.Request, limit int16) (kmsg.Response, error) {
	unsupported := fmt.Errorf("the source does not answer %s: %w", kmsg.NameForKey(req.Key()), peers.ErrUnsupported)
	c.mu.Lock()
	ignored := c.ignored[req.Key()]
	c.mu.Unlock()
	if time.Now().Before(ignored.until) {
		return nil, unsupported
	}
	timeout := requestTimeout
	if c.Impatient {
		timeout = impatientTimeout
	}
	attempt, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resp, err := c.do(attempt, broker, req, limit)
	if err != nil && (ignored.answered || errors.Is(err, peers.ErrUnsupported) || !c.responds(ctx, broker)) {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil || c.ignored[req.Key()].answered: // another broker may have answered meanwhile
		ignored = ignoredRequest{answered: true}
	case c.Impatient || ignored.count+1 >= maxIgnored:
		ignored.until, err = time.Now().Add(ignoredPause), unsupported
	default:
		ignored.count++
	}
	c.ignored[req.Key()] = ignored
	return resp, err
}

func (c *Client) responds(ctx context.Context, broker int32) bool {
	ctx, cancel := context.WithTimeout(ctx, impatientTimeout)
	defer cancel()
	_, err := c.do(ctx, broker, metadataRequest([]string{}), metadataVersion)
	return err == nil
}
