package conformance_test

import (
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/twophase"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/wire"
)

// These tests cover what a single response cannot show: rights that change, and the effects of denied requests.

// startWithOrders starts a secured broker with the topic orders, and returns it with a client of the super user.
func startWithOrders(t *testing.T, settings ...string) (*brokertest.Broker, *kafkatest.Client) {
	b := brokertest.Start(t, t.TempDir(), append(securedSettings(), settings...)...)
	admin := b.DialAs(superUser)
	admin.CreateTopic("orders", 1)
	return b, admin
}

func oneRecord(t *testing.T) []byte {
	return kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
}

func wantDeniedFetch(t *testing.T, resp *kmsg.FetchResponse) {
	t.Helper()
	if len(resp.Topics) != 1 {
		t.Fatalf("response = %+v, want one denied topic", resp)
	}
	p := resp.Topics[0].Partitions[0]
	if p.ErrorCode != kerr.TopicAuthorizationFailed.Code || len(p.RecordBatches) > 0 || p.HighWatermark != -1 {
		t.Errorf("partition = %+v, want TOPIC_AUTHORIZATION_FAILED and nothing else", p)
	}
}

// openSession opens a fetch session for orders, and returns its first incremental request.
func openSession(c *kafkatest.Client) *kmsg.FetchRequest {
	c.T.Helper()
	r := kafkatest.FetchRequest("orders", 0, 0, 0)
	r.SessionEpoch = 0
	r.SessionID = kafkatest.Do[*kmsg.FetchResponse](c, 12, r).SessionID
	if r.SessionID == 0 {
		c.T.Fatal("no session")
	}
	r.SessionEpoch, r.Topics = 1, nil
	return r
}

func TestWaitingFetchGetsNothingAfterItsRightIsGone(t *testing.T) {
	b, admin := startWithOrders(t)
	setRights(admin, "ANONYMOUS", "topic:READ")
	r := kafkatest.FetchRequest("orders", 0, 0, time.Hour)
	r.Version, r.MinBytes = 12, 1
	waiting := b.Handle(t.Context(), anonymous(r)).Pending
	if waiting == nil {
		t.Fatal("the fetch does not wait")
	}

	setRights(admin, "ANONYMOUS")
	admin.Produce("orders", 0, oneRecord(t))
	var reply wire.Reply
	waittest.For(t, func() (ready bool) {
		reply, ready = waiting.Poll(time.Now())
		return ready
	})
	var payload wire.Payload
	reply.Body.Encode(&payload, r.Version)
	resp := r.ResponseKind().(*kmsg.FetchResponse)
	if err := resp.ReadFrom(payload.Buf); err != nil {
		t.Fatalf("the response has sections of files: %v", err)
	}
	wantDeniedFetch(t, resp)
}

