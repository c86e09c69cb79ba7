package log

import "sync"

// lastSeek remembers where the latest read of a segment began. Consumers at the end of a partition all ask for the same
// offset, and only the first of them has to look into the file for it. An entry never moves: truncation and compaction
// make new segments.
type lastSeek struct {
	mu     sync.Mutex
	offset int64
	found  place // its size is 0 before the first read
}

// get returns the place of offset, if that is the one remembered and its entry lies below position end.
func (c *lastSeek) get(offset, end int64) (place, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.found, c.offset == offset && c.found.size > 0 && c.found.pos+int64(c.found.size) <= end
}

func (c *lastSeek) set(offset int64, found place) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offset, c.found = offset, found
}
