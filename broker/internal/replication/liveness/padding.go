package liveness

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/problem"
	"gregor/internal/protocol"
)

// padding is the state of the padded heartbeats to one broker; see protocol.PaddingSize.
type padding struct {
	due    time.Time    // used only by probe
	losses atomic.Int32 // in a row, each just after a small heartbeat was answered
	// awaited is when a padded heartbeat without a response stops being of interest, in Unix nanoseconds.
	awaited atomic.Int64
}

// unanswered reports whether the broker has recently answered a small heartbeat, but not the padded one after it.
func (p *padding) unanswered() bool { return time.Now().UnixNano() < p.awaited.Load() }

// lost needs two losses, because any other fault can begin between a small heartbeat and a padded one.
func (p *padding) lost() bool { return p.losses.Load() >= 2 && p.unanswered() }

// confirm follows the response to a small heartbeat with a padded one, if that is due, and returns the later response.
func (m *Monitor) confirm(
	w *watch, conn *connection, small *kmsg.ApiVersionsResponse, limit time.Duration,
) (*kmsg.ApiVersionsResponse, error) {
	if small.ThrottleMillis > 0 || time.Now().Before(w.padding.due) {
		return small, nil
	}
	if w.state() == Healthy {
		m.heardFrom(w, 0) // a suspicion ends only with the padded heartbeat
	}
	w.padding.awaited.Store(time.Now().Add(2 * limit).UnixNano())
	resp, err := conn.exchange(heartbeatRequest(protocol.PaddingSize), limit)
	if !errors.Is(err, os.ErrDeadlineExceeded) { // a broker that rejects the request has received it too
		w.padding.due = time.Now().Add(protocol.PaddingInterval)
		w.padding.losses.Store(0)
		w.padding.awaited.Store(0)
	} else if w.padding.losses.Add(1) == 2 {
		m.conf.Logger.Warn(m.largePacketsProblem(w.id).String())
	}
	return resp, err
}

func (m *Monitor) largePacketsProblem(other int32) problem.Problem {
	self := m.conf.Cluster.Snapshot().Self
	return problem.Problem{
		Kind: problem.LargePacketsLost, Subject: problem.Broker(self),
		Cause: fmt.Sprintf("small packets pass between brokers %d and %d, but large ones are lost", self, other),
		Fix:   "check the MTU of both machines and of the network between them",
	}
}
