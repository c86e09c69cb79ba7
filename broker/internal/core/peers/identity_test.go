package peers

import (
	"errors"
	"log/slog"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/dialing"
)

func TestKafkaIsIdentifiedBeforeTheFirstRequest(t *testing.T) {
	for _, tc := range []struct {
		name, cluster string
		describeCode  int16
		refusal       string
	}{
		{"the expected node", "ours", 0, ""},
		{"no right to describe it", "ours", kerr.ClusterAuthorizationFailed.Code, ""},
		{"another cluster", "theirs", 0, `is not node 1 of cluster ours (its cluster id is "theirs")`},
		{"another node", "ours", kerr.InvalidRequest.Code, "it is another node of that cluster"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newFake(t)
			f.newest[kmsg.Metadata.Int16()], f.newest[kmsg.DescribeConfigs.Int16()] = 11, 4
			f.answer = func(req kmsg.Request) (kmsg.Response, error) {
				switch req.(type) {
				case *kmsg.MetadataRequest:
					return &kmsg.MetadataResponse{ClusterID: &tc.cluster}, nil
				case *kmsg.DescribeConfigsRequest:
					results := []kmsg.DescribeConfigsResponseResource{{ErrorCode: tc.describeCode}}
					return &kmsg.DescribeConfigsResponse{Resources: results}, nil
				}
				if tc.refusal != "" {
					t.Errorf("the wrong broker got a %T", req)
				}
				return nil, nil
			}
			broker := Broker{ID: 1, Endpoints: f.listen()}
			var attempts dialing.Pool[*Conn]
			defer attempts.Close()
			attempts.SetMembership(&dialing.Membership{ClusterID: "ours", Logger: slog.New(slog.DiscardHandler)})
			pool := NewPool(Dialer{Shared: &attempts}, func(int32) (Broker, bool) { return broker, true })
			defer pool.Close()

			_, err := pool.Request(t.Context(), 1, new(kmsg.WriteTxnMarkersRequest))
			if tc.refusal == "" && err != nil {
				t.Fatal(err)
			}
			if tc.refusal != "" && (!errors.Is(err, syscall.ECONNREFUSED) || !strings.Contains(err.Error(), tc.refusal)) {
				t.Errorf("got %v, want a refusal with %q", err, tc.refusal)
			}
		})
	}
}