// anonymous returns a request as it comes from a connection without a login.
func anonymous(r kmsg.Request) *wire.Request {
	conn := &wire.ConnInfo{Remote: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
	return &wire.Request{Key: r.Key(), Version: r.GetVersion(), Body: r, Conn: conn, Wake: func() {}}
}

func TestFetchSessionFollowsTheRights(t *testing.T) {
	b, admin := startWithOrders(t)
	setRights(admin, grantee, "topic:READ")
	c := b.DialAs(grantee)
	next := openSession(c)

	setRights(admin, grantee)
	admin.Produce("orders", 0, oneRecord(t))
	wantDeniedFetch(t, kafkatest.Do[*kmsg.FetchResponse](c, 12, next))

	setRights(admin, grantee, "topic:READ")
	next.SessionEpoch++
	if resp := kafkatest.Do[*kmsg.FetchResponse](c, 12, next); len(resp.Topics[0].Partitions[0].RecordBatches) == 0 {
		t.Errorf("no records after the right came back: %+v", resp)
	}
}

func TestFetchSessionBelongsToItsUser(t *testing.T) {
	b, admin := startWithOrders(t)
	setRights(admin, grantee, "topic:READ")
	owner := b.DialAs(grantee)
	next := openSession(owner)

	if code := kafkatest.Do[*kmsg.FetchResponse](admin, 12, next).ErrorCode; code != kerr.FetchSessionIDNotFound.Code {
		t.Errorf("another user continues the session: error %d", code)
	}
	for _, epoch := range []int32{0, -1} { // both close the session that they name
		closing := *next
		closing.SessionEpoch = epoch
		kafkatest.Do[*kmsg.FetchResponse](admin, 12, &closing)
	}
	if resp := kafkatest.Do[*kmsg.FetchResponse](owner, 12, next); resp.ErrorCode != 0 || resp.SessionID != next.SessionID {
		t.Errorf("another user has ended the session: %+v", resp)
	}
}

// Old consumers that leave the replica id at 0 are served as consumers, so the right of a broker must not be enough.
func TestOldFetchWithReplicaIDNeedsRead(t *testing.T) {
	b, admin := startWithOrders(t)
	c, r := b.DialAs(grantee), kafkatest.FetchRequest("orders", 0, 0, 0)
	r.ReplicaID = 0
	setRights(admin, grantee, "cluster:CLUSTER_ACTION")
	wantDeniedFetch(t, kafkatest.Do[*kmsg.FetchResponse](c, 0, r))
	setRights(admin, grantee, "topic:READ")
	if code := kafkatest.Do[*kmsg.FetchResponse](c, 0, r).Topics[0].Partitions[0].ErrorCode; code != 0 {
		t.Errorf("error %d with READ", code)
	}
}

func TestDeniedRequestsLeaveNothingBehind(t *testing.T) {
	b, admin := startWithOrders(t)
	setRights(admin, describer, "topic:DESCRIBE")
	c := b.DialAs(describer)
	c.Coordinator(4, 0, "readers")
	c.Coordinator(4, 1, "writer")
	kafkatest.Do[*kmsg.MetadataResponse](c, 1, &kmsg.MetadataRequest{
		Topics: []kmsg.MetadataRequestTopic{{Topic: new("new")}, {Topic: new(replica.OffsetsTopic)}},
	})
	kafkatest.Do[*kmsg.WriteTxnMarkersResponse](c, 1, kafkatest.MarkerRequest("orders", 1, 0, 0, false))
	silent := kafkatest.ProduceRequest("orders", 0, 0, oneRecord(t))
	silent.Version = 7
	c.Send(silent)
	if _, err := c.Conn.Read(make([]byte, 1)); err == nil {
		t.Error("a denied produce with acks=0 does not close the connection")
	}
	if topics := brokertest.Part[*replica.Catalog](b).All(); len(topics) != 1 {
		t.Errorf("there are %d topics, want only orders", len(topics))
	}
	if end := b.Partition("orders", 0).Log.EndOffset(); end != 0 {
		t.Errorf("orders ends at %d, want 0", end)
	}
}

func TestTransactionsRespectTheRightsToTopics(t *testing.T) {
	b, admin := startWithOrders(t)
	admin.FindTxnCoordinator("writer")
	topicsFor := func(c *kafkatest.Client) int {
		r := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"writer"}}
		return len(kafkatest.Do[*kmsg.DescribeTransactionsResponse](c, 0, r).TransactionStates[0].Topics)
	}
	setRights(admin, grantee, "transactional_id:WRITE")
	writer := b.DialAs(grantee).InitTxn("writer", true)
	if code := writer.Write(12, "orders", 0, "v"); code != kerr.TopicAuthorizationFailed.Code || topicsFor(admin) != 0 {
		t.Errorf("denied write: error %d, %d topics in the transaction", code, topicsFor(admin))
	}

	setRights(admin, grantee, "transactional_id:WRITE", "topic:WRITE")
	if code := writer.Write(12, "orders", 0, "v"); code != 0 || topicsFor(writer.Client) != 1 {
		t.Errorf("allowed write: error %d, %d topics in the transaction", code, topicsFor(writer.Client))
	}
	setRights(admin, describer, "transactional_id:DESCRIBE")
	if topicsFor(b.DialAs(describer)) != 0 {
		t.Error("DescribeTransactions shows a topic that the user may not describe")
	}
}

