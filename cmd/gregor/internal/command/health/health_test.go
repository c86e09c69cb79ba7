package health

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/problem"
	"gregor/internal/problem/problemtest"
	"gregor/internal/protocol"
)

func judgeMetadata(metadata *kmsg.MetadataResponse, strict bool) error {
	r, view := assess(metadata)
	return r.judge(merge(nil, view.Problems(), criteria{}), strict)
}

func TestAssessUnderReplicatedCluster(t *testing.T) {
	for _, tc := range []struct {
		controller, leader int32
		strict             bool
		want               string
	}{
		{1, 1, false, "<nil>"},
		{1, 1, true, "not in sync: orders-0"},
		{1, -1, false, "no running leader for 1 partition: orders-0"},
		{-1, 1, false, "no controller"},
	} {
		partitions := []kmsg.MetadataResponseTopicPartition{
			{Leader: tc.leader, Replicas: []int32{1, 2}, ISR: []int32{1}},
		}
		err := judgeMetadata(&kmsg.MetadataResponse{
			Version: 1, ControllerID: tc.controller, Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1}, {NodeID: 2}},
			Topics: []kmsg.MetadataResponseTopic{{Topic: new("orders"), Partitions: partitions}},
		}, tc.strict)
		if !strings.Contains(fmt.Sprint(err), tc.want) {
			t.Errorf("%+v: got %v", tc, err)
		}
	}
}

func TestAssessOfflineReplica(t *testing.T) {
	for offline, want := range map[int32]string{1: "cannot use 1 replica: orders-0", 2: "<nil>"} {
		err := judgeMetadata(&kmsg.MetadataResponse{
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
	if _, err := examine(ctx, expiring{cancel}, stale, criteria{strict: true}, unlimited); err == nil {
		t.Error("the check passed without having asked the quorum")
	}
}

// caughtUp is a broker that finds all replicas in sync, and has this metadata.
type caughtUp struct{ metadata *kmsg.MetadataResponse }

func (b caughtUp) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	switch req.Key() {
	case protocol.QuestionKey:
		return &protocol.QuestionResponse{Body: []byte("null")}, nil
	case kmsg.Metadata.Int16():
		return b.metadata, nil
	}
	return req.ResponseKind(), nil
}

func TestReplicatedDoesNotWarnOfAReplicaThatHasCaughtUp(t *testing.T) {
	withISR := func(isr ...int32) *kmsg.MetadataResponse {
		partitions := []kmsg.MetadataResponseTopicPartition{{Leader: 1, Replicas: []int32{1, 2}, ISR: isr}}
		return &kmsg.MetadataResponse{
			Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1}, {NodeID: 2}},
			Topics:  []kmsg.MetadataResponseTopic{{Topic: new("orders"), Partitions: partitions}},
		}
	}
	broker := caughtUp{withISR(1, 2)}
	r, err := examine(t.Context(), broker, withISR(1), criteria{replicated: true}, unlimited)
	if err != nil || r.Impairment == "" {
		t.Fatalf("before the replica has caught up: error %v, with the report %+v", err, r)
	}
	if r, err = confirmReplicated(t.Context(), broker, r, unlimited); err != nil || r.Impairment != "" {
		t.Errorf("afterwards: error %v, with the report %+v", err, r)
	}

	electing := withISR(1, 2)
	electing.Topics[0].Partitions[0].Leader = -1
	r, _ = examine(t.Context(), broker, electing, criteria{replicated: true}, unlimited)
	if r, err = confirmReplicated(t.Context(), broker, r, unlimited); err != nil || r.Impairment != "" {
		t.Errorf("after an election: error %v, with the report %+v", err, r)
	}
}

// reporting is a broker with the given problems. Without any, it fails to answer for them.
type reporting []problem.Problem

