package refusal

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/internal/limits/recent"
	"gregor/internal/protocol/traits"
	"gregor/wire"
)

// The broker takes all its codes from package kerr, so this covers those that it may learn to return.
func TestEveryCodeOfEveryAPIIsClassified(t *testing.T) {
	for _, declared := range traits.Keys() {
		key := kmsg.Key(declared)
		for code := int16(-1); code < 1000; code++ {
			err := kerr.TypedErrorForCode(code)
			if err == nil || err.Code != code {
				continue
			}
			reason, decided := decide(key, err)
			if !decided {
				t.Fatalf("%s in %s: decide in codes.go whether clients get over it, or it lasts", err.Message, key.Name())
			}
			if reason != passes && reason != Invalid && reason.rule() == Invalid.rule() {
				t.Errorf("%s has no cause and no fix", reason)
			}
			_, depends := dependingOnAPI(key, err)
			decisions := []bool{isPassing(err), isAnswer(err), depends, lasting(err) != passes}
			if n := len(slices.DeleteFunc(decisions, func(made bool) bool { return !made })); n != 1 {
				t.Fatalf("%s is classified %d times", err.Message, n)
			}
		}
	}
}

// exchange is a request with its response.
type exchange struct {
	request  kmsg.Request
	response kmsg.Response
}

func (f *fixture) answer(clientID string, e exchange) {
	f.Answered(api.NewRouter(nil), &wire.Request{Key: e.request.Key(), ClientID: clientID, Body: e.request}, e.response)
}

func (f *fixture) lasting() []Summary {
	return slices.DeleteFunc(f.Recent(), func(s Summary) bool { return !s.Lasting })
}

func codeOf(err *kerr.Error) int16 {
	if err == nil {
		return 0
	}
	return err.Code
}

func join(err *kerr.Error) exchange {
	return exchange{&kmsg.JoinGroupRequest{Group: "shop"}, &kmsg.JoinGroupResponse{ErrorCode: codeOf(err)}}
}

func heartbeat(epoch int32, instance string, err *kerr.Error) exchange {
	return exchange{
		&kmsg.ConsumerGroupHeartbeatRequest{Group: "shop", MemberEpoch: epoch, InstanceID: &instance},
		&kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: codeOf(err)},
	}
}

func read(partition int32, err *kerr.Error) exchange {
	return exchange{&kmsg.FetchRequest{}, &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{
		Topic: "orders", Partitions: []kmsg.FetchResponseTopicPartition{{Partition: partition, ErrorCode: codeOf(err)}},
	}}}}
}

func create(err *kerr.Error) exchange {
	return exchange{&kmsg.CreateTopicsRequest{}, &kmsg.CreateTopicsResponse{
		Topics: []kmsg.CreateTopicsResponseTopic{{Topic: "orders", ErrorCode: codeOf(err)}},
	}}
}

