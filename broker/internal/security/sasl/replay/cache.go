package replay

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"gregor/log/vfs"
)

const (
	maxEntries = 400_000
	// Once the cache is half full, a client gets only one part in fairShares, so that one cannot lock out the others.
	fairShares    = 100
	sweepInterval = 10 * time.Second
	maxSyncWait   = 2 * time.Second
)

// ErrReplayed is the error for an authenticator that was accepted before.
var ErrReplayed = errors.New("the login is a replay of an earlier one")

// ErrNotSaved is the error for a new authenticator that the broker might accept again after a restart.
var ErrNotSaved = errors.New("the login cannot be saved, so it could be replayed after a restart; check the disk, or use SASL_SSL")

// ErrNoHistory is the error for an authenticator that a lost journal may have had.
var ErrNoHistory = errors.New("the login is dated before this start, and the broker has no record of earlier logins; " +
	"correct the client's clock, or use SASL_SSL")

// entry stands for one authenticator.
type entry struct {
	digest [16]byte
	client [4]byte // a hash of the principal
	micros int64   // by the client's clock
}

// Cache is safe for concurrent use.
type Cache struct {
	now     func() time.Time
	logger  *slog.Logger
	started time.Time
	limit   int
	loaded  sync.Once
	journal journal // belongs to the goroutine of write while that runs

	mu        sync.Mutex
	entries   map[entry]struct{}
	perClient map[[4]byte]int
	floor     int64
	swept     time.Time
	next      *batch // what the writer has not taken yet, or nil
	writing   bool
	closed    bool
}

// batch is the entries that share a sync.
type batch struct {
	entries []entry // incomplete if it has reached the cache's limit
	done    chan struct{}
	late    sync.Once
	// These are set before done is closed. After the journal is emptied, a start refuses all that is dated before it.
	saved, emptied bool
}

// New returns a cache with its journal in one of dirs. It does no I/O before the first call of Add.
func New(fsys vfs.FS, dirs []string, logger *slog.Logger, now func() time.Time) *Cache {
	return &Cache{
		now: now, logger: logger, started: now(), limit: maxEntries,
		journal: journal{fs: fsys, dirs: dirs},
	}
}

// Add records a decrypted authenticator that a client has made at the given time, or says why it must be refused. The
// caller refuses those that are older than skew.
func (c *Cache) Add(client string, authenticator []byte, made time.Time, skew time.Duration) error {
	c.loaded.Do(c.load)
	digest, name := sha256.Sum256(authenticator), sha256.Sum256([]byte(client))
	b, err := c.admit(entry{[16]byte(digest[:]), [4]byte(name[:]), made.UnixMicro()}, skew)
	if err != nil {
		return err
	}
	select {
	case <-b.done:
	case <-time.After(maxSyncWait):
		b.late.Do(func() { c.warnUnsaved(fmt.Errorf("a sync takes more than %v", maxSyncWait)) })
		return ErrNotSaved
	}
	if b.saved {
		return nil
	}
	ahead := made.Sub(c.now())
	if !b.emptied || ahead > maxSyncWait {
		return ErrNotSaved
	}
	time.Sleep(ahead)
	return nil
}

// CheckHistory returns ErrNoHistory for a time before a start that found no journal, as on a replaced disk.
func (c *Cache) CheckHistory(made time.Time) error {
	c.loaded.Do(c.load)
	if len(c.journal.dirs) > 0 && !c.journal.found && made.Before(c.started) {
		return ErrNoHistory
	}
	return nil
}

func (c *Cache) load() {
	c.entries, c.perClient = map[entry]struct{}{}, map[[4]byte]int{}
	var err error
	if c.floor, err = c.journal.read(c.insert); err != nil {
		c.floor = max(c.floor, c.started.UnixMicro())
		c.logger.Warn("earlier Kerberos logins are not all known, so those dated before this start are refused", "error", err)
	}
}

func (c *Cache) insert(e entry) {
	if _, known := c.entries[e]; !known {
		c.entries[e] = struct{}{}
		c.perClient[e.client]++
	}
}

func (c *Cache) admit(e entry, skew time.Duration) (*batch, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sweep(skew)
	switch _, known := c.entries[e]; {
	case known:
		return nil, ErrReplayed
	case e.micros <= c.floor:
		return nil, fmt.Errorf("the login may be a replay: the broker only remembers those dated after %s; "+
			"check the clocks of the client and the broker", time.UnixMicro(c.floor).UTC().Format(time.RFC3339))
	case len(c.entries) >= c.limit, len(c.entries) >= c.limit/2 && c.perClient[e.client] >= c.limit/fairShares:
		return nil, fmt.Errorf("too many Kerberos logins within %v: %d, of which %d by this principal; "+
			"have clients keep their connections", skew, len(c.entries), c.perClient[e.client])
	}
	c.insert(e)
	if c.next == nil {
		c.next = &batch{done: make(chan struct{})}
	}
	if len(c.next.entries) < c.limit {
		c.next.entries = append(c.next.entries, e)
	}
	if !c.writing {
		c.writing = true
		go c.write()
	}
	return c.next, nil
}

// sweep forgets the entries whose age is enough to refuse them.
func (c *Cache) sweep(skew time.Duration) {
	now := c.now()
	if now.Sub(c.swept).Abs() < sweepInterval {
		return
	}
	c.swept = now
	oldest := now.Add(-skew).UnixMicro()
	for e := range c.entries {
		if e.micros >= oldest {
			continue
		}
		c.floor = max(c.floor, e.micros)
		delete(c.entries, e)
		if c.perClient[e.client]--; c.perClient[e.client] == 0 {
			delete(c.perClient, e.client)
		}
	}
}

// write saves batches until there are none.
func (c *Cache) write() {
	for {
		c.mu.Lock()
		b, live := c.next, len(c.entries)
		c.next, c.writing = nil, b != nil
		c.closeIfIdle()
		c.mu.Unlock()
		if b == nil {
			return
		}
		appended := len(b.entries) < c.limit && !c.journal.isMostlyStale(live) && c.journal.append(b.entries)
		if !appended {
			if err := c.journal.rewrite(c.now(), c.snapshot); err != nil {
				c.warnUnsaved(err)
			}
		}
		b.saved, b.emptied = c.journal.file != nil || len(c.journal.dirs) == 0, c.journal.emptied
		close(b.done)
	}
}

// snapshot returns the content of a new journal.
func (c *Cache) snapshot() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	content := header(c.floor).appendTo(make([]byte, 0, (1+len(c.entries))*recordSize))
	for e := range c.entries {
		content = e.appendTo(content)
	}
	return content
}

func (c *Cache) warnUnsaved(err error) {
	c.logger.Warn("Kerberos logins are not saved, so those without TLS may be turned away; check the disk", "error", err)
}

// Close releases the file. Logins that are still in progress are served, since clients take a refusal as final.
func (c *Cache) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.closeIfIdle()
}

func (c *Cache) closeIfIdle() {
	if c.closed && !c.writing {
		c.journal.close()
	}
}
