package fetchsession

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/sessioncache"
)

// IdleEviction is how long a session may be idle before anyone may take its slot.
const IdleEviction = sessioncache.IdleEviction

type (
	// Stats are the numbers of a cache: its Sessions, their Partitions, and the sessions that were Evicted.
	Stats = sessioncache.Stats
	// Partition is one partition to read, with the fields of the request that last named it.
	Partition = sessioncache.Partition
	// Answer is what a response says about a partition.
	Answer = sessioncache.Answer
	// Error is a top-level error of a Fetch response, with its Code in the Kafka protocol. Such a response has session
	// id 0 and no partitions; the client starts again with a full fetch.
	Error = sessioncache.Error
)

// Errors of Begin.
var (
	// ErrUnknownID is FETCH_SESSION_ID_NOT_FOUND: the session was closed or evicted, or has never existed here.
	ErrUnknownID = sessioncache.ErrUnknownID
	// ErrEpoch is INVALID_FETCH_SESSION_EPOCH: the epoch does not follow the last request's, or that request has not
	// ended.
	ErrEpoch = sessioncache.ErrEpoch
	// ErrTopicIDs is FETCH_SESSION_TOPIC_ID_ERROR: a session of topic ids is used with names, or the reverse.
	ErrTopicIDs = sessioncache.ErrTopicIDs
)

// Cache holds the sessions of one broker. It is safe for concurrent use.
type Cache sessioncache.Cache

// New makes a cache for a number of sessions (max.incremental.fetch.session.cache.slots). With none, every fetch is a
// full one.
func New(slots int) *Cache { return (*Cache)(sessioncache.New(slots)) }

// Stats returns the present numbers.
func (c *Cache) Stats() Stats { return (*sessioncache.Cache)(c).Stats() }

// Begin starts a request of any version; below v7 there are no sessions. Follower says that another broker asks, whose
// session is worth more than a consumer's. The error is an *Error. Only the topic names of the request are kept.
func (c *Cache) Begin(req *kmsg.FetchRequest, follower bool, now time.Time) (*Context, error) {
	return c.BeginAs("", req, follower, now)
}

// BeginAs is like Begin for a request of a user, who can neither continue nor close the sessions of other users.
func (c *Cache) BeginAs(user string, req *kmsg.FetchRequest, follower bool, now time.Time) (*Context, error) {
	ctx, err := (*sessioncache.Cache)(c).BeginAs(user, req, follower, now)
	return (*Context)(ctx), err
}

// Context is one Fetch request. It belongs to one goroutine. Neither it nor its partitions may be used after End,
// Throttle or Cancel.
type Context sessioncache.Context

func (c *Context) inner() *sessioncache.Context { return (*sessioncache.Context)(c) }

// Len is the number of partitions to read.
func (c *Context) Len() int { return c.inner().Len() }

// Partition is the i-th partition to read. It must not be changed.
func (c *Context) Partition(i int) *Partition { return c.inner().Partition(i) }

// SessionID is the session id of the response, 0 for none.
func (c *Context) SessionID() int32 { return c.inner().SessionID() }

// Told returns the high watermark and the log start offset that the client was last sent for the i-th partition, or
// -1 for what it was not sent in this session.
func (c *Context) Told(i int) (highWatermark, logStart int64) { return c.inner().Told(i) }

// Include reports whether the i-th partition belongs in the response, and remembers that the client was told. Call it
// at most once for each partition. A full fetch gets all partitions, and an incremental one those with news.
func (c *Context) Include(i int, a Answer) bool { return c.inner().Include(i, a) }

// End ends a request that has got its response.
func (c *Context) End() { c.inner().End() }

// Throttle ends a request that gets no partitions because of a quota, and returns the session id of that response. An
// existing session stays with its new epoch; one that the request has asked for is not made.
func (c *Context) Throttle() int32 { return c.inner().Throttle() }

// Cancel ends a request that gets no response.
func (c *Context) Cancel() { c.inner().Cancel() }
