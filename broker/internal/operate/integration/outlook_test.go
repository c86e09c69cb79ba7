package integration_test

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/storage/outlook"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/virtualtime"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/protocol/diskapi"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs"
)

func askAboutDisks[In, Out any](c *kafkatest.Client, q protocol.Question[In, Out], in In) (out Out) {
	c.T.Helper()
	body, err := json.Marshal(in)
	brokertest.Must(c.T, err)
	resp := kafkatest.Do[*protocol.QuestionResponse](c, 0, &protocol.QuestionRequest{Name: string(q), Body: body})
	kafkatest.WantCode(c.T, string(q), resp.ErrorCode, nil)
	brokertest.Must(c.T, json.Unmarshal(resp.Body, &out))
	return out
}

func firstDisk(c *kafkatest.Client) diskapi.LogDir {
	c.T.Helper()
	return askAboutDisks(c, diskapi.DescribeBroker, struct{}{}).LogDirs[0]
}

// writeAt produces one record of a size, and returns the error code.
func writeAt(c *kafkatest.Client, topic string, size int, at time.Time) int16 {
	record := kafkatest.NewRecord("k", strings.Repeat("v", size), at.UnixMilli())
	return c.Produce(topic, 0, kafkatest.Batch(c.T, 0, record)).ErrorCode
}

func problemOfKind(c *kafkatest.Client, kind problem.Kind) (p problem.Problem, ok bool) {
	all := clusterProblems(c, problem.Scope{All: true})
	if i := slices.IndexFunc(all, func(p problem.Problem) bool { return p.Kind.Name == kind.Name }); i >= 0 {
		return all[i], true
	}
	return p, false
}

func needVirtualTime(t *testing.T) {
	if !virtualtime.Available {
		t.Skip("it takes too long on the real clock")
	}
}

// The broker has no console. Each forecast is made after two minutes, and then compared with what happens.
func TestDiskDoesWhatWasForecast(t *testing.T) {
	needVirtualTime(t)
	brokertest.Run(t, func(t testing.TB) {
		const capacity, batch, every = 20 << 20, 20_000, 5 * time.Second
		b := brokertest.Start(t, t.TempDir(), "gregor.disk.capacity.bytes", fmt.Sprint(capacity),
			"gregor.commit.log.bytes", "0", "log.retention.check.interval.ms", "30000", "log.segment.delete.delay.ms", "0")
		c := b.Dial()
		brokertest.Must(t, c.Conn.SetDeadline(time.Now().Add(3*time.Hour)))
		c.CreateTopic("orders", 1, "retention.ms", "300000", "segment.bytes", "1048576")
		write := func(d time.Duration) (peak int64) {
			for range d / every {
				kafkatest.WantCode(t, "produce", writeAt(c, "orders", batch, time.Now()), nil)
				time.Sleep(every)
				disk := firstDisk(c)
				peak = max(peak, disk.TotalBytes-disk.FreeBytes)
			}
			return peak
		}
		write(2 * time.Minute)
		o := firstDisk(c).Outlook
		peak := write(14 * time.Minute)
		if o.State != diskapi.LevelsOff || math.Abs(float64(peak-o.LevelBytes)) > 0.1*float64(peak) {
			t.Errorf("the disk has peaked at %d, and the forecast was %+v", peak, o)
		}
		if p, ok := problemOfKind(c, problem.DiskSpace); ok {
			t.Errorf("a disk that has levelled off has %s", p)
		}

		longer := protocol.RetentionChange{Topic: "orders", Values: map[string]*string{"retention.ms": new("86400000")}}
		preview := strings.Join(askAboutDisks(c, diskapi.PreviewGrowth, longer), "; ")
		kafkatest.WantCode(t, "config", c.SetTopicConfig("orders", "retention.ms", "86400000"), nil)
		o, began := firstDisk(c).Outlook, time.Now()
		if o.State != diskapi.Fills || o.Topics[0].Topic != "orders" || !strings.Contains(preview, o.Text) {
			t.Fatalf("the outlook is %+v, and the preview was %q", o, preview)
		}
		explanation := askAboutDisks(c, protocol.ExplainTopic, protocol.Subject{Name: "orders"})
		if summary := strings.Join(explanation.Summary, " "); !strings.Contains(summary, o.Text) {
			t.Errorf("the explanation %q lacks %q", summary, o.Text)
		}
		write(46 * time.Minute)
		if p, _ := problemOfKind(c, problem.DiskSpace); !strings.Contains(p.Detail, "orders grows by 3.9 KiB/s") {
			t.Errorf("after an hour, health has %q", p)
		}
		forecast := time.Duration(*o.FullInMs) * time.Millisecond
		for writeAt(c, "orders", batch, time.Now()) == 0 && time.Since(began) < 2*forecast {
			time.Sleep(every)
		}
		if took := time.Since(began); (took - forecast).Abs() > forecast/10 {
			t.Errorf("producers were stopped after %v, and the forecast was %v", took, forecast)
		}
	})
}

