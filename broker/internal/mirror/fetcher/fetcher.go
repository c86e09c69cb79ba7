package fetcher

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/replication/fetchclient"
	"gregor/internal/limits/backoff"
)

const (
	// The source exceeds these limits only for a single batch that is larger.
	maxResponseBytes  = 8 << 20
	maxPartitionBytes = 4 << 20
	// minResponseBytes is the least share of Config.Memory.
	minResponseBytes = 64 << 10
	// maxWait is how long the source may park a fetch, and so how long a new partition may have to wait.
	maxWait = 250 * time.Millisecond
	// A response must begin within responseTimeout, and be complete within transferTimeout.
	responseTimeout = 10 * time.Second
	transferTimeout = 2 * time.Minute
	// maxThrottle bounds one pause that the source asks for.
	maxThrottle = 5 * time.Minute
)

// fetcher copies the partitions of a link that one broker of the source leads.
type fetcher struct {
	manager      *Manager
	router       *router
	source       *link.Source
	address      string
	inbox        *queue[*cursor]
	lastResponse atomic.Int64 // Unix milliseconds; see progress

	// The rest belongs to the goroutine of run.
	conn        *peers.Conn
	session     fetchclient.Session[*cursor]
	buffer      fetchclient.Buffer
	window      window
	rounds      int64
	withdrawals int64     // the router's count when the partitions were last looked at
	hurry       bool      // the next fetch must not be parked, because a partition waits for its first response
	notBefore   time.Time // of the next fetch, by the link's rate and the source's quota
	servedAt    time.Time // the last response says nothing about the source after this time
	released    []*partition
	nextChores  time.Time

	// Subsets of the session.
	unserved    map[*cursor]struct{} // the source has more for them
	movingStart map[*cursor]struct{} // their log starts below the source's
	epochDue    map[*cursor]struct{} // see askEpochEnds
}

func newFetcher(r *router, address string) *fetcher {
	return &fetcher{
		manager: r.manager, router: r, source: r.source, address: address, inbox: newQueue[*cursor](),
		unserved: map[*cursor]struct{}{}, movingStart: map[*cursor]struct{}{}, epochDue: map[*cursor]struct{}{},
	}
}

func (f *fetcher) run(ctx context.Context) {
	defer f.disconnect()
	for ctx.Err() == nil {
		f.updatePartitions()
		f.awaitCommits(ctx)
		f.returnReleased()
		if f.session.Len() == 0 {
			f.idle(ctx)
		} else if wait := time.Until(f.notBefore); wait > 0 {
			_ = backoff.Sleep(ctx, min(wait, maxWait))
		} else if err := f.round(ctx); err != nil {
			f.disconnect()
			err = fmt.Errorf("cannot fetch from the source: %w", err)
			for c := range f.session.All() {
				f.release(c, err)
			}
		}
		f.returnReleased()
	}
}

// updatePartitions removes before it adds, because a new partition may replace one with the same name.
func (f *fetcher) updatePartitions() {
	added := f.inbox.take()
	if n := f.router.withdrawals.Load(); n != f.withdrawals {
		f.withdrawals = n
		for c := range f.session.All() {
			if c.withdrawn() {
				f.release(c, context.Canceled)
			}
		}
	}
	for _, c := range added {
		switch end := c.Log.EndOffset(); {
		case c.withdrawn():
			f.release(c, context.Canceled)
		case c.Log.StartOffset() < end:
			f.compareRange(c, end-1, end)
			f.planEpochCheck(c)
		default:
			f.seek(c, copying, end)
		}
	}
}

// release takes a partition out of the session, for the router to try again later.
func (f *fetcher) release(c *cursor, err error) {
	f.session.Remove(c)
	delete(f.unserved, c)
	delete(f.movingStart, c)
	delete(f.epochDue, c)
	f.router.postpone(c.partition, err, time.Now())
	f.released = append(f.released, c.partition)
}

func (f *fetcher) returnReleased() {
	f.router.inbox.put(f.released...)
	f.released = nil
}

