package sharesession

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
)

// Session epochs with a special meaning.
const (
	InitialEpoch = 0
	FinalEpoch   = -1
)

// Key identifies a session.
type Key struct {
	Group, Member string
}

// Session is one share session.
type Session struct {
	Key
	// LastDelivery is for the requests of the session: it tells them that the member may hold a record that will not be
	// delivered again. The function returns for how long the member has held it, or false once it no longer does.
	LastDelivery atomic.Pointer[func() (time.Duration, bool)]
	// PassedOver is a partition whose next record, a last delivery, was left out of a response that had other records.
	PassedOver atomic.Pointer[Partition]

	closed atomic.Bool

	// The other fields are guarded by Cache.mu.
	epoch      int32       // of the next request
	partitions []Partition // sorted; replaced as a whole, because requests keep using it
	unwatch    func() bool // stops watching the connection
}

// Closed reports whether the session has ended or was replaced.
func (s *Session) Closed() bool { return s.closed.Load() }

// Turn is a session as one request sees it. Its slices are sorted, and must not be modified.
type Turn struct {
	*Session
	// Partitions are all that the member fetches from.
	Partitions []Partition
	// Added are those of them that the request has added.
	Added []Partition
}

// Cache holds the sessions of a broker.
type Cache struct {
	limit func() int
	ended func(Key, error)

	mu     sync.Mutex
	groups map[string]map[string]*Session // by group and member id
	count  int
}

// New returns a cache of at most limit() sessions. It calls ended, without a lock, after a session has ended. The cause
// is that of the connection's context, or nil after Close. A session that is replaced does not end: the member keeps
// its records.
func New(limit func() int, ended func(key Key, cause error)) *Cache {
	return &Cache{limit: limit, ended: ended, groups: map[string]map[string]*Session{}}
}

// Open starts a session that ends with conn, the context of its connection. It takes over partitions.
func (c *Cache) Open(conn context.Context, key Key, partitions []Partition) (Turn, error) {
	partitions, _, err := update(nil, sorted(partitions), nil)
	if err != nil {
		return Turn{}, err
	}
	limit := c.limit()
	c.mu.Lock()
	defer c.mu.Unlock()
	if previous := c.groups[key.Group][key.Member]; previous != nil {
		c.remove(previous)
	} else if c.count >= limit {
		return Turn{}, kafkaerr.New(kerr.ShareSessionLimitReached,
			"The broker has %d share sessions; close a share consumer or raise group.share.max.share.sessions.", c.count)
	}
	s := &Session{Key: key, epoch: 1, partitions: partitions}
	s.unwatch = context.AfterFunc(conn, func() { c.end(s, context.Cause(conn)) })
	if c.groups[key.Group] == nil {
		c.groups[key.Group] = map[string]*Session{}
	}
	c.groups[key.Group][key.Member] = s
	c.count++
	return Turn{Session: s, Partitions: partitions, Added: partitions}, nil
}

// Continue admits a further request to a session. It takes over add and forget; a partition in both is forgotten. With
// FinalEpoch, the turn has no partitions, and the caller must Close the session after the request's acknowledgements.
func (c *Cache) Continue(key Key, epoch int32, add, forget []Partition) (Turn, error) {
	if epoch == InitialEpoch {
		return Turn{}, kafkaerr.New(kerr.InvalidShareSessionEpoch, "Only ShareFetch can open a share session.")
	}
	add, forget = sorted(add), sorted(forget) // before the lock is taken
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.groups[key.Group][key.Member]
	switch {
	case s == nil:
		return Turn{}, kafkaerr.New(kerr.ShareSessionNotFound, "The member has no share session; open one with epoch 0.")
	case epoch == FinalEpoch:
		return Turn{Session: s}, nil
	case epoch != s.epoch:
		return Turn{}, kafkaerr.New(kerr.InvalidShareSessionEpoch,
			"The share session expects epoch %d, not %d; open a new one with epoch 0.", s.epoch, epoch)
	}
	partitions, added, err := update(s.partitions, add, forget)
	if err != nil {
		return Turn{}, err
	}
	s.partitions, s.epoch = partitions, epoch%math.MaxInt32+1
	return Turn{Session: s, Partitions: partitions, Added: added}, nil
}

// Close ends a session, unless it has ended or was replaced.
func (c *Cache) Close(s *Session) { c.end(s, nil) }

func (c *Cache) end(s *Session, cause error) {
	c.mu.Lock()
	open := !s.Closed()
	if open {
		c.remove(s)
	}
	c.mu.Unlock()
	if open {
		c.ended(s.Key, cause)
	}
}

func (c *Cache) remove(s *Session) {
	s.closed.Store(true)
	s.unwatch()
	c.count--
	if delete(c.groups[s.Group], s.Member); len(c.groups[s.Group]) == 0 {
		delete(c.groups, s.Group)
	}
}

// Has reports whether a member has a session.
func (c *Cache) Has(key Key) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.groups[key.Group][key.Member] != nil
}

// HasGroup reports whether any member of a group has a session.
func (c *Cache) HasGroup(group string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.groups[group] != nil
}

// Len returns the number of sessions.
func (c *Cache) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.count
}
