package extents

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"

	"golang.org/x/sync/errgroup"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/invariants"
	"gregor/internal/limits/backoff"
	"gregor/internal/limits/pacing"
	"gregor/log"
)

// sharedBytes is the most that extents share a pack for. It is the largest object that takes only one request.
const sharedBytes = 5 << 20

// workerDelay is the time after which an upload gets another worker.
const workerDelay = time.Second

// Copy is a span of committed offsets to upload, and the result.
type Copy struct {
	Log *log.Log
	Span

	// Stored has the span, or its beginning.
	Stored List
	// Sparse says that Stored has offsets without records, as compaction leaves them.
	Sparse bool
	// Err says why the rest is not stored. It is nil if that was for lack of budget.
	Err error
}

// Uploader stores spans of logs. It streams them, so its memory is that of the store's client.
type Uploader struct {
	Store objectstore.Store
	// Template has the fields that all its packs share.
	Template Pack
	Workers  int
	// Budget is the number of bytes after which only small spans are still stored.
	Budget int64
	// Progress, unless it is nil, is called for each batch that the store takes, by several goroutines.
	Progress func()
	// Rate, unless it is nil, returns the bytes per second for an upload of a size.
	Rate func(size int64) int64
}

// Upload fills in the results of copies.
func (u Uploader) Upload(ctx context.Context, copies []*Copy) {
	pieces := u.divide(copies)
	storeErr := u.putAll(ctx, group(pieces))
	ended := map[*Copy]bool{}
	for _, p := range pieces {
		switch c := p.of; {
		case ended[c]:
		case p.stored && p.err == nil:
			c.Stored = append(c.Stored, p.Extent)
			c.Sparse = c.Sparse || p.sparse
		default:
			ended[c] = true
			c.Err = cmp.Or(p.err, storeErr)
		}
	}
	if invariants.Enabled {
		for _, c := range copies {
			c.assertStored()
		}
	}
}

func (u Uploader) divide(copies []*Copy) (pieces []*piece) {
	budget := u.Budget
	for _, c := range copies {
		c.Err = c.Log.CheckComplete(c.From, c.To)
		for rest := c.Span; c.Err == nil && rest.From < rest.To; {
			p := &piece{of: c}
			p.Extent, c.Err = firstExtent(c.Log, rest)
			if c.Err == nil && p.Size > 0 {
				c.Err = p.leaveOutTrimmed()
			}
			if c.Err != nil || budget <= 0 && p.Size > sharedBytes {
				break
			}
			if p.Size == 0 {
				p.stored, p.sparse = true, true
				p.err = checkEmpty(c.Log, p.Span)
			}
			pieces = append(pieces, p)
			budget -= int64(p.Size)
			rest.From = p.To
		}
	}
	return pieces
}

// group assigns pieces to packs. Neighbours stay together, so that a topic can be read with few requests.
func group(pieces []*piece) (packs [][]*piece) {
	open, filled := -1, int32(0)
	for _, p := range pieces {
		switch {
		case p.Size == 0:
		case p.Size > sharedBytes:
			packs = append(packs, []*piece{p})
		case open < 0 || filled+p.Size > sharedBytes:
			open, filled = len(packs), p.Size
			packs = append(packs, []*piece{p})
		default:
			p.Pos = filled
			filled += p.Size
			packs[open] = append(packs[open], p)
		}
	}
	return packs
}

// putAll adds workers only as long as the upload lasts. Each takes memory, and CPU from the producers, and a fast store
// needs few of them.
func (u Uploader) putAll(ctx context.Context, packs [][]*piece) error {
	queue := make(chan []*piece, len(packs))
	for _, pack := range packs {
		queue <- pack
	}
	close(queue)
	perSecond := pacing.Unlimited
	if u.Rate != nil {
		perSecond = u.Rate(sizeOf(packs...))
	}
	var pacer pacing.Pacer
	// The first failure ends all workers: during an outage, each further request would wait for its timeout.
	working, stop := context.WithCancel(context.Background())
	defer stop()
	var workers errgroup.Group
	for range u.Workers {
		workers.Go(func() error {
			defer stop()
			for pack := range queue {
				next := pacer.Charge(time.Now(), int(sizeOf(pack)), perSecond)
				if err := u.put(ctx, pack); err != nil || working.Err() != nil || len(queue) == 0 {
					return err
				}
				if err := backoff.Sleep(ctx, time.Until(next)); err != nil {
					return err
				}
			}
			return nil
		})
		if backoff.Sleep(working, workerDelay) != nil {
			break
		}
	}
	return workers.Wait()
}

func sizeOf(packs ...[]*piece) (size int64) {
	for _, pack := range packs {
		last := pack[len(pack)-1]
		size += int64(last.Pos + last.Size)
	}
	return size
}

// put returns only errors of the store.
func (u Uploader) put(ctx context.Context, pieces []*piece) error {
	pack, last := u.Template, pieces[len(pieces)-1]
	pack.Random, pack.Size = rand.Int64(), sizeOf(pieces)
	body := &packReader{pieces: pieces, shared: len(pieces) > 1, progress: u.Progress}
	defer body.slice.Release()
	err := u.Store.Put(ctx, pack.Key(), body, pack.Size)
	if !body.shared && last.err != nil {
		return nil
	}
	for _, p := range pieces {
		p.Pack, p.stored = pack, err == nil
	}
	return err
}
