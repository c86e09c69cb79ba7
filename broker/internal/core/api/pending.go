package api

import (
	"time"

	"gregor/wire"
)

// Await returns the response of p if it is ready, and otherwise a reply that waits for it.
func Await(p wire.Pending) wire.Reply {
	if reply, ready := p.Poll(time.Now()); ready {
		return reply
	}
	return wire.Reply{Pending: p}
}
