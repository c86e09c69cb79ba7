package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/sharecoord"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/records/sharefetch"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

const (
	group    = "g"
	jobTopic = "jobs"
)

// settings keep the internal topics small.
func settings(more ...string) []string {
	return append(kafkatest.QuickGroups("share.coordinator.state.topic.num.partitions", "1",
		"transaction.state.log.num.partitions", "1"), more...)
}

// jobs is a topic whose partitions the group has state for.
type jobs struct {
	*brokertest.Broker
	admin *kafkatest.Client
	id    [16]byte
}

// startJobs starts a broker whose group begins at offset 0 of one partition.
func startJobs(t *testing.T, more ...string) *jobs {
	t.Helper()
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), settings(more...)...)
	return create(b, b.Dial(), 1)
}

func create(b *brokertest.Broker, admin *kafkatest.Client, partitions int32, config ...string) *jobs {
	b.T.Helper()
	j := &jobs{b, admin, admin.CreateTopic(jobTopic, partitions, config...).TopicID}
	j.initialize(1, 0)
	return j
}

// open returns the topic as it is on another broker, or after a restart.
func open(b *brokertest.Broker) *jobs { return &jobs{b, b.Dial(), b.Topic(jobTopic).ID} }

func (j *jobs) key(partition int32) sharestate.Key {
	return sharestate.Key{Group: group, TopicID: j.id, Partition: partition}
}

func (j *jobs) store() *sharecoord.Client {
	return brokertest.Part[*sharecoord.Client](j.Broker)
}

// initialize does to all partitions what the group coordinator does for a new subscription, or to alter offsets.
func (j *jobs) initialize(stateEpoch int32, startOffset int64) {
	j.T.Helper()
	var list []sharecoord.Initialization
	for _, p := range j.Topic(jobTopic).Partitions() {
		list = append(list,
			sharecoord.Initialization{Key: j.key(p.Index), StateEpoch: stateEpoch, StartOffset: startOffset})
	}
	for _, err := range j.store().Initialize(j.T.Context(), list) {
		if err != nil {
			j.T.Fatal(err)
		}
	}
}

func (j *jobs) storedStart() int64 {
	return j.store().ReadSummary(j.T.Context(), []sharestate.Key{j.key(0)})[0].StartOffset
}

func (j *jobs) stats() sharefetch.Stats {
	return brokertest.Part[*sharefetch.Handler](j.Broker).Stats()
}

func (j *jobs) configure(key, value string) {
	j.T.Helper()
	j.admin.MustAlter(kafkatest.GroupResource, group, kafkatest.Set(key, value))
}

// recordsOf returns a record for each word.
func recordsOf(words string, timestamp int64) (records []kafkatest.Record) {
	for _, word := range strings.Fields(words) {
		records = append(records, kafkatest.NewRecord(word, word, timestamp))
	}
	return records
}

// write appends a batch to partition 0 for each argument, with a record for each of its words.
func (j *jobs) write(batches ...string) {
	j.T.Helper()
	for _, words := range batches {
		j.writeAt(0, kafkatest.NowMillis(), words)
	}
}

func (j *jobs) writeAt(partition int32, timestamp int64, words string) {
	j.T.Helper()
	got := j.admin.Produce(jobTopic, partition, kafkatest.Batch(j.T, batch.None, recordsOf(words, timestamp)...))
	kafkatest.WantCode(j.T, "produce", got.ErrorCode, nil)
}

// worker is a raw share consumer. It counts its session epoch up with each request that it makes.
type worker struct {
	*kafkatest.Client
	jobs  *jobs
	id    string
	epoch int32
}

func (j *jobs) worker(id string) *worker { return &worker{Client: j.Dial(), jobs: j, id: id} }

type (
	ack    = kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch
	option = func(*kmsg.ShareFetchRequest)
)

func acks(first, last int64, types ...int8) ack {
	return ack{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
}

func with(batches ...ack) option {
	return func(r *kmsg.ShareFetchRequest) { r.Topics[0].Partitions[0].AcknowledgementBatches = batches }
}

func atMost(n int32) option { return func(r *kmsg.ShareFetchRequest) { r.MaxRecords = n } }

func exactly(n int32) option {
	return func(r *kmsg.ShareFetchRequest) { r.MaxRecords, r.ShareAcquireMode = n, 1 }
}

func noWait(r *kmsg.ShareFetchRequest) { r.MaxWaitMillis = 0 }

func partitions(indexes ...int32) option {
	return func(r *kmsg.ShareFetchRequest) {
		r.Topics[0].Partitions = nil
		for _, i := range indexes {
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: i})
		}
	}
}

