package integration_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

func TestAWaitingRecordIsNotSaidToExpire(t *testing.T) {
	t.Parallel()
	n := newNode(t).start()
	n.create(target, 1)
	n.create(source, 1, delivering("retention.ms", "3600000", "retention.bytes", "1000000", "segment.ms", "1")...)
	for _, record := range []string{"a", "b 720h", "c"} {
		n.send(record)
		n.clock.move(time.Second) // each has a segment of its own
	}
	n.want(1, "a", "c")
	waittest.For(t, func() bool { return n.Partition(source, 0).FirstUndelivered() == 1 })

	caller := brokertest.Part[*relay.Registry](n.Broker).NewCaller(api.Anonymous(), netip.AddrPort{})
	e, err := relay.Ask(t.Context(), caller, n.NodeID(), protocol.ExplainTopic, protocol.Subject{Name: source})
	brokertest.Must(t, err)
	for i, want := range []string{"expires in", "until its records have been delivered", "comes after segment 1"} {
		s, expires := e.Partitions[0].Segments[i], i == 0
		if !strings.Contains(s.Text, want) || strings.Contains(s.Text, "expires") != expires ||
			s.ExpiresAt.IsZero() == expires {
			t.Errorf("segment %d is %+v, want %q", i, s, want)
		}
	}
	if !strings.Contains(fmt.Sprint(e.Summary), "Retention deletes neither a record that waits") {
		t.Errorf("the summary is %q", e.Summary)
	}
}