func TestWhichSeriesLast(t *testing.T) {
	const second, minute = time.Second, time.Minute
	login := exchange{&kmsg.SASLAuthenticateRequest{}, &kmsg.SASLAuthenticateResponse{}}
	wrongPassword := exchange{login.request, &kmsg.SASLAuthenticateResponse{ErrorCode: kerr.SaslAuthenticationFailed.Code}}
	for _, c := range []struct {
		name     string
		round    []exchange // each round has a client id of its own, as after a restart
		rounds   int
		pause    time.Duration
		want     Reason
		harmless bool
	}{
		{name: "a wrong assignor", round: []exchange{join(kerr.InconsistentGroupProtocol)},
			rounds: 6, pause: 11 * second, want: OtherProtocol},
		{name: "a restart every five minutes", round: []exchange{join(kerr.InvalidSessionTimeout)},
			rounds: 3, pause: 5*minute + 10*second, want: SessionTimeout},
		{name: "a mistake now and then", round: []exchange{join(kerr.InvalidSessionTimeout)}, rounds: 9, pause: 7 * minute},
		{name: "rebalances", round: []exchange{join(kerr.RebalanceInProgress), join(kerr.UnknownMemberID)},
			rounds: 99, pause: 11 * second},
		{name: "the session of a crashed member", round: []exchange{heartbeat(0, "a", kerr.UnreleasedInstanceID)},
			rounds: 46, pause: second},
		{name: "an instance id whose holder has the same client id",
			round:  []exchange{heartbeat(0, "a", kerr.UnreleasedInstanceID), heartbeat(7, "a", nil)},
			rounds: 6, pause: 11 * second, want: InstanceInUse},
		{name: "members that fence each other",
			round:  []exchange{heartbeat(7, "a", kerr.FencedInstanceID), heartbeat(0, "a", nil), heartbeat(8, "a", nil)},
			rounds: 28, pause: 7 * second, want: InstanceFenced},
		{name: "a fallback to the classic protocol", round: []exchange{heartbeat(0, "", kerr.UnsupportedVersion), join(nil)},
			rounds: 99, pause: 11 * second},
		{name: "a group that is deleted", round: []exchange{heartbeat(7, "", kerr.GroupIDNotFound)}, rounds: 9, pause: minute},
		{name: "an offset that is reset", round: []exchange{read(1, kerr.OffsetOutOfRange), read(1, nil)},
			rounds: 99, pause: 11 * second},
		{name: "an offset that is not reset", round: []exchange{read(1, kerr.OffsetOutOfRange), read(0, nil)},
			rounds: 6, pause: 11 * second, want: OutOfRange},
		{name: "a person who tries settings", round: []exchange{create(kerr.InvalidConfig)}, rounds: 20, pause: 20 * second},
		{name: "a topic that exists", round: []exchange{create(kerr.TopicAlreadyExists)}, rounds: 99, pause: minute},
		{name: "an operator that cannot create its topic", round: []exchange{create(kerr.InvalidReplicationFactor)},
			rounds: 6, pause: 2 * minute, want: Replication},
		{name: "a stranger without rights", round: []exchange{join(kerr.GroupAuthorizationFailed)},
			rounds: 6, pause: 11 * second, want: NotAuthorized, harmless: true},
		{name: "a wrong password with SCRAM", round: []exchange{login, wrongPassword},
			rounds: 6, pause: 11 * second, want: Login, harmless: true},
	} {
		f := newFixture()
		for round := range c.rounds {
			f.now = f.now.Add(c.pause)
			for _, e := range c.round {
				f.answer(fmt.Sprint("client-", round), e)
			}
		}
		got, lines := f.lasting(), f.lines.String()
		if c.want == "" {
			if len(got) > 0 || lines != "" {
				t.Errorf("%s: got %+v and the log %q, want nothing", c.name, got, lines)
			}
			continue
		}
		if len(got) == 0 || got[0].Reason != c.want || (got[0].Stake == Probe) != c.harmless {
			t.Errorf("%s: got %+v, want %s", c.name, got, c.want)
		}
		if !strings.Contains(lines, "client=client-") || strings.Contains(lines, "WARN") == c.harmless {
			t.Errorf("%s: the log is %q", c.name, lines)
		}
		f.now = f.now.Add(maxPause)
		if got := f.Recent(); len(got) > 0 {
			t.Errorf("%s: after the client has gone: %+v", c.name, got)
		}
	}
}

func TestADeploymentFencesEachInstanceOnce(t *testing.T) {
	f := newFixture()
	for i := range 50 {
		f.now = f.now.Add(20 * time.Second)
		f.answer("shop", heartbeat(7, fmt.Sprint("pod-", i), kerr.FencedInstanceID))
	}
	if got := f.Recent(); len(got) > 0 || f.lines.Len() > 0 {
		t.Errorf("got %+v and the log %q", got, &f.lines)
	}
}

func TestASuccessDoesNotAllocate(t *testing.T) {
	f, router := newFixture(), api.NewRouter(nil)
	f.answer("refused", join(kerr.InvalidSessionTimeout))
	for _, e := range []exchange{join(nil), read(0, nil), heartbeat(7, "", nil)} {
		req := &wire.Request{Key: e.request.Key(), Body: e.request}
		for f.watches(req.ClientID, traits.PurposeOf(req.Key)) {
			req.ClientID += "x" // it happens to share the slot
		}
		if n := testing.AllocsPerRun(100, func() { f.Answered(router, req, e.response) }); n != 0 {
			t.Errorf("%T: %v allocations", e.request, n)
		}
	}
}

func TestRefusedRequestsAreBounded(t *testing.T) {
	f, long := newFixture(), strings.Repeat("\x1b\n", 10000)
	for range 3 {
		f.now = f.now.Add(30 * time.Second)
		for i := range 2 * recent.Remembered {
			e := join(kerr.InconsistentGroupProtocol)
			e.request = &kmsg.JoinGroupRequest{
				Group: fmt.Sprint(i, long), ProtocolType: long,
				Protocols: slices.Repeat([]kmsg.JoinGroupRequestProtocol{{Name: long}}, 9),
			}
			f.answer(long, e)
		}
	}
	all := f.Recent()
	if len(all) != recent.Remembered || len(f.series.All()) != recent.Remembered {
		t.Errorf("got %d summaries and %d series", len(all), len(f.series.All()))
	}
	if s := all[0]; len(s.ClientID+s.Group+s.Asked) > 1024 || strings.ContainsAny(s.Asked, "\x1b\n") {
		t.Errorf("got %q", fmt.Sprint(s.Key, s.Asked))
	}
}

func BenchmarkAnsweredSuccess(b *testing.B) {
	f, router, e := newFixture(), api.NewRouter(nil), heartbeat(7, "", nil)
	req := &wire.Request{Key: e.request.Key(), ClientID: "consumer-shop-1", Body: e.request}
	for b.Loop() {
		f.Answered(router, req, e.response)
	}
}