// fetchRequest names partition 0. It waits for longer than a test, so that a missed wakeup is a failure.
func (w *worker) fetchRequest(options ...option) *kmsg.ShareFetchRequest {
	r := &kmsg.ShareFetchRequest{
		Version: 2, GroupID: new(group), MemberID: &w.id, ShareSessionEpoch: w.epoch,
		MaxWaitMillis: 2 * int32(kafkatest.Timeout.Milliseconds()),
		MinBytes:      1, MaxBytes: 1 << 20, MaxRecords: 500, BatchSize: 500,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: w.jobs.id}},
	}
	partitions(0)(r)
	for _, o := range options {
		o(r)
	}
	w.epoch++
	return r
}

func (w *worker) fetch(options ...option) *kmsg.ShareFetchResponse {
	w.T.Helper()
	r := w.fetchRequest(options...)
	return kafkatest.Do[*kmsg.ShareFetchResponse](w.Client, r.Version, r)
}

// wantFetch compares the response to a fetch in the form of describe.
func (w *worker) wantFetch(want string, options ...option) {
	w.T.Helper()
	wantResponse(w.T, w.fetch(options...), want)
}

// call starts a fetch that the test polls.
func (w *worker) call(options ...option) *brokertest.Exchange {
	return w.jobs.Call(2, w.fetchRequest(options...))
}

func (w *worker) ackRequest(batches ...ack) *kmsg.ShareAcknowledgeRequest {
	var p kmsg.ShareAcknowledgeRequestTopicPartition
	for _, b := range batches {
		p.AcknowledgementBatches = append(p.AcknowledgementBatches,
			kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(b))
	}
	w.epoch++
	return &kmsg.ShareAcknowledgeRequest{
		GroupID: new(group), MemberID: &w.id, ShareSessionEpoch: w.epoch - 1,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{
			{TopicID: w.jobs.id, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{p}},
		},
	}
}

// ackCode returns the error code of a response, or else that of its partition.
func ackCode(response kmsg.Response) int16 {
	r := response.(*kmsg.ShareAcknowledgeResponse)
	if r.ErrorCode != 0 {
		return r.ErrorCode
	}
	return r.Topics[0].Partitions[0].ErrorCode
}

func (w *worker) wantAck(want *kerr.Error, batches ...ack) {
	w.T.Helper()
	got := ackCode(kafkatest.Do[kmsg.Response](w.Client, 2, w.ackRequest(batches...)))
	kafkatest.WantCode(w.T, fmt.Sprint("acknowledging ", batches), got, want)
}

// close ends the session.
func (w *worker) close(batches ...ack) {
	w.T.Helper()
	w.epoch = -1
	w.wantAck(nil, batches...)
}

// describe returns the errors of a response, and its acquired ranges with their delivery counts, as in "0-2/1". Those
// of a partition other than 0 follow its index, as in "1: 0-2/1".
func describe(r *kmsg.ShareFetchResponse) string {
	var words []string
	addError := func(prefix string, code int16) {
		if code != 0 {
			words = append(words, prefix+kerr.TypedErrorForCode(code).Message)
		}
	}
	addError("request:", r.ErrorCode)
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if p.Partition != 0 && (p.ErrorCode != 0 || len(p.AcquiredRecords) > 0) {
				words = append(words, fmt.Sprint(p.Partition, ":"))
			}
			addError("ack:", p.AcknowledgeErrorCode)
			addError("", p.ErrorCode)
			for _, a := range p.AcquiredRecords {
				words = append(words, fmt.Sprintf("%d-%d/%d", a.FirstOffset, a.LastOffset, a.DeliveryCount))
			}
		}
	}
	return strings.Join(words, " ")
}

func wantResponse(t testing.TB, r kmsg.Response, want string) {
	t.Helper()
	if got := describe(r.(*kmsg.ShareFetchResponse)); got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
}

// wantSent also compares the values of all records in the batches of the response.
func wantSent(t testing.TB, r *kmsg.ShareFetchResponse, acquired, values string) {
	t.Helper()
	wantResponse(t, r, acquired)
	if got := strings.Join(kafkatest.Values(t, r.Topics[0].Partitions[0].Records, 0), " "); got != values {
		t.Fatalf("the batches hold %q, want %q", got, values)
	}
}
