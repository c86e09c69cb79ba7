package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/mirror/progress"
)

// ShareProgress is how far a share group has come.
type ShareProgress struct {
	Partitions []progress.Share
	OnlyStarts bool // the source does not show the states above the start offsets
}

// Shares returns the progress of share groups, and after an error that of the others.
func (c *Client) Shares(ctx context.Context, groups Groups) (map[string]ShareProgress, error) {
	all := map[string]ShareProgress{}
	err := c.eachBroker(func(broker int32, merge func(func())) (first error) {
		for _, id := range groups.on(broker) {
			shares, err := askBroker(ctx, c, broker, progress.AskShares, []byte(id), "DESCRIBE on it")
			onlyStarts := errors.Is(err, peers.ErrUnsupported)
			if onlyStarts {
				shares, err = c.shareStarts(ctx, broker, id)
			}
			if err == nil {
				merge(func() { all[id] = ShareProgress{shares, onlyStarts} })
				continue
			}
			first = cmp.Or(first, fmt.Errorf("group %s: %w", prose.Quote(id), err))
			if errors.Is(err, context.DeadlineExceeded) { // each further group would take as long
				break
			}
		}
		return first
	})
	if err == nil && len(all) < len(groups) {
		err = fmt.Errorf("the source has not answered for %s", prose.Count(len(groups)-len(all), "group"))
	}
	return all, err
}

// shareStarts moves the start offsets of partitions without lag to their ends. Kafka stores a start offset only with
// the next acknowledgement, so the last jobs of a finished queue lie above the one that it shows.
func (c *Client) shareStarts(ctx context.Context, broker int32, id string) ([]progress.Share, error) {
	shares, finished, err := c.shareOffsets(ctx, broker, id)
	if err != nil || len(finished) == 0 {
		return shares, err
	}
	var names []string
	for _, i := range finished {
		names = append(names, shares[i].Topic)
	}
	listing, err := c.Topics(ctx, slices.Compact(names))
	if err != nil {
		return nil, err
	}
	ends, err := c.Ends(ctx, listing)
	if err != nil {
		return nil, err
	}
	shares, finished, err = c.shareOffsets(ctx, broker, id) // only a lag that is read after the ends covers them
	for _, i := range finished {
		if s := &shares[i]; s.Partition >= 0 && int(s.Partition) < len(ends[s.Topic]) {
			s.Start = max(s.Start, ends[s.Topic][s.Partition])
		}
	}
	return shares, err
}

// shareOffsets also returns the indexes of the partitions that are known to have no lag.
func (c *Client) shareOffsets(ctx context.Context, broker int32, id string) (shares []progress.Share, finished []int, _ error) {
	const lagVersion = 1
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: id}}
	resp, err := request[*kmsg.DescribeShareGroupOffsetsResponse](ctx, c, broker, req, lagVersion)
	if err != nil {
		return nil, nil, err
	}
	var code int16
	for _, g := range resp.Groups {
		code = cmp.Or(code, g.ErrorCode)
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				code = cmp.Or(code, p.ErrorCode)
				if req.Version == lagVersion && p.Lag == 0 && p.StartOffset >= 0 {
					finished = append(finished, len(shares))
				}
				shares = append(shares, progress.Share{Topic: t.Topic, Partition: p.Partition, Start: p.StartOffset})
			}
		}
	}
	return shares, finished, groupRefusal(code)
}

// Deliveries returns the progress of delayed delivery. Its errors are those of Ask.
func (c *Client) Deliveries(ctx context.Context) ([]progress.Delivery, error) {
	return Ask(ctx, c, progress.AskDeliveries, struct{}{}, "DESCRIBE on the topics")
}

// Waiting returns the partitions from which the source is going to deliver records.
func (c *Client) Waiting(ctx context.Context) (all []progress.Waiting, err error) {
	err = c.eachBroker(func(broker int32, merge func(func())) error {
		some, err := askBroker(ctx, c, broker, progress.AskWaiting, struct{}{}, "DESCRIBE on the topics")
		merge(func() { all = append(all, some...) })
		return err
	})
	return all, err
}

// Committing returns the topics that may lack the marker of a commit that was decided before the call.
func (c *Client) Committing(ctx context.Context) (map[string]bool, error) {
	topics, searched, partitions := map[string]bool{}, map[int32]bool{}, 0
	err := c.eachBroker(func(broker int32, merge func(func())) error {
		answer, err := askBroker(ctx, c, broker, progress.AskCommits, struct{}{}, "DESCRIBE on the topics")
		merge(func() {
			partitions = max(partitions, answer.Partitions)
			for _, name := range answer.Topics {
				topics[name] = true
			}
			for _, n := range answer.Searched {
				searched[n] = true
			}
		})
		return err
	})
	if err == nil && len(searched) < partitions {
		err = errors.New("some transactions have no coordinator at the source")
	}
	return topics, err
}
