package integration_test

import (
	"math"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/records/sharefetch/sharesession"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/limits/quota"
	"gregor/internal/testkit/waittest"
)

func TestRefusedRequestsLeaveTheSessionAlone(t *testing.T) {
	_, w := startLoaded(t)
	type request = kmsg.ShareFetchRequest
	for _, c := range []struct {
		want   string
		change option
	}{
		{"INVALID_REQUEST", func(r *request) { r.GroupID = nil }},
		{"INVALID_REQUEST", func(r *request) { r.GroupID = new("") }},
		{"INVALID_REQUEST", func(r *request) { r.MemberID = nil }},
		{"INVALID_REQUEST", func(r *request) { r.MemberID = new(strings.Repeat("m", 37)) }},
		{"INVALID_REQUEST", func(r *request) { r.ShareSessionEpoch = 0 }},
		{"INVALID_REQUEST", func(r *request) { r.IsRenewAck = true }},
		{"INVALID_REQUEST", func(r *request) { r.ShareAcquireMode = 2 }},
		{"INVALID_REQUEST", partitions(make([]int32, sharesession.MaxPartitions+1)...)},
		{"INVALID_SHARE_SESSION_EPOCH", func(r *request) { r.ShareSessionEpoch++ }},
		{"INVALID_SHARE_SESSION_EPOCH", func(r *request) { r.ShareSessionEpoch = -2 }},
		{"SHARE_SESSION_NOT_FOUND", func(r *request) { r.MemberID = new("other") }},
		{"SHARE_SESSION_NOT_FOUND", func(r *request) { r.GroupID, r.ShareSessionEpoch = new("other"), -1 }},
	} {
		w.wantFetch("request:"+c.want, with(acks(0, 0, release)), c.change)
		w.epoch--
	}
	w.epoch = 0
	w.wantAck(kerr.InvalidShareSessionEpoch, acks(0, 0, release))
	w.wantFetch("0-0/2", with(acks(0, 0, release)))
}

func TestBadAcknowledgements(t *testing.T) {
	j, w := startLoaded(t)
	j.write("a b")
	j.worker("other").wantFetch("1-2/1")
	w.wantAck(kerr.InvalidRequest, acks(1, 0, accept))
	w.wantAck(kerr.InvalidRequest, acks(0, 0))
	w.wantAck(kerr.InvalidRequest, acks(0, 0, 5))
	w.wantAck(kerr.InvalidRequest, acks(0, 0, renew))
	w.wantAck(kerr.InvalidRequest, acks(0, 0, accept), acks(0, 0, accept))
	w.wantAck(kerr.InvalidRequest, acks(math.MinInt64, math.MaxInt64, accept, accept))
	w.wantAck(kerr.InvalidRequest, acks(0, math.MaxInt64, accept))
	w.wantAck(kerr.InvalidRecordState, acks(0, 1, accept))
	j.write("c")
	w.wantFetch("ack:INVALID_RECORD_STATE 3-3/1", with(acks(1, 1, accept)))
	w.wantAck(nil, acks(0, 0, accept))
	w.wantAck(nil, acks(0, 0, release))
	if s := j.stats(); s.Accepted != 1 || s.Released != 0 {
		t.Errorf("got %+v", s)
	}
}

func TestRenewalFetchesNothing(t *testing.T) {
	j, w := startLoaded(t)
	j.write("a")
	renewal := func(r *kmsg.ShareFetchRequest) {
		r.IsRenewAck, r.MaxBytes, r.MinBytes, r.MaxRecords, r.MaxWaitMillis = true, 0, 0, 0, 0
	}
	w.wantFetch("", renewal, with(acks(0, 0, renew)))
	j.configure("share.renew.acknowledge.enable", "false")
	w.wantFetch("ack:INVALID_RECORD_STATE", renewal, with(acks(0, 0, renew)))
	if got := j.stats().Renewed; got != 1 {
		t.Errorf("%d records were renewed", got)
	}
}

func TestVersion1(t *testing.T) {
	j := startJobs(t)
	j.write("a")
	w := j.worker("a")
	wantSent(t, w.fetch(func(r *kmsg.ShareFetchRequest) { r.Version = 1 }), "0-0/1", "a")
	r := kafkatest.Do[kmsg.Response](w.Client, 1, w.ackRequest(acks(0, 0, accept)))
	kafkatest.WantCode(t, "acknowledging", ackCode(r), nil)
}

func TestUnusablePartitions(t *testing.T) {
	j := startJobs(t)
	j.worker("a").wantFetch("-1: UNKNOWN_TOPIC_OR_PARTITION 1: UNKNOWN_TOPIC_OR_PARTITION", partitions(1, -1, 1))
	j.worker("b").wantFetch("UNKNOWN_TOPIC_ID", func(r *kmsg.ShareFetchRequest) { r.Topics[0].TopicID[0]++ })
	j.worker("c").wantFetch("UNKNOWN_SERVER_ERROR", func(r *kmsg.ShareFetchRequest) { r.GroupID = new("no state") })
	j.SetTopicConfig(jobTopic, "gregor.read.enabled", "false")
	closed := j.worker("d").call().WantWaiting("with the error, which the client would retry at once")
	wantResponse(t, closed.Expire().Response().(*kmsg.ShareFetchResponse), "NOT_LEADER_FOR_PARTITION")
}

