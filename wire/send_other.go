//go:build !linux

package wire

// transfer is not used here.
type transfer struct{}

// pipePool is not used here.
type pipePool struct{}

func (*pipePool) close() {}

func (c *conn) sendsFiles() bool { return false }

func (c *conn) sendBurst() error { return c.sendParts(c.write, c.copySection) }