func TestCatchingUpIsNoGrowth(t *testing.T) {
	needVirtualTime(t)
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, "follower.replication.throttled.rate", "20000",
			"replica.fetch.max.bytes", "20000")
		c.CreateTopic("orders", []int32{0, 1}, "follower.replication.throttled.replicas", "*", "min.insync.replicas", "1")
		c.Brokers[1].Stop()
		client := c.WaitForISR("orders", 0, 0).Dial()
		for range 200 {
			kafkatest.WantCode(t, "produce", writeAt(client, "orders", 20_000, time.Now()), nil)
		}
		c.Start(1)
		time.Sleep(100 * time.Second)
		copied := c.Brokers[1].Partition("orders", 0).Log.EndOffset()
		if o := firstDisk(c.Brokers[1].Dial()).Outlook; o.State != diskapi.Steady || copied < 50 || copied == 200 {
			t.Errorf("with %d of 200 records copied, the outlook is %+v", copied, o)
		}
	})
}

func TestFillingDiskNamesOnlyVisibleTopics(t *testing.T) {
	t.Parallel()
	clock, security := newClock(), webtest.NewSecurity(t, "admin", "ops")
	disk := &shrinkingFS{FS: vfs.OS()}
	disk.free.Store(200 << 30)
	b := startOverview(t, broker.Config{Now: clock.now, FS: disk},
		append(security.Settings, "gregor.disk.write.stop.percent", "90", "gregor.disk.write.stop.free.bytes", "-1")...)
	disk.free.Store(100<<30 + 4<<20)
	c, admin := security.For(b), b.DialAs("admin")
	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: "kafka-cluster", Principal: "User:ops", Host: "*",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationDescribe,
		PermissionType: kmsg.ACLPermissionTypeAllow,
	}}
	kafkatest.WantCode(t, "acl", kafkatest.Do[*kmsg.CreateACLsResponse](admin, 2, req).Results[0].ErrorCode, nil)
	admin.CreateTopic("secret", 1)
	for range 52 {
		kafkatest.WantCode(t, "produce", writeAt(admin, "secret", 24_000, clock.now()), nil)
		clock.sample(30*time.Minute, b)
	}
	sampledKinds(b)
	c.As("admin").Get("/brokers").Want(200, "is full in about 4 days", "secret grows by")
	c.As("ops").Get("/brokers").Want(200, "is full in about 4 days").Without("secret")
	c.As("ops").Get("/api/v1/stats").Want(200, "will be full in about 4 days").Without("secret")
	for user, maySee := range map[string]bool{"admin": true, "ops": false} {
		p, ok := problemOfKind(b.DialAs(user), problem.DiskFilling)
		if !ok || strings.Contains(p.String(), "secret") != maySee {
			t.Errorf("%s sees %q", user, p)
		}
	}
	if public := fmt.Sprint(brokertest.Part[*brokerview.Reporter](b).Problems()); strings.Contains(public, "secret") {
		t.Errorf("the routes without a login have %s", public)
	}

	kafkatest.WantCode(t, "config", admin.SetTopicConfig("secret", "retention.ms", "60000"), nil)
	kafkatest.WantCode(t, "config", admin.SetTopicConfig("secret", "segment.ms", "3600000"), nil)
	waittest.For(t, func() bool { return !strings.Contains(sampledKinds(b), problem.DiskFilling.Name) })
}

func TestFutureTimestampStopsRetention(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		for _, topic := range []string{"near", "orders"} {
			c.CreateTopic(topic, 1, "retention.ms", "86400000", "message.timestamp.after.max.ms", "999999999999")
		}
		survey := func() (problem.Problem, bool) {
			brokertest.Must(t, brokertest.Part[*outlook.Forecaster](b).Survey(t.Context()))
			return problemOfKind(c, problem.FutureTimestamp)
		}
		kafkatest.WantCode(t, "produce", writeAt(c, "near", 1, time.Now().Add(5*time.Hour)), nil)
		if p, ok := survey(); ok {
			t.Errorf("a timestamp that delays retention a little has %s", p)
		}
		kafkatest.WantCode(t, "produce", writeAt(c, "orders", 1, time.Now().AddDate(20, 1, 0)), nil)
		p, _ := survey()
		if p.Command != "gregor topic trim orders --partitions 0 --before 1" || !strings.Contains(p.Cause, "20 years") {
			t.Fatalf("health has %q", p)
		}

		// The segment has grown by the time that the advice is followed.
		kafkatest.WantCode(t, "produce", writeAt(c, "orders", 1, time.Now()), nil)
		trim := func(before int64) {
			resp := kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 1, kafkatest.DeleteRecordsRequest("orders", 0, before))
			kafkatest.WantCode(t, "trim", resp.Topics[0].Partitions[0].ErrorCode, nil)
			if p, ok := survey(); ok {
				t.Errorf("after the trim to %d, health has %s", before, p)
			}
		}
		trim(1)
		if !virtualtime.Available {
			return
		}
		// The copy of the segment keeps the header of the last trimmed batch, so health has to speak up again.
		brokertest.Must(t, c.Conn.SetDeadline(time.Now().Add(time.Hour)))
		time.Sleep(5 * time.Minute)
		kafkatest.WantCode(t, "produce", writeAt(c, "orders", 1, time.Now()), nil)
		if p, _ := survey(); !strings.HasSuffix(string(p.Command), "--before 2") {
			t.Fatalf("health has %q", p)
		}
		trim(2)
		kafkatest.WantCode(t, "config", c.SetTopicConfig("orders", "retention.ms", "1000"), nil)
		time.Sleep(6 * time.Minute)
		if start := b.Partition("orders", 0).Log.StartOffset(); start != 3 {
			t.Errorf("retention has not resumed: the log starts at %d", start)
		}
	})
}
