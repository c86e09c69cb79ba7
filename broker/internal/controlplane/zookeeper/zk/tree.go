package zk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"

	"gregor/broker/internal/core/network"
	"gregor/internal/meta"
)

// retryAfter is how long a call waits before it asks a connection again that is down.
const retryAfter = 50 * time.Millisecond

// Tree is a meta.Tree in ZooKeeper.
type Tree struct {
	opts   Options
	at     target
	conn   *zk.Conn
	dialer *dialer
	logger *slog.Logger

	ownHosts *network.Hosts // nil if the tree uses those of a broker

	done    chan struct{} // closed by Close
	running sync.WaitGroup

	mu      sync.Mutex
	closed  bool
	session bool          // there is one, as far as we know
	expired chan struct{} // closed when the session that is now ends
	up      chan struct{} // closed when there is a session
	renewed chan struct{} // closed when the connection is there again
}

var _ meta.Tree = (*Tree)(nil)

// Open begins a session. It waits for ZooKeeper at most ConnectTimeout and says meanwhile what for.
func Open(ctx context.Context, o Options) (*Tree, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	at, err := parseConnect(o.Connect)
	if err != nil {
		return nil, err
	}
	return openAt(ctx, o, at)
}

func openAt(ctx context.Context, o Options, at target) (*Tree, error) {
	t := &Tree{opts: o, at: at, logger: o.Logger, done: make(chan struct{}), expired: make(chan struct{}), up: make(chan struct{}), renewed: make(chan struct{})}
	if t.logger == nil {
		t.logger = slog.New(slog.DiscardHandler)
	}
	addresses, ofBroker := o.Network.(*network.Hosts)
	if !ofBroker {
		addresses = network.NewHosts(cmp.Or[network.Network](o.Network, network.System{}), t.logger)
		t.ownHosts = addresses
	}
	for _, server := range at.servers {
		if host, _, err := net.SplitHostPort(server); err == nil {
			addresses.Keep(host)
		}
	}
	t.dialer = newDialer(o.SessionTimeout, len(at.servers), o.TLS, addresses)
	t.dialer.login, t.dialer.logger = o.SASL, t.logger
	conn, events, err := zk.Connect(at.servers, o.SessionTimeout, zk.WithDialer(t.dialer.dial), zk.WithHostProvider(&hosts{}), zk.WithLogger(printer{t.logger}), zk.WithLogInfo(false),
		zk.WithEventCallback(t.change)) // the channel drops what it has no room for
	if err != nil {
		return nil, fmt.Errorf("zookeeper.connect %s: %w", o.Connect, err)
	}
	t.conn = conn
	t.running.Go(func() { t.report(events) })
	if err := t.begin(ctx); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	return t, nil
}

// ErrUnreachable means that Open got no session within Options.ConnectTimeout.
var ErrUnreachable = errors.New("ZooKeeper does not answer")

// noticeAfter is how long Open waits without a word. What does not answer a connection is known to after a second.
const noticeAfter = 1500 * time.Millisecond

// begin waits for the session and, unless told otherwise, makes the chroot.
func (t *Tree) begin(ctx context.Context) error {
	waiting, cancel := context.WithTimeout(ctx, t.opts.ConnectTimeout)
	defer cancel()
	notice := time.AfterFunc(noticeAfter, func() {
		said := []any{"servers", strings.Join(t.at.servers, ","), "at most", t.opts.ConnectTimeout}
		if why := t.dialer.why(); why != nil {
			said = append(said, "error", why)
		}
		t.logger.Warn("waiting for ZooKeeper", said...)
	})
	defer notice.Stop()
	t.mu.Lock()
	up := t.up
	t.mu.Unlock()
	select {
	case <-up:
	case err := <-t.dialer.refused:
		return err
	case <-waiting.Done():
		if err := ctx.Err(); err != nil {
			return err
		}
		err := fmt.Errorf("%w at %s within %v (zookeeper.connect, zookeeper.connection.timeout.ms)",
			ErrUnreachable, strings.Join(t.at.servers, ","), t.opts.ConnectTimeout)
		if why := t.dialer.why(); why != nil {
			return fmt.Errorf("%w: %w", err, why)
		}
		return err
	}
	if t.opts.Digest != "" {
		add := func() (struct{}, error) { return struct{}{}, t.conn.AddAuth("digest", []byte(t.opts.Digest)) }
		if _, err := retry(waiting, t, add); err != nil {
			return fmt.Errorf("authenticating to ZooKeeper: %w", err)
		}
	}
	if t.opts.NoChroot {
		return nil
	}
	return t.makeChroot(waiting)
}

