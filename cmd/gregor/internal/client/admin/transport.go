package admin

import (
	"cmp"
	"context"
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/connect"
	changes "gregor/internal/admin"
)

// Transport sends the requests of gregor/internal/admin with a Kafka client.
type Transport struct {
	Client *kgo.Client

	connection *connect.Options // limits each request, unless it is nil
}

// Transport returns the Transport with the session's client and --timeout.
func (s *Session) Transport() Transport { return Transport{s.Client, &s.Connection} }

// Request lets the client find the broker where it can, so that it follows a change of leader or coordinator.
func (t Transport) Request(ctx context.Context, to changes.Target, req kmsg.Request) (kmsg.Response, error) {
	if t.connection != nil {
		var cancel context.CancelFunc
		ctx, cancel = t.connection.WithTimeout(ctx)
		defer cancel()
		// The broker must give up first, because only its response names the partitions that failed.
		if limited, ok := req.(kmsg.SetTimeoutRequest); ok {
			limited.SetTimeout(int32(min(t.connection.Timeout.Milliseconds()*3/4, math.MaxInt32)))
		}
	}
	var receiver kmsg.Requestor = t.Client
	if to.Role == changes.ExactBroker {
		receiver = t.Client.Broker(int(to.Broker))
	}
	resp, err := receiver.Request(ctx, req)
	if connect.IsUnsupported(err) {
		err = connect.UnsupportedError(kmsg.NameForKey(req.Key()))
	}
	if t.connection != nil && errors.Is(err, context.DeadlineExceeded) {
		t.connection.DropUnanswered()
	}
	return resp, err
}

// Select returns the partitions of a selection. The error for a topic that does not exist suggests a similar name.
func (s *Session) Select(ctx context.Context, selection changes.Selection) ([]changes.Partition, error) {
	partitions, err := changes.Select(ctx, s.Transport(), selection)
	if unknown, ok := errors.AsType[changes.UnknownTopicError](err); ok {
		_, explained := connect.Topic(ctx, s.Admin, unknown.Topic)
		return nil, cmp.Or(explained, err)
	}
	return partitions, err
}

// NameFlags rewords the fix in the error of a plan with the flags of the commands.
func NameFlags(err error) error {
	invalid, ok := errors.AsType[changes.RequestError](err)
	if !ok {
		return err
	}
	invalid.Fix = cmp.Or(fixesWithFlags[invalid.Fix], invalid.Fix)
	return invalid
}

var fixesWithFlags = map[changes.Fix]changes.Fix{
	changes.FixBeyondEnd: "choose partitions with -p, or delete everything with --before end",
	changes.FixFuture:    "to delete everything, use --before end",
	changes.FixNotShare:  "omit --share, or use another name",
	changes.FixNoOffsets: "set some with --topic and --to",
}