func (b reporting) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if req.Key() != protocol.QuestionKey {
		return req.ResponseKind(), nil
	}
	if b == nil {
		return nil, errors.New("connection reset")
	}
	body, err := json.Marshal(b)
	return &protocol.QuestionResponse{Body: body}, err
}

func (b reporting) check(t *testing.T, strict bool) (output string, passed bool) {
	metadata := &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1}, {NodeID: 2}}}
	r, err := examine(t.Context(), b, metadata, criteria{strict: strict}, unlimited)
	r.Healthy = err == nil
	var page strings.Builder
	clitest.Check(t, terminal.WritePage(&page, r.show))
	return fmt.Sprint(&page, err), r.Healthy
}

func TestEachKindIsPrintedOnce(t *testing.T) {
	for _, p := range problemtest.OneOfEach(t) {
		onlyRisk := p.Kind.Impact == problem.AtRisk && !p.Kind.DataMissing && p.Kind != problem.SilentBroker &&
			problem.List{p}.Verdict(problem.Health).Impairment == "" || p.Kind.Impact == problem.Note
		for _, strict := range []bool{false, true} {
			output, passed := reporting{p, p}.check(t, strict)
			if strings.Count(output, p.String()) != 1 || passed == (strict && p.Kind.Strict) ||
				strings.HasPrefix(output, "healthy") != (passed && onlyRisk) {
				t.Errorf("%s, strict %t: passed %t with %s", p.Kind.Name, strict, passed, output)
			}
		}
	}
}

func TestFullDisksFailOnceEveryBrokerHasOne(t *testing.T) {
	full := func(broker int32, disk string) problem.Problem {
		return problem.Problem{Kind: problem.WritesStopped, Subject: problem.Broker(broker), Cause: disk}
	}
	if output, passed := (reporting{full(1, "a"), full(1, "b")}).check(t, false); !passed {
		t.Errorf("one of two brokers fails the check: %s", output)
	}
	if output, passed := (reporting{full(1, "a"), full(2, "b")}).check(t, false); passed {
		t.Errorf("both brokers pass the check: %s", output)
	}
}

func TestSilenceIsNotHealth(t *testing.T) {
	if output, passed := reporting(nil).check(t, true); !passed || !strings.HasPrefix(output, "ready, but a broker did not") {
		t.Errorf("passed %t with %s", passed, output)
	}
}

func TestRisksArePrintedBesideAFailure(t *testing.T) {
	b := reporting{{Kind: problem.CutOff, Cause: "cut off", Fails: true}, {Kind: problem.CPUOverloaded, Cause: "no CPU"}}
	if output, passed := b.check(t, false); passed || !strings.Contains(output, "warning: no CPU") {
		t.Errorf("passed %t with %s", passed, output)
	}
}

// An orchestrator restarts every container whose check fails, so a fault that all brokers see must not fail it.
func TestReadyFailsOnlyForOwnFaults(t *testing.T) {
	metadata := &kmsg.MetadataResponse{
		Version: 1, ControllerID: -1, Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1}},
		Topics: []kmsg.MetadataResponseTopic{{
			Topic:      new("orders"),
			Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: -1, Replicas: []int32{2}}},
		}},
	}
	for kind, want := range map[problem.Kind]bool{
		problem.UnderMinISR: true, problem.DisputedRecords: true, problem.MetadataDiverged: true,
		problem.RegistryMissing: true,
		problem.DiskFailing:     false, problem.CutOff: false, problem.FilesVanished: false,
	} {
		broker := reporting{{Kind: kind, Fails: true, Cause: "a fault"}}
		r, err := examine(t.Context(), broker, metadata, criteria{ready: true}, unlimited)
		if passed := err == nil; passed != want || r.Impairment == "" || !r.List.Has(problem.OfflinePartitions) {
			t.Errorf("%s: error %v, with the report %+v", kind.Name, err, r)
		}
	}
}

func unlimited(ctx context.Context) (context.Context, context.CancelFunc) { return ctx, func() {} }
