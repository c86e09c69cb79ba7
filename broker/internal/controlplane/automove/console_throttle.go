package automove

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/internal/admin"
	"gregor/internal/meta"
)

const (
	// throttleStartTime is how long a console may take to set a throttle and to start its moves.
	throttleStartTime = time.Minute
	// maxThrottledTopics keeps the state far below the size limit of a node in ZooKeeper.
	maxThrottledTopics = 1000

	askRemoveLater = relay.Question[ConsoleThrottle, struct{}]("moves.controller.throttle")
)

// ConsoleThrottle is the throttle of moves that a console starts. A command waits for its moves and then removes its
// throttle. An HTTP request cannot wait, so the controller does that for it.
type ConsoleThrottle struct {
	Topics  []string `json:"topics"`
	Brokers []int32  `json:"brokers"`
	Rate    int64    `json:"rate"`
	// Starting means that the moves may not have reached the controller yet.
	Starting bool `json:"starting,omitempty"`
}

// Authorize checks that a user may set and remove the throttle.
func (t ConsoleThrottle) Authorize(user api.Request) error {
	for _, topic := range t.Topics {
		if err := user.Check(api.AlterConfigs, api.Topic(topic)); err != nil {
			return err
		}
	}
	return user.Check(api.AlterConfigs, api.Cluster())
}

// RemoveAfter calls start, which sets the throttle and starts the moves, and has the controller remove the throttle
// once nothing is moving. The controller stores it first, so it is also removed if either broker fails at any point.
func (t ConsoleThrottle) RemoveAfter(ctx context.Context, c relay.Caller, start func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, throttleStartTime)
	defer cancel()
	t.Starting = true
	if _, err := askController(ctx, c, askRemoveLater, t); err != nil {
		return kafkaerr.New(kafkaerr.Of(err), "no move was started, because the controller would not remove the throttle "+
			"afterwards: %v; start the moves without one, and run gregor cluster wait --throttle %d", err, t.Rate)
	}
	err := start(ctx)
	t.Starting = false
	_, _ = askController(ctx, c, askRemoveLater, t) // otherwise it waits for throttleStartTime
	return err
}

func (m *Mover) answerRemoveLater(ctx context.Context, req api.Request, t ConsoleThrottle) (none struct{}, err error) {
	if err := t.Authorize(req); err != nil {
		return none, err
	}
	if m == nil {
		return none, errSingleBroker()
	}
	return none, m.betweenSteps(ctx, func(ctx context.Context, r *run) error { return r.storeConsoleThrottle(ctx, t) })
}

func (r *run) storeConsoleThrottle(ctx context.Context, t ConsoleThrottle) error {
	if err := r.load(ctx); err != nil {
		return err
	}
	topics := len(t.Topics)
	for i, other := range r.state.ConsoleThrottles {
		if other.Starting && !t.Starting && other.Rate == t.Rate && slices.Equal(other.Topics, t.Topics) {
			r.state.ConsoleThrottles[i].Starting = false
			return r.save(ctx)
		}
		topics += len(other.Topics)
	}
	if len(t.Topics) == 0 || topics > maxThrottledTopics {
		return kafkaerr.New(kerr.InvalidRequest, "it keeps the throttles of 1 to %d topics, not %d", maxThrottledTopics, topics)
	}
	// These become paths, and one that is not valid would make every later step fail.
	for _, topic := range t.Topics {
		if err := controller.CheckName(topic); err != nil {
			return err
		}
	}
	t.Brokers = where(r.knownBrokers(), func(id int32) bool { return slices.Contains(t.Brokers, id) })
	r.state.ConsoleThrottles = append(r.state.ConsoleThrottles, t)
	r.throttledAt = time.Time{}
	return r.save(ctx)
}

// removeConsoleThrottles waits until nothing is moving, as admin.Unthrottle does, because all moves share the rates.
func (r *run) removeConsoleThrottles(ctx context.Context, v *view) error {
	throttles := r.state.ConsoleThrottles
	if len(throttles) == 0 {
		return nil
	}
	if r.throttledAt.IsZero() {
		r.throttledAt = v.now
	}
	starting := slices.ContainsFunc(throttles, func(t ConsoleThrottle) bool { return t.Starting })
	moving := slices.ContainsFunc(v.partitions, func(p Partition) bool { return p.moving() })
	if moving || starting && v.now.Sub(r.throttledAt) < throttleStartTime {
		return nil
	}
	for _, t := range throttles {
		if err := r.removeConsoleThrottle(ctx, t); err != nil {
			return err
		}
	}
	r.state.ConsoleThrottles = nil
	return r.save(ctx)
}

// removeConsoleThrottle keeps a rate that has been changed since, and a list that names every replica.
func (r *run) removeConsoleThrottle(ctx context.Context, t ConsoleThrottle) error {
	remove := func(path string, isOwn func(key, value string) bool) error {
		return r.editConfig(ctx, path, func(keys map[string]string) error {
			maps.DeleteFunc(keys, isOwn)
			return nil
		})
	}
	for _, id := range t.Brokers {
		if err := remove(controller.BrokerConfigPath(fmt.Sprint(id)), func(key, value string) bool {
			return (key == admin.LeaderRateKey || key == admin.FollowerRateKey) && value == fmt.Sprint(t.Rate)
		}); err != nil {
			return err
		}
	}
	for _, topic := range t.Topics {
		if err := remove(meta.TopicConfigPath(topic), admin.IsThrottleOfMoves); err != nil {
			return err
		}
	}
	return nil
}
