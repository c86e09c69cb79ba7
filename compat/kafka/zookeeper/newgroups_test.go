package zookeeper

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/internal/poll"
)

// newGroupsAreOff waits until gregor refuses the consumer protocol and share groups for the given reason.
func (p *pair) newGroupsAreOff(reason string) {
	p.t.Helper()
	client := p.client(p.gregor.Addr())
	defer client.Close()
	refused := func(code int16, message *string) error {
		if code != kerr.UnsupportedVersion.Code || message == nil {
			return fmt.Errorf("error code %d", code)
		}
		if !strings.Contains(*message, reason) {
			return fmt.Errorf("message %q", *message)
		}
		return nil
	}
	poll.For(p.t, "the refusal of the consumer protocol: "+reason, func(ctx context.Context) error {
		req := &kmsg.ConsumerGroupHeartbeatRequest{Group: "new", MemberID: "m", MemberEpoch: 1}
		resp, err := req.RequestWith(ctx, client.Broker(ourID))
		if err != nil {
			return err
		}
		return refused(resp.ErrorCode, resp.ErrorMessage)
	})
	poll.For(p.t, "the refusal of share groups: "+reason, func(ctx context.Context) error {
		req := &kmsg.ShareGroupHeartbeatRequest{GroupID: "new", MemberID: "m", MemberEpoch: 1}
		resp, err := req.RequestWith(ctx, client.Broker(ourID))
		if err != nil {
			return err
		}
		return refused(resp.ErrorCode, resp.ErrorMessage)
	})
}