func TestTwoPhaseCommitNeedsItsOwnRight(t *testing.T) {
	b, admin := startWithOrders(t, "transaction.two.phase.commit.enable", "true")
	admin.FindTxnCoordinator("writer")
	c := b.DialAs(grantee)
	for right, want := range map[string]int16{"WRITE": kerr.TransactionalIDAuthorizationFailed.Code, "ALL": 0} {
		setRights(admin, grantee, "transactional_id:"+right)
		code := kafkatest.Retry(t, func() int16 {
			return kafkatest.Do[*twophase.Response](c, 6, kafkatest.TwoPhaseInitRequest("writer", false)).ErrorCode
		})
		if code != want {
			t.Errorf("with %s: error %d, want %d", right, code, want)
		}
	}
}

func TestPreparingATransferNeedsClusterAction(t *testing.T) {
	b, admin := startWithOrders(t)
	setRights(admin, grantee, "topic:ALL")
	c, r := b.DialAs(grantee), kafkatest.LeaderEpochRequest("orders", 0, -1, 0)
	r.UnknownTags.Set(0x6772, []byte{0})
	resp := kafkatest.Do[*kmsg.OffsetForLeaderEpochResponse](c, 4, r)
	if len(resp.Topics) != 1 || resp.Topics[0].Partitions[0].ErrorCode != kerr.ClusterAuthorizationFailed.Code {
		t.Errorf("with all rights to the topic: %+v", resp)
	}
	setRights(admin, grantee, "cluster:CLUSTER_ACTION")
	if resp := kafkatest.Do[*kmsg.OffsetForLeaderEpochResponse](c, 4, r); len(resp.Topics) != 0 {
		t.Errorf("with CLUSTER_ACTION: %+v", resp)
	}
}

func TestDeniedControllerIsLoggedOnBothBrokers(t *testing.T) {
	cluster := brokertest.NewCluster(t, 2, securedSettings()...).OnZooKeeper()
	var logs [2]kafkatest.LogBuffer
	logger := func(id int) broker.Config {
		return broker.Config{Logger: slog.New(slog.NewTextHandler(&logs[id], nil))}
	}
	admin := cluster.StartWith(0, logger(0)).DialAs(superUser)
	setRights(admin, superUser, "cluster:CLUSTER_ACTION")
	other := cluster.StartWith(1, logger(1), "super.users", "User:"+grantee)
	setRights(other.DialAs(grantee), superUser)

	admin.CreateTopic("orders", 2)
	for id := range logs {
		waittest.For(t, func() bool {
			return slices.ContainsFunc(strings.Split(logs[id].String(), "\n"), func(line string) bool {
				return strings.Contains(line, "level=ERROR") && strings.Contains(line, "CLUSTER_ACTION") && strings.Contains(line, "super.users")
			})
		})
	}
	setRights(other.DialAs(grantee), superUser, "cluster:CLUSTER_ACTION")
}

func TestAllowedProduceAndFetchAllocateNoMoreWithAnAuthorizer(t *testing.T) {
	allocations := func(authorizer string) (produce, fetch float64) {
		b, admin := startWithOrders(t, "authorizer.class.name", authorizer, "log.flush.interval.messages", "1000000")
		if authorizer != "" {
			setRights(admin, "ANONYMOUS", "topic:READ", "topic:WRITE")
		}
		const runs = 200
		fresh := oneRecord(t)
		records := slices.Clone(fresh)
		measure := func(version int16, r kmsg.Request) float64 {
			r.SetVersion(version)
			req := anonymous(r)
			return testing.AllocsPerRun(runs, func() {
				copy(records, fresh) // an append writes its offset into the batch, which would be refused the next time
				b.Handle(t.Context(), req)
			})
		}
		fetch = measure(12, kafkatest.FetchRequest("orders", 0, 0, 0))
		produce = measure(9, kafkatest.ProduceRequest("orders", 0, 1, records))
		if written := b.Partition("orders", 0).Log.EndOffset(); written < runs {
			t.Fatalf("%d of %d records were written", written, runs)
		}
		return produce, fetch
	}
	openProduce, openFetch := allocations("")
	produce, fetch := allocations("kafka.security.authorizer.AclAuthorizer")
	if produce > openProduce || fetch > openFetch {
		t.Errorf("produce allocates %v times instead of %v, fetch %v instead of %v", produce, openProduce, fetch, openFetch)
	}
}
