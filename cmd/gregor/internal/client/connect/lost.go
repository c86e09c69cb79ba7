package connect

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/internal/protocol/traits"
)

// lostResponses notes the changes that were sent, and whose connection broke before their response. The client sends
// such a request again without a word, and returns the second response, which is about a change that has been made.
type lostResponses struct {
	mu   sync.Mutex
	keys []kmsg.Key
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (l *lostResponses) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	mayChange := traits.PurposeOf(key) == traits.Changing || key == protocol.QuestionKey
	if err == nil || !mayChange {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.keys, kmsg.Key(key)) {
		l.keys = append(l.keys, kmsg.Key(key))
	}
}

// take returns the kinds of request that have lost a response, and forgets them.
func (l *lostResponses) take() (keys []kmsg.Key) {
	l.mu.Lock()
	defer l.mu.Unlock()
	keys, l.keys = l.keys, nil
	return keys
}

func (l *lostResponses) has(key kmsg.Key) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Contains(l.keys, key)
}

// Change runs the requests that make a change. Its error says so if the change may have been made all the same.
func (o *Options) Change(ctx context.Context, change func(context.Context) error) error {
	o.lost.take() // those were checks and previews
	err := change(ctx)
	switch lost := o.lost.take(); {
	case err == nil:
		return nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return advice.Errorf("%w (the change may still take effect)", o.Explain(err))
	case len(lost) > 0 && ctx.Err() == nil && !isTimeout(err):
		return advice.Errorf("%w (a response was lost, so the change may have been made)", o.Explain(err))
	}
	return err
}

// Outcome returns the result of a request within Change, whose command has just checked that it can be made. That is
// nil if the request has lost a response, and err only says that the change is there already. Otherwise it is err.
func (o *Options) Outcome(key kmsg.Key, err error) error {
	if done := alreadyDone(key); done != nil && errors.Is(err, done) && o.lost.has(key) {
		return nil
	}
	return err
}

// alreadyDone returns the error with which a broker refuses to make a change twice, or nil if it does not mind.
func alreadyDone(key kmsg.Key) error {
	switch key {
	case kmsg.CreateTopics:
		return kerr.TopicAlreadyExists
	case kmsg.CreatePartitions:
		return kerr.InvalidPartitions
	case kmsg.DeleteTopics:
		return kerr.UnknownTopicOrPartition
	case kmsg.DeleteGroups:
		return kerr.GroupIDNotFound
	case kmsg.AlterUserSCRAMCredentials:
		return kerr.ResourceNotFound
	}
	return nil
}
