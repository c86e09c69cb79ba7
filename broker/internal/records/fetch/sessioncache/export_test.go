package sessioncache

// Stats are the numbers of a cache.
type Stats struct {
	Sessions   int
	Partitions int
}

// Stats returns the present numbers.
func (c *Cache) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Stats{Sessions: len(c.sessions), Partitions: c.partitions}
}
