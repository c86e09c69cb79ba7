package queueview

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/adminrelay"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/internal/admin/queues"
	"gregor/internal/protocol"
)

const (
	// replayTime is when a replay stops. Its last two steps may follow, and still fit the 30 seconds of a request.
	replayTime = 12 * time.Second
	stepTime   = 8 * time.Second

	// ReplayMemory covers a page of dead letters on its way from the leader, a transaction on its way to the leaders,
	// and the set that recognizes second copies.
	ReplayMemory = 12 * recordview.MaxPageBytes
)

// Replayed is the result of a replay.
type Replayed struct {
	queues.Outcome
	// Complete is false if the time was up. Another replay then continues.
	Complete bool     `json:"complete"`
	Warnings []string `json:"warnings"`
}

// Replay sends the dead letters of a queue to it again, for a limited time. After an error, the result counts the jobs
// that were replayed before it.
func Replay(ctx context.Context, c relay.Caller, topic, group string, dryRun bool) (Replayed, error) {
	user := c.Request()
	if err := user.Check(api.Write, api.Topic(topic)); err != nil { // so a dry run is refused too
		return Replayed{}, err
	}
	origins, err := relay.Ask(ctx, c, c.Cluster().Self, protocol.TopicOrigins, struct{}{})
	if err != nil {
		return Replayed{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, replayTime)
	defer cancel()
	replay, err := queues.BeginReplay(ctx, queues.ReplayOptions{
		Cluster: adminrelay.Cluster(c), Records: records{c}, Timeout: stepTime, Origins: origins,
		Topic: topic, Group: group, DryRun: dryRun,
	})
	if err != nil {
		return Replayed{}, explain(err, 0)
	}
	defer replay.Close()
	err = replay.Run(ctx)
	result := Replayed{Outcome: replay.Outcome, Complete: err == nil, Warnings: append([]string{}, replay.Warnings...)}
	if err == nil || errors.Is(err, queues.ErrInterrupted) {
		return result, nil
	}
	return result, explain(err, result.Replayed)
}

// explain adds the fix to an error, and gives it the code from which the console derives a status.
func explain(err error, replayed int64) error {
	text, code := err.Error(), kafkaerr.Of(err)
	if code == kerr.UnknownServerError { // a refusal of the replay's own
		code = kerr.InvalidRequest
	}
	switch {
	case errors.Is(err, queues.ErrNoDeadLetters):
		text += "; gregor queue create sets one up"
	case errors.Is(err, queues.ErrUncommitted):
		text += "; set " + queues.IsolationKey + "=read_committed in the settings of the group"
	case errors.Is(err, queues.ErrJobGone):
		text += "; gregor queue replay --skip-missing passes over such dead letters"
	case code == kerr.ProducerFenced, code == kerr.InvalidProducerEpoch:
		text = "another replay of these dead letters has taken over, or the transaction has timed out; " +
			"it is safe to replay again"
	}
	if replayed > 0 {
		text += " (" + prose.Count(replayed, "job") + " replayed)"
	}
	return kafkaerr.New(code, "%s", text)
}
