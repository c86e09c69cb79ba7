package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/problem/advice"
)

const checkInterval = 2 * time.Second

var errUnavailable = errors.New("unavailable")

// check does the periodic work between polls. The client retries silently and without end, so this is also what
// tells a cluster that has gone away from a quiet topic.
func (r *Reader) check(ctx context.Context, idle bool) error {
	if !idle {
		r.stall = stall{}
	}
	findEnds := idle && r.to != nil
	if r.finished() || !findEnds && time.Since(r.checkedAt) < checkInterval {
		return nil
	}
	limited, cancel := r.cluster.WithTimeout(ctx)
	defer cancel()
	var first error // says more than the timeout that follows it
	for {
		err := r.refresh(limited, findEnds)
		if ctx.Err() != nil {
			return nil
		}
		if err == nil {
			r.checkedAt = time.Now()
			return r.stall.check(r.cluster.Timeout)
		}
		if errors.Is(err, kerr.CorruptMessage) { // waiting cannot help
			return err
		}
		if first = cmp.Or(first, err); limited.Err() != nil {
			return r.unavailable(first)
		}
		<-time.After(idleAfter)
	}
}

func (r *Reader) unavailable(cause error) error {
	switch {
	case errors.As(cause, new(*kgo.ErrFirstReadEOF)): // kgo suspects TLS or SASL, but earlier requests have succeeded
		return advice.Errorf("records are %w: a broker closes the connection, as it does when it cannot read a "+
			"segment or is at a limit of connections; see %s and the broker's log",
			errUnavailable, advice.Command("health"))
	case !errors.Is(cause, kerr.UnknownTopicOrPartition):
		return fmt.Errorf("%s was %w for %v: %w", r.subject(), errUnavailable, r.cluster.Timeout, r.cluster.Explain(cause))
	case len(r.topics) > 1:
		return fmt.Errorf("a topic is %w, because it has been deleted: %w", errUnavailable, cause)
	}
	return fmt.Errorf("%s is %w: it has been deleted", r.subject(), errUnavailable)
}

// refresh contacts the leaders, and then commits or begins to follow new partitions.
func (r *Reader) refresh(ctx context.Context, findEnds bool) error {
	before := r.topics
	bounds, err := r.listBounds(ctx)
	if err != nil {
		return err
	}
	r.followTopics(before)
	if findEnds {
		if err := r.skipEmptyTails(ctx, bounds); err != nil {
			return err
		}
	}
	if group := r.groupName(); group != "" {
		// Without this, a group whose coordinator is down would look like one that is slow to rebalance.
		if err := r.admin.FindGroupCoordinators(ctx, group).Error(); err != nil {
			return fmt.Errorf("finding the coordinator of group %q: %w", group, err)
		}
		_ = r.commit(ctx, r.client) // a later commit makes up for it, and the last one reports its error
		return nil
	}
	known, added := r.cursors.snapshot(), map[partitionID]int64{}
	for _, b := range bounds {
		id := partitionID{b.Topic, b.Partition}
		if _, ok := known[id]; !ok {
			added[id] = b.Start
		}
	}
	r.addPartitions(added)
	return nil
}
