package wire

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
)

// finish releases all that the connection holds, closes it and says why.
func (c *conn) finish(e *ending) {
	c.startCommit()
	c.cancel()
	c.short.stop()
	c.dropPrechecked()
	c.abandon()
	// After a panic the handler may still hold the frame: its buffer is left to the garbage collector.
	// That would never free a spilled one.
	if e.reason == reasonPanic && !c.in.buf.spilled() {
		c.in.buf = nil
	}
	c.drop()
	if c.guard != nil {
		e = c.guard.close(e)
	}
	c.reportRefusal(e)
	if c.info.Session != nil {
		c.info.Session.Close()
	}
	if c.tls != nil {
		c.tls.release()
	}
	c.srv.count.closed[e.reason].Add(1)
	if c.resetting && e.reason != reasonShutdown && e.reason != reasonRestricted {
		c.setReset(false) // the client is at fault, and trying again would not help
	}
	c.farewell(e)
	c.nc.Close() //nolint:errcheck // it ends either way
	attrs := []slog.Attr{
		slog.String("peer", c.info.Remote.String()), slog.String("listener", c.info.Listener),
		slog.String("client_id", c.clientID), slog.String("detail", e.detail),
	}
	if e.key >= 0 || e.version >= 0 {
		attrs = append(attrs, slog.Int("key", int(e.key)), slog.Int("version", int(e.version)))
	}
	if e.reason.quiet() {
		c.srv.log.LogAttrs(context.Background(), slog.LevelDebug, "connection ended", append(attrs, slog.String("reason", e.reason.String()))...)
		return
	}
	c.srv.quiet.warn(e.reason, "connection ended", attrs...)
}

// abandon cancels the pending answers and releases the sections of those that will not be sent.
func (c *conn) abandon() {
	defer func() {
		if p := recover(); p != nil {
			c.srv.quiet.warn(reasonPanic, "panic while a connection was given up", slog.String("detail", fmt.Sprintf("%v\n%s", p, debug.Stack())))
		}
	}()
	defer c.dropOut()
	for c.answers.len() > 0 {
		s := c.answers.pop()
		switch {
		case s.pending != nil:
			s.pending.Cancel()
		case s.reply.Body != nil:
			s.reply.Body.Encode(&c.out, s.req.Version) // only this tells which sections it has
		}
	}
}