func (t *Tree) makeChroot(ctx context.Context) error {
	// What is above it may be others'. ZooKeeper looks whether a node may be made before it looks whether it is there.
	there, err := retry(ctx, t, func() (bool, error) {
		there, _, err := t.conn.Exists(t.full("/"))
		return there, err
	})
	if there || err != nil {
		return err
	}
	for i := 1; i <= len(t.at.chroot); i++ {
		if i < len(t.at.chroot) && t.at.chroot[i] != '/' {
			continue
		}
		path := t.at.chroot[:i]
		_, err := retry(ctx, t, func() (string, error) { return t.conn.Create(path, nil, 0, t.opts.acl("/")) })
		if err != nil && !errors.Is(err, zk.ErrNodeExists) {
			return fmt.Errorf("making the path %s of zookeeper.connect: %w", path, known(err))
		}
	}
	return nil
}

// change keeps track of the session. The library waits for it.
func (t *Tree) change(e zk.Event) {
	if e.Type != zk.EventSession {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	switch e.State {
	case zk.StateHasSession:
		if !t.session {
			t.session = true
			close(t.up)
		}
		close(t.renewed)
		t.renewed = make(chan struct{})
	case zk.StateExpired:
		close(t.expired)
		t.expired = make(chan struct{})
		if t.session {
			t.session, t.up = false, make(chan struct{})
		}
	}
}

// report logs what becomes of the session, until the library has ended. A connection that is lost is said once, until there is a session again. A log that
// takes nothing for a while keeps nobody waiting; what happens meanwhile may not be said.
func (t *Tree) report(events <-chan zk.Event) {
	session, away := false, false
	for e := range events {
		if e.Type != zk.EventSession {
			continue
		}
		switch e.State {
		case zk.StateHasSession:
			session = true
			if away {
				away = false
				t.logger.Info("ZooKeeper answers again")
			}
		case zk.StateDisconnected:
			if session && !away && !t.isClosed() {
				away = true
				t.logger.Warn("the connection to ZooKeeper is lost; clients are served on, and it is tried again. Should it not come back, look at ZooKeeper's log: "+
					"one that has lost data refuses who has seen more", "servers", strings.Join(t.at.servers, ","))
			}
		case zk.StateExpired:
			session = false
			t.logger.Warn("the session with ZooKeeper has ended, beginning another")
		}
	}
}

func (t *Tree) isClosed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.closed
}

// Expired is closed when the session of now ends, and with it the ephemeral nodes that were made in it. Ask before making them.
func (t *Tree) Expired() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.expired
}

// SessionTimeout returns the negotiated timeout: Options.SessionTimeout, brought within the server's minSessionTimeout
// and maxSessionTimeout.
func (t *Tree) SessionTimeout() time.Duration {
	t.dialer.mu.Lock()
	defer t.dialer.mu.Unlock()
	return t.dialer.sessionTimeout
}

// Reconnected is closed when the next connection has been made.
func (t *Tree) Reconnected() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.renewed
}

// Close implements meta.Tree. The ephemeral nodes end at once.
func (t *Tree) Close() error {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		return nil
	}
	t.closed = true
	close(t.done)
	t.mu.Unlock()
	t.conn.Close()
	t.dialer.close()
	t.running.Wait()
	if t.ownHosts != nil {
		t.ownHosts.Close()
	}
	return nil
}

func (t *Tree) pause(ctx context.Context) error {
	timer := time.NewTimer(retryAfter)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-t.done:
		return meta.ErrClosed
	}
}

// lost says that the connection or the session ended before the answer came.
func lost(err error) bool {
	return errors.Is(err, zk.ErrConnectionClosed) || errors.Is(err, zk.ErrNoServer) || errors.Is(err, zk.ErrSessionExpired) ||
		errors.Is(err, zk.ErrSessionMoved) || errors.Is(err, zk.ErrClosing)
}

