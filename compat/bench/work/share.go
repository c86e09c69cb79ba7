package work

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/bench/raw"
)

const (
	sharePartitions = 6
	shareBatch      = 100 // records, of 100 bytes
	shareBacklog    = 12_000_000
)

// shareWorkers measures how many records a second the members of a share group can acquire and accept.
func shareWorkers(e *Env) (Values, error) {
	return e.withTopic(e.topic(), sharePartitions, func(c *raw.Conn) (Values, error) {
		// Only the backlog is written without syncs. Acknowledgements go to the broker's own topic.
		for key, value := range unsynced() {
			if err := alterConfig(c, kmsg.ConfigResourceTypeTopic, e.topic(), key, value); err != nil {
				return nil, err
			}
		}
		batch := raw.AppendBatch(nil, raw.Batch{Records: shareBatch, ValueSize: 100, Timestamp: time.Now().UnixMilli()})
		request := raw.ProduceRequest(e.topic(), sequence(sharePartitions), batch)
		if err := fill(e.Broker.Addr, request, sharePartitions, shareBacklog/shareBatch/sharePartitions); err != nil {
			return nil, err
		}
		if err := e.Settle(); err != nil {
			return nil, err
		}
		out := Values{}
		for _, n := range e.clientCounts(100, 10, 1) {
			u, err := e.shareLoad(fmt.Sprint(e.topic(), "-", n), n)
			if err != nil {
				return nil, fmt.Errorf("%d workers: %w", n, err)
			}
			name := fmt.Sprint("share-workers/", n)
			out[name], out[name+"/cpu"] = perSecond(u.Count, u.Wall), milliseconds(u.Broker)*1e6/float64(u.Count)
		}
		return out, nil
	})
}

// shareLoad runs a new group for the window. It stops at half the backlog, before any partition can run dry.
func (e *Env) shareLoad(group string, workers int) (Usage, error) {
	members := make([]*raw.ShareMember, workers)
	for i := range members {
		c, err := e.Broker.Dial()
		if err != nil {
			return Usage{}, err
		}
		defer c.Close()
		members[i] = &raw.ShareMember{Conn: c, Group: group, ID: fmt.Sprintf("member-%015d", i), Topic: e.topic()}
	}
	if err := joinShareGroup(members); err != nil {
		return Usage{}, err
	}
	from, err := e.snapshot()
	if err != nil {
		return Usage{}, err
	}
	var accepted atomic.Int64
	var stop atomic.Bool
	errs := make([]error, workers)
	var all sync.WaitGroup
	for i, m := range members {
		all.Go(func() {
			for n := int64(0); errs[i] == nil && !stop.Load(); accepted.Add(n) {
				n, errs[i] = m.Fetch()
			}
			errs[i] = errors.Join(errs[i], m.Leave())
		})
	}
	endPerf := e.perf()
	for time.Since(from.at) < e.Window && accepted.Load() < shareBacklog/2 {
		time.Sleep(10 * time.Millisecond)
	}
	u, err := e.usage(from, accepted.Load())
	stop.Store(true)
	endPerf()
	all.Wait()
	return u, errors.Join(err, errors.Join(errs...))
}

// joinShareGroup heartbeats until all members have partitions at the same epoch.
func joinShareGroup(members []*raw.ShareMember) error {
	first := members[0]
	err := errors.Join(first.Conn.FindCoordinator(first.Group),
		alterConfig(first.Conn, kmsg.ConfigResourceTypeGroupConfig, first.Group, "share.auto.offset.reset", "earliest"))
	if err != nil {
		return err
	}
	unsettled := func(m *raw.ShareMember) bool { return len(m.Partitions) == 0 || m.Epoch != first.Epoch }
	// The assignment is computed at most once a second, so a shorter calm proves nothing.
	for start, changed := time.Now(), time.Now(); time.Since(changed) < 1500*time.Millisecond; {
		if time.Since(start) > settleLimit {
			return fmt.Errorf("share group %s did not settle in %v", first.Group, settleLimit)
		}
		epoch := first.Epoch
		for _, m := range members {
			if err := m.Heartbeat(); err != nil {
				return err
			}
		}
		if first.Epoch != epoch || slices.ContainsFunc(members, unsettled) {
			changed = time.Now()
		}
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}
