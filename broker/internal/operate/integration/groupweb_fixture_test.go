package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func quick(more ...string) []string {
	return kafkatest.QuickGroups(append([]string{
		"offsets.topic.num.partitions", "2", "transaction.state.log.num.partitions", "1",
		"share.coordinator.state.topic.num.partitions", "1",
		"group.share.assignment.interval.ms", "0", "group.consumer.assignment.interval.ms", "0",
	}, more...)...)
}

// groupPages is a console and a Kafka client of the same broker.
type groupPages struct {
	*webtest.Client
	kafka *kafkatest.Client
}

// startGroupPages starts a broker with the topic "t", whose two partitions have 10 and 4 records.
func startGroupPages(t *testing.T, settings ...string) groupPages {
	t.Parallel()
	c := webtest.Start(t, quick(settings...)...)
	return prepare(c, c.Broker.Dial())
}

func prepare(c *webtest.Client, kafka *kafkatest.Client) groupPages {
	f := groupPages{c, kafka}
	kafka.FindCoordinator("g")
	c.Broker.AwaitCoordinators()
	kafka.CreateTopic("t", 2)
	f.write("t", 0, 10)
	f.write("t", 1, 4)
	return f
}

// write appends one batch of n records. They are an hour apart, and the last is an hour old.
func (f groupPages) write(topic string, partition int32, n int) {
	f.T.Helper()
	records := make([]kafkatest.Record, n)
	for i := range records {
		records[i] = kafkatest.NewRecord("k", "v", time.Now().Add(-time.Duration(n-i)*time.Hour).UnixMilli())
	}
	f.ok(f.kafka.Produce(topic, partition, kafkatest.Batch(f.T, batch.None, records...)).ErrorCode)
}

func (f groupPages) ok(code int16) {
	f.T.Helper()
	if code != 0 {
		f.T.Fatalf("error code %d", code)
	}
}

// commit commits an offset for each of the first partitions of a topic.
func (f groupPages) commit(group, topic string, offsets ...int64) {
	f.T.Helper()
	for i, offset := range offsets {
		req := kafkatest.OffsetCommitRequest(group, topic, int32(i), offset)
		f.ok(kafkatest.Do[*kmsg.OffsetCommitResponse](f.kafka, 9, req).Topics[0].Partitions[0].ErrorCode)
	}
}

// join makes the client the only member of a classic group, with partition 0 of each topic.
func (f groupPages) join(group string, topics ...string) (memberID string) {
	f.T.Helper()
	var a kmsg.ConsumerMemberAssignment
	for _, topic := range topics {
		a.Topics = append(a.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: topic, Partitions: []int32{0}})
	}
	j := f.kafka.Join(9, kafkatest.JoinRequest(group, ""))
	req := kafkatest.SyncRequest(j, group, string(a.AppendTo(nil)))
	f.ok(kafkatest.Do[*kmsg.SyncGroupResponse](f.kafka, 5, req).ErrorCode)
	return j.MemberID
}

func (f groupPages) want(got, want string) {
	f.T.Helper()
	if got != want {
		f.T.Fatalf("got  %s\nwant %s", got, want)
	}
}

// await waits for a text, since a busy machine may leave batch headers to the next request.
func (f groupPages) await(get func() string, want string) {
	f.T.Helper()
	waittest.Until(f.T, func() error { return waittest.Equal(get(), want) })
}

func number(n *int64) string {
	if n == nil {
		return "-"
	}
	return fmt.Sprint(*n)
}

func (f groupPages) listing(query string) (l groupview.Listing) {
	f.T.Helper()
	f.Get("/api/v1/groups?" + query).Want(200).JSON(&l)
	return l
}

// lags returns the groups on all pages of a list as "id=lag".
func (f groupPages) lags(query string) string {
	f.T.Helper()
	var rows []string
	for l := f.listing(query); ; l = f.listing(query + "&after=" + l.Next) {
		for _, g := range l.Items {
			rows = append(rows, g.ID+"="+number(g.Records))
		}
		if l.Next == "" {
			return strings.Join(rows, " ")
		}
	}
}

func (f groupPages) detail(pathAndQuery string) (d groupview.Detail) {
	f.T.Helper()
	f.Get("/api/v1/groups/" + pathAndQuery).Want(200).JSON(&d)
	return d
}

// offsets returns the partitions of a group as "topic-partition@offset+lag".
func (f groupPages) offsets(pathAndQuery string) string {
	f.T.Helper()
	var rows []string
	for _, p := range f.detail(pathAndQuery).Partitions.Items {
		rows = append(rows, fmt.Sprintf("%s-%d@%s+%s", p.Topic, p.Partition, number(p.Offset), number(p.Records)))
	}
	return strings.Join(rows, " ")
}

func (f groupPages) reset(group, body string) *webtest.Response {
	f.T.Helper()
	return f.Post("/api/v1/groups/"+group+"/reset", body)
}

// plan returns the plan of a reset, and its moves as "topic-partition:old>new".
func (f groupPages) plan(group, body string) (plan groupview.Plan, moves string) {
	f.T.Helper()
	f.reset(group, body).Want(200).JSON(&plan)
	for _, m := range plan.Moves {
		moves += fmt.Sprintf(" %s-%d:%s>%d", m.Topic, m.Partition, number(m.Old), m.New)
	}
	return plan, strings.TrimSpace(moves)
}
