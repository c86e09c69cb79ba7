package schemaclient

import (
	"crypto/sha256"
	"fmt"
	"sync"

	"gregor/internal/limits/lru"
	"gregor/internal/schema"
)

const (
	// cacheBytes limits the estimated memory of a Cache, and that of the schemas which a Resolver keeps alive.
	cacheBytes = 32 << 20
	// entryBytes is what an entry counts besides its schema.
	entryBytes = 1 << 10
)

// Cache holds parsed schemas. It is safe for concurrent use.
type Cache struct {
	parsing sync.Mutex // bounds the CPU and the memory that all parsers take together
	entries *lru.Cache[[sha256.Size]byte, parsed]
}

// NewCache returns an empty cache.
func NewCache() *Cache { return &Cache{entries: lru.New[[sha256.Size]byte, parsed](cacheBytes)} }

// parsed is a schema, or the reason why there is none.
type parsed struct {
	schema *schema.Schema
	err    error
}

// size stays below the limit, because a schema that is not kept would be parsed again for each record.
func (p parsed) size() int64 {
	if p.err != nil {
		return entryBytes + int64(len(p.err.Error()))
	}
	return min(entryBytes+int64(p.schema.Size()), cacheBytes*3/4)
}

func (c *Cache) parse(t schema.Type, text string, references []schema.Reference) parsed {
	digest := sha256.New()
	fmt.Fprintf(digest, "%s %d %s", t, len(text), text)
	for _, r := range references {
		fmt.Fprintf(digest, "%q %d %s", r.Name, len(r.Text), r.Text)
	}
	key := [sha256.Size]byte(digest.Sum(nil))
	if p, ok := c.entries.Get(key); ok {
		return p
	}
	c.parsing.Lock()
	defer c.parsing.Unlock()
	p, ok := c.entries.Get(key)
	if !ok {
		p.schema, p.err = schema.Parse(t, text, references)
		c.entries.Put(key, p, p.size())
	}
	return p
}
