package liveness

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/peers"
	"gregor/internal/limits/backoff"
	"gregor/internal/protocol"
	"gregor/internal/sockerr"
)

const (
	clientID = "gregor-heartbeat"
	// heartbeatVersion is the first version of ApiVersions that has tagged fields.
	heartbeatVersion = 3
	maxResponseBytes = 64 << 10
	// firstBackoff is short because a dying process may close its listener just after its connections.
	firstBackoff = 2 * time.Millisecond
	// loginBackoff keeps a wrong password from costing both brokers several logins a second.
	loginBackoff = 2 * time.Second
	// timeoutsPerConnection limits the wait on one connection. After a long cut, a new one gets through sooner than TCP's
	// next retransmission.
	timeoutsPerConnection = 3
)

// registration is one life of a broker. Only the controller knows epochs; on other brokers they are all 0.
type registration struct {
	id      int32
	epoch   int64
	host    string
	port    int32
	address string // the two joined
}

// watch is what the monitor knows of one registration.
type watch struct {
	registration
	cancel     func()
	current    atomic.Int32                     // a State; written under Monitor.mu
	patience   atomic.Int64                     // the silence, in nanoseconds, that is left before the broker is Silent
	report     atomic.Pointer[diskwatch.Report] // nil before the first response
	pace       atomic.Pointer[diskwatch.Pace]   // the same
	replacedUs atomic.Bool                      // its last response said that this broker no longer leads
	forgotten  bool                             // guarded by Monitor.mu
	reach      atomic.Pointer[Reach]            // the steady part of its last report
	expiry     atomic.Int64                     // of its last valid certificate, in Unix seconds
	expired    atomic.Bool                      // it is suspected because of its certificate
	responded  atomic.Bool
	padding    padding

	// Used only by probe.
	missed map[int32]int // how many reports in a row have missed each broker
}

func (w *watch) state() State { return State(w.current.Load()) }

// allow raises the patience to at least d.
func (w *watch) allow(d time.Duration) {
	for {
		old := w.patience.Load()
		if old >= int64(d) || w.patience.CompareAndSwap(old, int64(d)) {
			return
		}
	}
}

// probe keeps a connection to a broker until ctx ends.
func (m *Monitor) probe(ctx context.Context, w *watch) {
	var retry backoff.Backoff
	for {
		responded, err := m.connect(ctx, w)
		first, limit := firstBackoff, m.conf.Timeout/heartbeatsPerTimeout
		switch {
		case ctx.Err() != nil:
			return
		case isExpiredCertificate(err) && (w.expired.Load() || m.mostHaveCertificates()):
			first, limit = loginBackoff, loginBackoff
			m.suspectExpired(w)
		case errors.Is(err, peers.ErrAuthentication): // only a running broker can refuse a login
			first, limit = loginBackoff, loginBackoff
			m.heardFrom(w, loginBackoff)
		case responded:
			retry.Reset()
		case errors.Is(err, sockerr.Refused):
			if w.responded.Load() || w.state() == Silent {
				w.allow(m.conf.Timeout) // once the refusals stop, it may be running behind a cut
				m.setState(Down, w)
			}
		case errors.Is(err, io.EOF), errors.Is(err, sockerr.Reset), errors.Is(err, sockerr.Aborted):
			w.allow(m.conf.Timeout) // a broker that accepts and closes is running, and at a connection limit
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(retry.Next(first, limit)):
		}
	}
}

// connect sends heartbeats on one connection until it fails, and reports whether any was answered.
func (m *Monitor) connect(ctx context.Context, w *watch) (responded bool, err error) {
	limit := timeoutsPerConnection * m.conf.Timeout
	conn, err := m.open(ctx, w, limit)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	expiry := w.noteCertificate(conn.Conn)
	for resp := conn.first; ; {
		if resp, err = m.confirm(w, conn, resp, limit); err != nil {
			return true, err
		}
		throttle := time.Duration(max(resp.ThrottleMillis, 0)) * time.Millisecond
		stoodStill := protocol.Tagged(&resp.UnknownTags, protocol.PausedTag) != nil
		if !stoodStill && !m.standstill.recent() {
			m.noteLapse(w.id, conn.roundTrip)
		}
		w.allow(m.conf.Timeout) // or a tick could find it silent again, and the same pause would count twice
		m.notePause(w.id, stoodStill)
		m.heardFrom(w, throttle) // a quota mutes the connection for that long
		w.replacedUs.Store(namesAsReplaced(resp, m.conf.Cluster.Snapshot().Self))
		m.noteReach(w, reachIn(resp))
		m.setStorage(w, diskwatch.Told(resp))
		w.pace.Store(new(diskwatch.PaceIn(resp)))
		if err := idle(conn, m.conf.Timeout/heartbeatsPerTimeout+throttle); err != nil {
			return true, err
		}
		if hasPassed(conn.renewAt) || hasPassed(expiry) { // only a new handshake shows whether the certificate was renewed
			w.allow(limit) // the time that the next login takes is not the broker's silence
			return true, nil
		}
		if resp, err = conn.exchange(conn.request, limit); err != nil {
			return true, err
		}
	}
}

// heardFrom records a sign of life, after which the next is not expected before the pause has passed.
func (m *Monitor) heardFrom(w *watch, pause time.Duration) {
	w.responded.Store(true)
	w.expired.Store(false)
	w.patience.Store(int64(m.conf.Timeout + pause))
	m.setState(Healthy, w)
}

// idle waits for d. It does so in a read, to learn at once when the connection ends.
func idle(conn net.Conn, d time.Duration) error {
	if err := conn.SetReadDeadline(time.Now().Add(d)); err != nil {
		return err
	}
	var unexpected [1]byte
	_, err := conn.Read(unexpected[:])
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	if err == nil {
		return errors.New("received bytes without a request")
	}
	return err
}
