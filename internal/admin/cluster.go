package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/limits/backoff"
)

// Cluster sends requests in the name of one user. It must be safe for concurrent use.
type Cluster interface {
	Request(ctx context.Context, to Target, req kmsg.Request) (kmsg.Response, error)
}

// Target is the broker that a request is for. The zero value is any broker.
type Target struct {
	Role   Role
	Broker int32  // for Owner and ExactBroker
	Group  string // for GroupCoordinator
}

// Role says how the broker of a Target is chosen.
type Role int

// The roles. For all but ExactBroker, a Kafka client can find the broker from the request itself.
const (
	AnyBroker Role = iota
	Controller
	GroupCoordinator
	Owner // of what the request names, such as the leader of its partitions; Broker is the last known, or negative
	ExactBroker
)

// To returns the receiver for the RequestWith method of a request, for a role that needs no broker or group.
func To(c Cluster, role Role) kmsg.Requestor { return requestor{c, role} }

type requestor struct {
	cluster Cluster
	role    Role
}

func (r requestor) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return r.cluster.Request(ctx, Target{Role: r.role}, req)
}

func request[R kmsg.Response](ctx context.Context, c Cluster, to Target, req kmsg.Request) (none R, err error) {
	resp, err := c.Request(ctx, to, req)
	if err != nil {
		return none, err
	}
	return resp.(R), nil
}

// reply is the outcome of a request to one of several brokers.
type reply[R kmsg.Response] struct {
	broker int32
	resp   R
	err    error
}

// requestEach sends requests to their brokers at once, and returns the replies in the order of the brokers. A panic is
// passed on to the caller's goroutine, which is the only one on which the console recovers.
func requestEach[R kmsg.Response](ctx context.Context, c Cluster, role Role, requests map[int32]kmsg.Request) []reply[R] {
	replies, panics := make([]reply[R], len(requests)), make([]string, len(requests))
	var running sync.WaitGroup
	for i, broker := range slices.Sorted(maps.Keys(requests)) {
		running.Go(func() {
			defer func() {
				if cause := recover(); cause != nil {
					panics[i] = fmt.Sprintf("%v\n%s", cause, debug.Stack())
				}
			}()
			resp, err := request[R](ctx, c, Target{Role: role, Broker: broker}, requests[broker])
			replies[i] = reply[R]{broker, resp, err}
		})
	}
	running.Wait()
	if first := cmp.Or(panics...); first != "" {
		panic(first)
	}
	return replies
}

// groupBy keeps the order of the items within each group.
func groupBy[T any, K comparable](items []T, key func(T) K) map[K][]T {
	groups := make(map[K][]T)
	for _, item := range items {
		k := key(item)
		groups[k] = append(groups[k], item)
	}
	return groups
}

// retry repeats a call that fails with one of the transient errors, until the limit has passed or ctx ends.
func retry(ctx context.Context, limit time.Duration, call func() error, transient ...error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var pause backoff.Backoff
	for {
		err := call()
		if !slices.ContainsFunc(transient, func(target error) bool { return errors.Is(err, target) }) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(pause.Next(20*time.Millisecond, 200*time.Millisecond)):
		}
	}
}