// idle waits for a partition. If none comes soon, it gives up the connection and the buffer.
func (f *fetcher) idle(ctx context.Context) {
	for unused := time.After(fetchclient.KeepLargeBuffer); ; {
		select {
		case <-unused:
			f.disconnect()
			f.buffer, f.session = fetchclient.Buffer{}, fetchclient.Session[*cursor]{}
		case <-f.inbox.ready:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (f *fetcher) disconnect() {
	if f.conn != nil {
		_ = f.conn.Close() // nothing of it is needed any more
		f.conn = nil
		f.manager.connected.Add(-1)
	}
	f.session.Restart()
}

// round takes the next step with the source. An error concerns the whole connection.
func (f *fetcher) round(ctx context.Context) (err error) {
	if f.conn == nil {
		if f.conn, err = f.manager.config.Dial(f.source, ctx, f.address); err == nil {
			f.manager.connected.Add(1)
			_, err = askMetadata(ctx, f.conn, f.source, nil)
		}
		return err
	}
	if len(f.epochDue) > 0 {
		return f.askEpochEnds(ctx)
	}
	req := f.newRequest()
	f.session.Fill(req, req.Version, min(req.MaxBytes, maxPartitionBytes))
	if f.hurry {
		req.MaxWaitMillis = 0
	}
	resp, err := f.fetch(ctx, req)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		if f.session.Restart(); req.SessionEpoch == 0 {
			return refusal(err)
		}
		return nil // the source has lost the session
	}
	f.session.Advance(resp.SessionID)
	f.hurry = f.session.Changed() // they rejoin with the next request
	hadRoom := resp.ThrottleMillis <= 0 && len(f.buffer.Bytes) < int(req.MaxBytes)/2
	now := time.Now()
	if err := f.handleResponse(ctx, resp, now); err != nil || now.Before(f.nextChores) {
		return err
	}
	f.nextChores = now.Add(maxWait / 2)
	for c := range f.movingStart {
		f.followStart(c)
	}
	if hadRoom {
		return f.probeUnserved(ctx, *req, now)
	}
	return nil
}

// newRequest returns the fetch of a consumer that also reads uncommitted records.
func (f *fetcher) newRequest() *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, _ = f.conn.Version(req) // askMetadata has checked it
	req.ReplicaID, req.MinBytes, req.MaxBytes = -1, 1, f.manager.responseBytes(f.source.Rate)
	req.MaxWaitMillis = int32(maxWait.Milliseconds())
	return req
}

// responseBytes is how much a connection of a link with the given rate asks for.
func (m *Manager) responseBytes(rate int64) int32 {
	size := min(max(m.config.Memory/m.connected.Load(), minResponseBytes), maxResponseBytes)
	if rate > 0 {
		size = min(size, max(rate/4, 4<<10))
	}
	return int32(size)
}

// fetch sends a request, and sets the time before which the next must not be sent.
func (f *fetcher) fetch(ctx context.Context, req *kmsg.FetchRequest) (*kmsg.FetchResponse, error) {
	asked := time.Now()
	f.buffer.Trim(asked)
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	silent, cancelSilent := context.WithTimeout(context.Background(), responseTimeout)
	defer cancelSilent()
	kresp, err := f.conn.Poll(ctx, silent, req, &f.buffer.Bytes)
	if err != nil {
		return nil, err
	}
	// A response that took longer than the source may park it was on its way, while the source's logs went on.
	f.servedAt = asked.Add(min(time.Since(asked), maxWait))
	resp, size := kresp.(*kmsg.FetchResponse), 0
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			size += len(resp.Topics[i].Partitions[j].RecordBatches)
		}
	}
	f.notBefore = f.router.pacer.Charge(asked, size, f.source.Rate)
	pause := min(time.Duration(resp.ThrottleMillis)*time.Millisecond, maxThrottle)
	if pause > 0 {
		until := time.Now().Add(pause).UnixMilli()
		for c := range f.session.All() {
			c.update(func(s *status) { s.throttledUntil = until })
		}
	}
	if size == 0 && req.MaxWaitMillis > 0 {
		pause = max(pause, time.Millisecond-time.Since(asked)) // a source that does not park must not make this spin
	}
	if pause > time.Until(f.notBefore) {
		f.notBefore = time.Now().Add(pause)
	}
	return resp, nil
}

func (f *fetcher) handleResponse(ctx context.Context, resp *kmsg.FetchResponse, now time.Time) error {
	f.rounds++
	var outOfRange []*cursor
	for i := range resp.Topics {
		t := &resp.Topics[i]
		for j := range t.Partitions {
			r := &t.Partitions[j]
			switch c, err := f.session.Find(t, r.Partition), kerr.ErrorForCode(r.ErrorCode); {
			case c == nil:
			case errors.Is(err, kerr.OffsetOutOfRange):
				c.update(func(s *status) { s.detach() })
				outOfRange = append(outOfRange, c)
			case err != nil:
				f.release(c, refusal(err))
			default:
				if err := f.apply(c, r, now); err != nil {
					f.release(c, err)
				}
			}
		}
	}
	if resp.ThrottleMillis <= 0 { // a throttled response is empty whatever the source has
		f.lastResponse.Store(f.servedAt.UnixMilli())
	}
	return f.returnToRange(ctx, outOfRange)
}
