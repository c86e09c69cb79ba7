package reader

import (
	"context"

	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/batch"
)

// maxSearches is how many searches may decompress a batch at a time.
const maxSearches = 2

// SearchTimestamp implements replica.RemoteReader.
func (r *Reader) SearchTimestamp(
	ctx context.Context, p *replica.Partition, timestamp, from, to int64,
) (log.TimestampOffset, bool, error) {
	s := search{reader: r, partition: p, timestamp: timestamp, next: from, to: to}
	err := replica.AwaitLoaded(ctx, func() (err error) {
		for err == nil && !s.ok && s.next < to {
			err = s.step()
		}
		return err
	})
	return s.found, s.ok, err
}

// search keeps its place while it waits, so it never needs more than one chunk in the cache.
type search struct {
	reader    *Reader
	partition *replica.Partition
	timestamp int64
	next, to  int64
	found     log.TimestampOffset
	ok        bool
}

// step passes over a segment, or searches one chunk.
func (s *search) step() error {
	r := s.reader
	if s.next = max(s.next, s.partition.Log.StartOffset()); s.next >= s.to {
		return nil
	}
	remote, err := r.Segment(s.partition, s.next)
	if err != nil {
		return err
	}
	var c *chunk
	if segment := named(s.partition, remote); remote.MaxTimestamp >= s.timestamp {
		x, err := r.lockedIndexOf(segment)
		if err != nil {
			return err
		}
		if c, err = r.pin(segment, max(s.next, x.olderBelow(s.timestamp))); err != nil {
			return err
		}
	}
	if c == nil {
		s.next = remote.End
		return nil
	}
	defer c.ReleaseSlice()
	r.browse(c)
	if err := s.inChunk(c, min(remote.End, s.to)); err != nil {
		return err
	}
	s.next = min(c.next, remote.End)
	return nil
}

func (s *search) inChunk(c *chunk, end int64) error {
	if c.maxTimestamp < s.timestamp {
		return nil
	}
	slice, err := c.slice(s.next, end)
	for h, err := range slice.Headers() {
		if err != nil {
			return s.reader.cannotRead(c, err)
		}
		if h.MaxTimestamp >= s.timestamp {
			if err := s.inBatch(c, h); s.ok || err != nil {
				return err
			}
		}
	}
	return err
}

func (s *search) inBatch(c *chunk, h log.EntryHeader) (err error) {
	s.reader.searches <- struct{}{}
	defer func() { <-s.reader.searches }()
	stored := make([]byte, h.Size)
	if n, err := c.ReadAt(stored, h.Pos); n < len(stored) {
		return s.reader.cannotRead(c, err)
	}
	var records batch.Reader
	defer records.Release()
	s.found.LeaderEpoch = h.LeaderEpoch
	if s.found.Offset, s.found.Timestamp, s.ok, err = records.Search(stored, s.timestamp, s.next); err != nil {
		return damaged("the remote batch at offset %d of %s cannot be read: %w", h.BaseOffset, s.partition.ID(), err)
	}
	return nil
}
