package integration_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"

	"gregor/broker"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/mirror/control"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// side is a broker on either side of a link, with a client.
type side struct {
	*kafkatest.Client
	broker *brokertest.Broker
	log    *kafkatest.LogBuffer
}

func start(t testing.TB, settings ...string) *side { return startIn(t, t.TempDir(), settings...) }

func startIn(t testing.TB, dir string, settings ...string) *side {
	return startWith(t, dir, func(*control.Config) {}, settings...)
}

func startWith(t testing.TB, dir string, edit func(*control.Config), settings ...string) *side {
	t.Helper()
	log := new(kafkatest.LogBuffer)
	b := brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(log, nil))}, dir,
		append(kafkatest.QuickGroups(settings...), "transaction.state.log.num.partitions", "1")...)
	brokertest.Replace(b, func(c control.Config) control.Config {
		c.Interval = 20 * time.Millisecond
		edit(&c)
		return c
	})
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(log)
		}
	})
	return &side{b.MustStart().Dial(), b, log}
}

func sideOf(b *brokertest.Broker) *side { return &side{Client: b.Dial(), broker: b} }

// linked returns a source whose topic t has the records a, b and c, and a mirror that has copied them.
func linked(t testing.TB) (source, mirror *side) {
	t.Helper()
	source, mirror = start(t), start(t)
	source.fill("t")
	mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
	mirror.awaitValues("t", "a", "b", "c")
	return source, mirror
}

func linkTo(address string) mirrorapi.LinkRequest {
	return mirrorapi.LinkRequest{
		Link: "old", Source: &mirrorapi.Source{Servers: []string{address}}, Topics: new("t.*"), Groups: new("g.*"),
	}
}

func named(topics ...string) mirrorapi.Selection { return mirrorapi.Selection{Topics: topics} }

func ask[Out any](s *side, question string, in any) (out Out, err error) {
	s.T.Helper()
	body, _ := json.Marshal(in)
	resp := kafkatest.Do[*protocol.QuestionResponse](s.Client, 0, &protocol.QuestionRequest{Name: question, Body: body})
	if err := relay.ErrorOf(resp.ErrorCode, &resp.ErrorMessage); err != nil {
		return out, err
	}
	return out, json.Unmarshal(resp.Body, &out)
}

// must returns the answer as JSON.
func (s *side) must(question string, in any) string {
	s.T.Helper()
	out, err := ask[json.RawMessage](s, question, in)
	brokertest.Must(s.T, err)
	return string(out)
}

func (s *side) refuses(question string, in any, text string) {
	s.T.Helper()
	if _, err := ask[any](s, question, in); err == nil || !strings.Contains(err.Error(), text) {
		s.T.Errorf("%s: got %v, want an error with %q", question, err, text)
	}
}

func (s *side) await(ok func(mirrorapi.Link) bool) (l mirrorapi.Link) {
	s.T.Helper()
	waittest.Until(s.T, func() error {
		report, err := ask[mirrorapi.Report](s, mirrorapi.Status, mirrorapi.StatusRequest{Partitions: true})
		if err != nil {
			return err
		}
		if l = report.Links[0]; !ok(l) {
			return fmt.Errorf("the status is %+v", l)
		}
		return nil
	})
	return l
}

func (s *side) awaitState(name string, state mirrorapi.State) mirrorapi.Topic {
	s.T.Helper()
	match := func(t mirrorapi.Topic) bool { return t.Name == name && t.State == state }
	l := s.await(func(l mirrorapi.Link) bool { return slices.ContainsFunc(l.Topics, match) })
	return l.Topics[slices.IndexFunc(l.Topics, match)]
}

func (s *side) awaitWarning(text string) {
	s.T.Helper()
	s.await(func(l mirrorapi.Link) bool { return strings.Contains(strings.Join(l.Warnings, "\n"), text) })
}

// awaitRound waits until each step of a round has run after the call.
func (s *side) awaitRound() {
	s.T.Helper()
	// The offsets are only one step of a round. All the others run between two copies of them.
	for range 2 {
		began, passed := time.Now(), int64(0)
		s.await(func(l mirrorapi.Link) bool {
			defer func() { passed = time.Since(began).Milliseconds() }()
			return l.OffsetsAgeMs >= 0 && l.OffsetsAgeMs < passed
		})
	}
}

// promoteUntil repeats a promotion until it waits for something, or with "" until it has gone ahead.
func (s *side) promoteUntil(waiting string, topics ...string) (r mirrorapi.Result) {
	s.T.Helper()
	defer func() {
		if s.T.Failed() {
			s.T.Logf("last result: %+v", r)
		}
	}()
	waittest.For(s.T, func() bool {
		var err error
		r, err = ask[mirrorapi.Result](s, mirrorapi.Promote, mirrorapi.StopRequest{Selection: named(topics...), QuietMs: 1})
		if err != nil || waiting != "" && len(r.Waiting) == 0 {
			s.T.Fatalf("promote has not waited for %q: %v", waiting, err)
		}
		return len(r.Waiting) == 0 || waiting != "" && strings.Contains(r.Waiting[0], waiting)
	})
	return r
}

func (s *side) fill(topic string, config ...string) {
	s.T.Helper()
	s.CreateTopic(topic, 1, config...)
	s.write(topic, "a", "b", "c")
}

func (s *side) tryWrite(topic, value string) int16 {
	return s.Produce(topic, 0, kafkatest.Batch(s.T, batch.None, kafkatest.NewRecord(value, value, kafkatest.NowMillis()))).ErrorCode
}

func (s *side) write(topic string, values ...string) {
	s.T.Helper()
	for _, value := range values {
		waittest.Until(s.T, func() error { return waittest.Equal(s.tryWrite(topic, value), 0) })
	}
}

func (s *side) awaitValues(topic string, values ...string) {
	s.T.Helper()
	waittest.For(s.T, func() bool {
		return s.Fetch(topic, 0, 0, 0).ErrorCode == 0 && slices.Equal(s.CommittedValues(topic, 0), values)
	})
}

func (s *side) commit(group string, offset int64) {
	s.T.Helper()
	s.FindCoordinator(group)
	r := kafkatest.OffsetCommitRequest(group, "t", 0, offset)
	r.Topics[0].Partitions[0].LeaderEpoch, r.Topics[0].Partitions[0].Metadata = 7, new("note")
	waittest.For(s.T, func() bool {
		return kafkatest.Do[*kmsg.OffsetCommitResponse](s.Client, 8, r).Topics[0].Partitions[0].ErrorCode == 0
	})
}

func (s *side) awaitOffset(group string, offset int64) {
	s.T.Helper()
	waittest.Until(s.T, func() error { return waittest.Equal(s.FetchOffset(group, "t").Offset, offset) })
}

func (s *side) wantClosed(topic string) {
	s.T.Helper()
	kafkatest.WantCode(s.T, "writing to a mirror", s.tryWrite(topic, "local"), kerr.NotLeaderForPartition)
}

func wantText(t testing.TB, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Errorf("%q is missing in %s", part, got)
		}
	}
}
