package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/liveness"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/transfer"
	"gregor/internal/limits/backoff"
)

// Shutdown configures the controlled shutdown.
type Shutdown struct {
	// Attempts is controlled.shutdown.max.retries, or 0 if controlled.shutdown.enable is false.
	Attempts int32
	// MaxBackoff is controlled.shutdown.retry.backoff.ms.
	MaxBackoff time.Duration
	// Peers reaches the controller. It is not shared, so that no other request delays this one, and Leave closes it.
	Peers    cluster.Client
	Liveness *liveness.Monitor
}

const (
	// askLimit bounds all attempts together. The leaders stay prepared for longer.
	askLimit     = transfer.Window - time.Second
	firstBackoff = 250 * time.Millisecond
	// announceLimit bounds the wait for the controller's decisions to reach this broker and the others.
	announceLimit = 2 * time.Second
	// linger lets busy clients learn the new leaders from this broker's responses, before their connections close.
	linger       = 50 * time.Millisecond
	pollInterval = 5 * time.Millisecond
)

var errAlone = errors.New("no other broker is running")

// HandOver has the controller move this broker's leaderships to other replicas and take it out of the ISRs. The broker
// must still be serving. HandOver gives up after a few seconds or half of the time left in ctx, and the controller then
// treats the stop as a failure.
func (m *Member) HandOver(ctx context.Context) {
	if ctx.Err() != nil || m.shutdown.Attempts == 0 || !m.hasCompany() || !liveness.AnyReplicated(m.replicas.Catalog()) {
		return
	}
	if deadline, ok := ctx.Deadline(); ok {
		limited, cancel := context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
		ctx = limited
	}
	ctx, cancel := context.WithCancelCause(ctx)
	watched := make(chan struct{})
	go func() { // when a whole cluster stops, the others may go at any moment
		defer close(watched)
		poll(ctx, func() bool { return !m.hasCompany() })
		cancel(errAlone)
	}()
	m.handOver(ctx)
	cancel(nil)
	<-watched
}

func (m *Member) handOver(ctx context.Context) {
	began := time.Now()
	led := m.prepareTransfer(ctx)
	m.shutdown.Liveness.ExpectReplacement()
	remaining, err := m.askWithRetries(ctx)

	announcing, cancel := context.WithTimeout(ctx, announceLimit)
	defer cancel()
	if err == nil {
		poll(announcing, func() bool {
			return !slices.ContainsFunc(led, func(p *replica.Partition) bool { return leads(p) && !remaining[p] })
		})
	}
	if flushErr := m.active.Flush(announcing); err == nil && flushErr != nil {
		err = fmt.Errorf("telling the other brokers: %w", flushErr)
	}
	moved := len(slices.DeleteFunc(slices.Clone(led), leads))
	if moved > 0 {
		_ = backoff.Sleep(ctx, linger)
	}

	logger := m.logger.With("moved", moved, "remaining", len(led)-moved, "took", time.Since(began).Round(time.Millisecond))
	switch {
	case err == nil:
		logger.Info("controlled shutdown is complete")
	case errors.Is(context.Cause(ctx), errAlone):
		logger.Info("controlled shutdown has ended: " + errAlone.Error())
	default:
		logger.Warn("controlled shutdown has failed; leaders move once the controller notices the stop", "error", err)
	}
}

// prepareTransfer prepares the partitions with several replicas that this broker leads, and returns them.
func (m *Member) prepareTransfer(ctx context.Context) (led []*replica.Partition) {
	ctx, cancel := context.WithTimeout(ctx, transfer.MaxWait)
	defer cancel()
	prepared := make(map[*replica.Partition]bool)
	for { // another broker that stops may hand partitions to this one during the wait
		var added []*replica.Partition
		for _, t := range m.replicas.Catalog().All() {
			for _, p := range t.Partitions() {
				if leads(p) && p.Leadership().Replicated() && !prepared[p] {
					added, prepared[p] = append(added, p), true
				}
			}
		}
		if len(added) == 0 {
			return led
		}
		led = append(led, added...)
		if err := transfer.PrepareLocal(ctx, added); err != nil && !errors.Is(context.Cause(ctx), errAlone) {
			m.logger.Warn("controlled shutdown continues", "error", transfer.ErrBehind)
		}
	}
}

// askWithRetries asks until no partition remains that another broker could lead, and returns those that do remain.
func (m *Member) askWithRetries(ctx context.Context) (remaining map[*replica.Partition]bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	var retry backoff.Backoff
	for attempt := int32(1); ; attempt++ {
		// In a rolling restart the controller may just have stopped. The election must not use up the attempts.
		controller := m.awaitController(ctx)
		if controller < 0 {
			return nil, errors.New("the cluster has no controller that responds")
		}
		remaining, err = m.ask(ctx, controller)
		if err == nil && !m.hasSuccessor(remaining) || attempt == m.shutdown.Attempts || ctx.Err() != nil {
			return remaining, err
		}
		waiting, cancel := context.WithTimeout(ctx, retry.Next(firstBackoff, m.shutdown.MaxBackoff))
		poll(waiting, func() bool { return m.cluster.Snapshot().Controller != controller })
		cancel()
	}
}

// awaitController returns the controller once there is one that is not suspected, or -1 when ctx ends.
func (m *Member) awaitController(ctx context.Context) int32 {
	for ; ctx.Err() == nil; backoff.Sleep(ctx, pollInterval) {
		if id := m.cluster.Snapshot().Controller; id >= 0 && m.shutdown.Liveness.State(id) == liveness.Healthy {
			return id
		}
	}
	return -1
}

// ask sends one ControlledShutdown, and returns the partitions that this broker is to keep.
func (m *Member) ask(ctx context.Context, controller int32) (map[*replica.Partition]bool, error) {
	req := kmsg.NewPtrControlledShutdownRequest()
	req.BrokerID, req.BrokerEpoch = m.nodeID, m.registration.Fence.BrokerEpoch()
	var resp *kmsg.ControlledShutdownResponse
	if controller == m.nodeID {
		resp = m.active.ControlledShutdown(ctx, req)
	} else {
		r, err := m.shutdown.Peers.Request(ctx, controller, req)
		if err != nil {
			return nil, err
		}
		resp = r.(*kmsg.ControlledShutdownResponse)
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, fmt.Errorf("controller %d: %w", controller, err)
	}
	remaining := make(map[*replica.Partition]bool)
	for _, r := range resp.PartitionsRemaining {
		if t := m.replicas.Catalog().ByName(r.Topic); t != nil && t.Partition(r.Partition) != nil {
			remaining[t.Partition(r.Partition)] = true
		}
	}
	return remaining, nil
}

// hasSuccessor reports whether a running broker could take over one of the partitions.
func (m *Member) hasSuccessor(partitions map[*replica.Partition]bool) bool {
	for p := range partitions {
		if slices.ContainsFunc(p.Leadership().ISR, m.isOtherRunning) {
			return true
		}
	}
	return false
}

func (m *Member) hasCompany() bool {
	return slices.ContainsFunc(m.cluster.Snapshot().IDs(), m.isOtherRunning)
}

func (m *Member) isOtherRunning(id int32) bool {
	return id != m.nodeID && m.cluster.Snapshot().IsLive(id) && m.shutdown.Liveness.State(id) == liveness.Healthy
}

func leads(p *replica.Partition) bool { return p.Leadership().IsLeader && !p.Topic.Deleted() }

// poll waits until done returns true or ctx ends.
func poll(ctx context.Context, done func() bool) {
	for ctx.Err() == nil && !done() {
		_ = backoff.Sleep(ctx, pollInterval)
	}
}