func TestNewSessionKeepsTheRecordsOfItsMember(t *testing.T) {
	j, old := startLoaded(t)
	w := j.worker(old.id)
	w.wantFetch("", noWait)
	brokertest.Must(t, old.Conn.Close())
	j.worker("other").wantFetch("", noWait)
	w.epoch = -1
	w.wantFetch("", with(acks(0, 0, accept)))
	if got := j.storedStart(); got != 1 {
		t.Errorf("the stored start offset is %d", got)
	}
}

func TestSessionLimit(t *testing.T) {
	j, holder := startLoaded(t, "group.share.max.share.sessions", "1", "group.share.max.size", "1")
	refused := j.worker("b").call().WantWaiting("the client would try again at once")
	wantResponse(t, refused.Expire().Response(), "request:SHARE_SESSION_LIMIT_REACHED")
	holder.close()
	j.worker("b").wantFetch("0-0/2")
}

func TestShareGroupsTurnedOff(t *testing.T) {
	j, w := startLoaded(t)
	update := kafkatest.FeatureUpdate(0, true, 2)
	update.Feature = "share.version"
	r := kmsg.NewPtrUpdateFeaturesRequest()
	r.FeatureUpdates = append(r.FeatureUpdates, update)
	kafkatest.WantCode(t, "downgrade", kafkatest.Do[*kmsg.UpdateFeaturesResponse](j.admin, 2, r).ErrorCode, nil)
	w.wantFetch("request:UNSUPPORTED_VERSION")
	w.wantAck(kerr.UnsupportedVersion, acks(0, 0, accept))
}

func TestFetchQuotaThrottlesWithoutCostingADelivery(t *testing.T) {
	j := startJobs(t)
	j.write(strings.Repeat("x", 10_000), "y")
	w := j.worker("a")
	w.ID = "slow"
	j.admin.SetQuota(w.ID, quota.Consume, 10)
	r := w.fetch()
	if wantResponse(t, r, "0-0/1"); r.ThrottleMillis == 0 {
		t.Error("the client is not throttled")
	}
}

func TestFetchQuotaHoldsBackJobsAndNotAcknowledgements(t *testing.T) {
	j := startJobs(t)
	j.write(strings.Repeat("x", 10_000), "y")
	a, b := j.worker("a"), j.worker("b")
	a.ID, b.ID = "slow", "slow"
	j.admin.SetQuota("slow", quota.Consume, 10)
	r := a.fetch()
	wantResponse(t, r, "0-0/1")
	if r.ThrottleMillis > r.AcquisitionLockTimeoutMillis/10 {
		t.Fatalf("the throttle is %d ms, and the lock lasts for %d ms", r.ThrottleMillis, r.AcquisitionLockTimeoutMillis)
	}
	b.wantFetch("", noWait)
	a.wantAck(nil, acks(0, 0, accept))
	a.wantFetch("", noWait)

	j.admin.SetQuota("slow", quota.Consume, 1e9)
	waittest.Until(t, func() error { return waittest.Equal(describe(b.fetch(noWait)), "1-1/1") })
}

func TestRights(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), settings(append(brokertest.WithUsers("admin", "alice"),
		"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:admin")...)...)
	j := create(b, b.DialAs("admin"), 1)
	rule := func(permission kmsg.ACLPermissionType, kind kmsg.ACLResourceType, name string) {
		t.Helper()
		r := kafkatest.Do[*kmsg.CreateACLsResponse](j.admin, 3, &kmsg.CreateACLsRequest{
			Creations: []kmsg.CreateACLsRequestCreation{{
				ResourceType: kind, ResourceName: name, ResourcePatternType: acl.Literal, Principal: "User:alice",
				Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: permission,
			}},
		})
		kafkatest.WantCode(t, "creating an ACL", r.Results[0].ErrorCode, nil)
	}
	j.write("a")
	w := &worker{Client: b.DialAs("alice"), jobs: j, id: "a"}
	w.wantFetch("request:GROUP_AUTHORIZATION_FAILED")
	w.wantAck(kerr.GroupAuthorizationFailed)
	rule(acl.Allow, kmsg.ACLResourceTypeGroup, group)
	w.epoch = 0
	w.wantFetch("TOPIC_AUTHORIZATION_FAILED 9: TOPIC_AUTHORIZATION_FAILED", partitions(0, 9))
	w.wantAck(kerr.TopicAuthorizationFailed, acks(0, 0, accept))
	rule(acl.Allow, kmsg.ACLResourceTypeTopic, jobTopic)
	w.epoch = 0
	w.wantFetch("0-0/1")

	waiting := w.fetchRequest(with(acks(0, 0, accept)))
	w.Send(waiting)
	waittest.For(t, func() bool { return j.stats().Accepted == 1 })
	rule(acl.Deny, kmsg.ACLResourceTypeTopic, jobTopic)
	j.write("secret")
	wantResponse(t, w.Receive(waiting, w.CorrelationID), "TOPIC_AUTHORIZATION_FAILED")
}

func TestMetrics(t *testing.T) {
	j, w := startLoaded(t, "gregor.metrics.listener", "127.0.0.1:0")
	w.wantFetch("0-0/2", with(acks(0, 0, release)))
	page := j.Scrape()
	for _, line := range []string{
		"gregor_share_sessions 1", "gregor_share_partitions 1", "gregor_share_delivered_records_total 2",
		`gregor_share_acknowledged_records_total{type="release"} 1`,
	} {
		if !strings.Contains(page, "\n"+line+"\n") {
			t.Errorf("the metrics lack %s", line)
		}
	}
}
