package health

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/clitest"
)

func TestAdvertisedAddressIsNotUsed(t *testing.T) {
	b := clitest.StartBroker(t, "advertised.listeners=PLAINTEXT://"+clitest.Listen(t).Addr().String())
	b.Command(Command).Prints("healthy: 1 broker")
}

func TestWait(t *testing.T) {
	listener := clitest.Listen(t)
	health := clitest.Command{T: t, Build: Command, Flags: []string{"-b", listener.Addr().String()}}
	result := make(chan error, 1)
	go func() {
		_, _, err := health.Run("--wait")
		result <- err
	}()
	firstAttempt, err := listener.Accept()
	clitest.Check(t, err)
	clitest.Check(t, cmp.Or(listener.Close(), firstAttempt.Close()))

	health.Fails("after 1ms: no broker answers", "--wait", "1ms")
	health.Fails("no settings", "--wait=1h", "-F", clitest.WriteFile(t, ""))
	if stdout, _, err := health.Run("--format", "json"); err == nil || !strings.Contains(stdout, `"healthy":false`) {
		t.Errorf("without a broker: %s, %v", stdout, err)
	}
	clitest.StartBroker(t, "listeners=PLAINTEXT://"+listener.Addr().String())
	clitest.Check(t, <-result)
}

func TestAssessUnderReplicatedCluster(t *testing.T) {
	for _, tc := range []struct {
		controller, leader int32
		strict             bool
		want               string
	}{
		{1, 1, false, "<nil>"},
		{1, 1, true, "orders-0 are not in sync"},
		{1, -1, false, "no leader for orders-0"},
		{-1, 1, false, "no controller"},
	} {
		partitions := []kmsg.MetadataResponseTopicPartition{
			{Leader: tc.leader, Replicas: []int32{1, 2}, ISR: []int32{1}},
		}
		_, err := assess(&kmsg.MetadataResponse{
			Version: 1, ControllerID: tc.controller, Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1}},
			Topics: []kmsg.MetadataResponseTopic{{Topic: new("orders"), Partitions: partitions}},
		}, tc.strict)
		if !strings.Contains(fmt.Sprint(err), tc.want) {
			t.Errorf("%+v: got %v", tc, err)
		}
	}
}

func TestAssessOfflineReplica(t *testing.T) {
	for offline, want := range map[int32]string{1: "writes to orders-0 fail", 2: "<nil>"} {
		_, err := assess(&kmsg.MetadataResponse{
			Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1}},
			Topics: []kmsg.MetadataResponseTopic{{
				Topic:      new("orders"),
				Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: 1, OfflineReplicas: []int32{offline}}},
			}},
		}, false)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("replica %d offline: got %v, want %s", offline, err, want)
		}
	}
}

// expiring is a broker that answers one request, after which the time of the check is up.
type expiring struct{ expire context.CancelFunc }

func (b expiring) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	defer b.expire()
	return req.ResponseKind(), ctx.Err()
}

func TestCheckThatIsCutShortDoesNotPass(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stale := &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1}}}
	if _, err := examine(ctx, expiring{cancel}, stale, true, time.Hour); err == nil {
		t.Error("the check passed without having asked the quorum")
	}
}