// full is a path of the tree as ZooKeeper has it.
func (t *Tree) full(path string) string {
	if path == "/" && t.at.chroot != "" {
		return t.at.chroot
	}
	return t.at.chroot + path
}

// Get implements meta.Tree.
func (t *Tree) Get(ctx context.Context, path string) ([]byte, int32, error) {
	if !meta.ValidPath(path) {
		return nil, 0, fmt.Errorf("%q: %w", path, meta.ErrBadPath)
	}
	data, stat, err := t.get(ctx, path)
	if err != nil {
		return nil, 0, fmt.Errorf("read %s: %w", path, known(err))
	}
	return data, stat.Version, nil
}

func (t *Tree) get(ctx context.Context, path string) ([]byte, *zk.Stat, error) {
	type node struct {
		data []byte
		stat *zk.Stat
	}
	got, err := retry(ctx, t, func() (n node, err error) {
		n.data, n.stat, err = t.conn.Get(t.full(path))
		return n, err
	})
	return got.data, got.stat, err
}

// Born implements meta.Tree: the czxid.
func (t *Tree) Born(ctx context.Context, path string) (int64, error) {
	if !meta.ValidPath(path) {
		return 0, fmt.Errorf("%q: %w", path, meta.ErrBadPath)
	}
	_, stat, err := t.get(ctx, path)
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", path, known(err))
	}
	return stat.Czxid, nil
}

// CreatedAt returns when a node was created, by the clock of ZooKeeper's leader.
func (t *Tree) CreatedAt(ctx context.Context, path string) (time.Time, error) {
	_, stat, err := t.get(ctx, path)
	if err != nil {
		return time.Time{}, fmt.Errorf("read %s: %w", path, known(err))
	}
	return time.UnixMilli(stat.Ctime), nil
}

// Sync waits until the server that this session reads from has all that was written before.
func (t *Tree) Sync(ctx context.Context) error {
	_, err := retry(ctx, t, func() (string, error) { return t.conn.Sync(t.full("/")) })
	if err != nil {
		return fmt.Errorf("waiting for what was written before: %w", known(err))
	}
	return nil
}

// Ping is a Sync whose error says why there is no connection. It succeeds only while ZooKeeper has a leader.
func (t *Tree) Ping(ctx context.Context) error {
	if err := t.Sync(ctx); err != nil {
		return fmt.Errorf("%s: %w", strings.Join(t.at.servers, ","), cmp.Or(t.dialer.why(), err))
	}
	return nil
}

// Owns says whether a node is ephemeral and of the session that is now.
func (t *Tree) Owns(ctx context.Context, path string) (bool, error) {
	_, stat, err := t.get(ctx, path)
	if err != nil {
		return false, fmt.Errorf("read %s: %w", path, known(err))
	}
	return stat.EphemeralOwner == t.conn.SessionID(), nil
}

// Children implements meta.Tree.
func (t *Tree) Children(ctx context.Context, path string) ([]string, error) {
	if !meta.ValidPath(path) {
		return nil, fmt.Errorf("%q: %w", path, meta.ErrBadPath)
	}
	names, err := retry(ctx, t, func() ([]string, error) {
		list, _, err := t.conn.Children(t.full(path))
		return append([]string{}, list...), err
	})
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", path, known(err))
	}
	sort.Strings(names)
	return names, nil
}

// errNotAllowed is zk.ErrNoAuth, and what to do.
var errNotAllowed = fmt.Errorf("%w: ZooKeeper allows it only to who made the node; log in as that user with the Client section of the JAAS file, gregor.zookeeper.digest or zookeeper.ssl.keystore.location", zk.ErrNoAuth)

// known makes one of package meta's errors of one of the library's that says the same.
func known(err error) error {
	for _, m := range [...]struct{ zk, meta error }{
		{zk.ErrNoNode, meta.ErrNoNode}, {zk.ErrNodeExists, meta.ErrNodeExists}, {zk.ErrBadVersion, meta.ErrBadVersion},
		{zk.ErrNotEmpty, meta.ErrNotEmpty}, {zk.ErrNoChildrenForEphemerals, meta.ErrBadPath}, {zk.ErrNoAuth, errNotAllowed},
	} {
		if errors.Is(err, m.zk) {
			return m.meta
		}
	}
	return err
}
