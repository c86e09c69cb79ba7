package integration_test

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/server/loglevel"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

// The expected responses in this file are those of Apache Kafka 4.4.0.

func listedResources(c *kafkatest.Client, kinds ...int8) string {
	c.T.Helper()
	r := kmsg.NewPtrListConfigResourcesRequest()
	r.ResourceTypes = kinds
	var names []string
	for _, res := range kafkatest.Do[*kmsg.ListConfigResourcesResponse](c, 1, r).ConfigResources {
		names = append(names, fmt.Sprintf("%d %s", res.Type, res.Name))
	}
	return strings.Join(names, ", ")
}

type resourceStep struct {
	ops  []kmsg.IncrementalAlterConfigsRequestResourceConfig
	want string
}

type operations = []kmsg.IncrementalAlterConfigsRequestResourceConfig

func TestClientMetricsConfigs(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	c := b.Dial()
	const illegal = "40 Illegal client matching pattern: "
	null := kafkatest.Set("metrics", "")
	null.Value = nil
	for i, s := range []resourceStep{
		{operations{kafkatest.Set("metrics", "org.apache."), kafkatest.Set("interval.ms", "1000"),
			kafkatest.Set("match", "client_id=a.*")}, kafkatest.Altered},
		{operations{kafkatest.Set("interval.ms", "99")},
			"42 Invalid value 99 for interval.ms, interval must be between 100 and 3600000 (1 hour)"},
		{operations{kafkatest.Set("interval.ms", "3600001")},
			"42 Invalid value 3600001 for interval.ms, interval must be between 100 and 3600000 (1 hour)"},
		{operations{kafkatest.Set("interval.ms", "x")},
			"40 Invalid value x for configuration interval.ms: Not a number of type INT"},
		{operations{kafkatest.Set("foo", "x")}, "42 Unknown client metrics configuration: foo"},
		{operations{kafkatest.Set("match", "foo")}, illegal + "foo"},
		{operations{kafkatest.Set("match", "foo=bar")}, illegal + "foo=bar"},
		{operations{kafkatest.Set("match", "client_id=[")}, illegal + "client_id=["},
		{operations{kafkatest.Set("match", "client_id=a=b")}, illegal + "client_id=a=b"},
		{operations{kafkatest.Set("match", "client_id=")}, illegal + "client_id="},
		{operations{kafkatest.Set("match", "client_id=a,client_id=b")}, kafkatest.Altered},
		{operations{kafkatest.Set("match",
			"client_software_name=a,client_software_version=1.*,client_source_address=x,"+
				"client_source_port=9,client_instance_id=u")}, kafkatest.Altered},
		{operations{kafkatest.Set("metrics", "a,b,a"), kafkatest.Delete("match"), kafkatest.Delete("foo")},
			kafkatest.Altered},
		{operations{kafkatest.Append("metrics", "c")}, "40 Can't APPEND to key metrics because its type is not LIST."},
		{operations{null}, "42 Null value not supported for : metrics"},
	} {
		if got := c.IncrementalAlter(kafkatest.ClientMetricsResource, "m/1", false, s.ops...); got != s.want {
			t.Errorf("step %d: got %q, want %q", i, got, s.want)
		}
	}
	got := c.IncrementalAlter(kafkatest.ClientMetricsResource, "", false)
	if got != "42 Subscription name can't be empty" {
		t.Error(got)
	}
	got = c.IncrementalAlter(kafkatest.ClientMetricsResource, "m2", true, kafkatest.Set("interval.ms", "777"))
	if got != kafkatest.Altered {
		t.Error(got)
	}
	const want = "interval.ms=1000 7 [interval.ms=1000 7]\nmatch= 5\nmetrics=a,b 7 [metrics=a,b 7]"
	if got := c.Configs(kafkatest.ClientMetricsResource, "m/1"); got != want {
		t.Errorf("got %s", got)
	}
	if got := listedResources(c, 16); got != "16 m/1" {
		t.Errorf("listed %s", got)
	}
	b.Stop()
	again := brokertest.Start(t, dir)
	c = again.Dial()
	if got := c.Configs(kafkatest.ClientMetricsResource, "m/1"); got != want {
		t.Errorf("after a restart: %s", got)
	}
	client := kmsg.NewPtrGetTelemetrySubscriptionsRequest()
	client.ClientInstanceID = [16]byte{1, 2}
	before := kafkatest.Do[*kmsg.GetTelemetrySubscriptionsResponse](c, 0, client)
	if got := c.AlterConfigs(kafkatest.ClientMetricsResource, "m/1", false); got != kafkatest.Altered {
		t.Error(got)
	}
	after := kafkatest.Do[*kmsg.GetTelemetrySubscriptionsResponse](c, 0, client)
	if after.ErrorCode != 0 || len(after.RequestedMetrics) > 0 || after.SubscriptionID == before.SubscriptionID {
		t.Errorf("the subscription was %+v and is %+v", before, after)
	}
	if got := listedResources(c, 16); got != "" {
		t.Errorf("%s is left", got)
	}
	if got := c.Configs(kafkatest.ClientMetricsResource, "nothere", "interval.ms"); got != "interval.ms=300000 5" {
		t.Errorf("got %s", got)
	}
}

func TestGroupConfigs(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir, "group.share.min.session.timeout.ms", "5000")
	c := b.Dial()
	const consumer, reset = "consumer.session.timeout.ms", "share.auto.offset.reset"
	badReset := func(v string) string {
		return "40 Invalid value " + v + " for configuration share.auto.offset.reset: Invalid " +
			"value `" + v + "` for configuration share.auto.offset.reset. " +
			"The value must be either 'earliest', 'latest' or of the format 'by_duration:<PnDTnHnMn.nS>'."
	}
	for i, s := range []resourceStep{
		{operations{kafkatest.Set(consumer, "50000")}, kafkatest.Altered},
		{operations{kafkatest.Set(consumer, "44999")},
			"40 consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive."},
		{operations{kafkatest.Set(consumer, "60001")},
			"40 consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive."},
		{operations{kafkatest.Set(consumer, "-1")},
			"40 Invalid value -1 for configuration consumer.session.timeout.ms: Value must be at least 1"},
		{operations{kafkatest.Set(consumer, "x")},
			"40 Invalid value x for configuration consumer.session.timeout.ms: Not a number of type INT"},
		{operations{kafkatest.Append(consumer, "1")},
			"40 Can't APPEND to key consumer.session.timeout.ms because its type is not LIST."},
		{operations{kafkatest.Set("consumer.assignment.interval.ms", "15001")},
			"40 consumer.assignment.interval.ms must be in the range 0 to 15000 inclusive."},
		{operations{kafkatest.Set("share.session.timeout.ms", "10000"),
			kafkatest.Set("share.heartbeat.interval.ms", "15000")},
			"40 share.session.timeout.ms must be greater than share.heartbeat.interval.ms"},
		{operations{kafkatest.Set("share.partition.max.record.locks", "10001")},
			"40 share.partition.max.record.locks must be in the range 100 to 4000 inclusive."},
		{operations{kafkatest.Set("share.delivery.count.limit", "1")},
			"40 Invalid value 1 for configuration share.delivery.count.limit: Value must be at least 2"},
		{operations{kafkatest.Set("streams.num.standby.replicas", "3")},
			"40 streams.num.standby.replicas must be less than or equal to 2"},
		{operations{kafkatest.Set("streams.assignor.name", "foo")},
			"40 streams.assignor.name 'foo' is not a registered task assignor. Registered assignors are: [sticky]."},
		{operations{kafkatest.Set("streams.rack.aware.assignment.tags", "a,a")},
			"40 streams.rack.aware.assignment.tags must not contain duplicate tag keys."},
		{operations{kafkatest.Append("streams.rack.aware.assignment.tags", "a")},
			"40 Can't APPEND to key streams.rack.aware.assignment.tags because its type is not LIST."},
		{operations{kafkatest.Set("errors.deadletterqueue.topic.name", "__x")},
			"40 errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'"},
		{operations{kafkatest.Set("foo", "1"), kafkatest.Set(consumer, "1")}, "40 Unknown group config name: foo"},
		{operations{kafkatest.Delete("foo"), kafkatest.Set(reset, "by_duration:P1DT2H3M4.5S")}, kafkatest.Altered},
		{operations{kafkatest.Set(reset, "by_duration:pt1h")}, kafkatest.Altered},
		{operations{kafkatest.Set(reset, "by_duration:P1W")}, badReset("by_duration:P1W")},
		{operations{kafkatest.Set(reset, "by_duration:PT")}, badReset("by_duration:PT")},
		{operations{kafkatest.Set(reset, "LATEST")}, badReset("LATEST")},
		{operations{kafkatest.Set(reset, "by_duration:-PT1H")}, badReset("by_duration:-PT1H")},
	} {
		if got := c.IncrementalAlter(kafkatest.GroupResource, "g1", false, s.ops...); got != s.want {
			t.Errorf("step %d: got %q, want %q", i, got, s.want)
		}
	}
	got := c.IncrementalAlter(kafkatest.GroupResource, "", false)
	if got != "42 Default group resources are not allowed." {
		t.Error(got)
	}
	if got := c.Configs(kafkatest.GroupResource, ""); got != "42 Group name must not be empty" {
		t.Error(got)
	}
	b.Stop()
	c = brokertest.Start(t, dir).Dial()
	const want = "consumer.session.timeout.ms=50000 8 [consumer.session.timeout.ms=50000 8] " +
		"[group.consumer.session.timeout.ms=45000 5]\n" +
		"share.auto.offset.reset=by_duration:pt1h 8 [share.auto.offset.reset=by_duration:pt1h " +
		"8] [share.auto.offset.reset=latest 5]\n" +
		"streams.assignor.name=sticky 5 [group.streams.assignors=sticky 5]"
	if got := c.Configs(kafkatest.GroupResource, "g1", consumer, reset, "streams.assignor.name", "nope"); got != want {
		t.Errorf("after a restart: %s", got)
	}
	if got := strings.Count(c.Configs(kafkatest.GroupResource, "nothere"), "\n"); got != 20 {
		t.Errorf("%d lines", got)
	}
	if got := listedResources(c, 32, 16, 4); got != "4 0, 32 g1" {
		t.Errorf("listed %s", got)
	}
	got = c.IncrementalAlter(kafkatest.GroupResource, "g1", false, kafkatest.Delete(consumer), kafkatest.Delete(reset))
	if got != kafkatest.Altered || listedResources(c, 32) != "" {
		t.Errorf("%s, listed %s", got, listedResources(c, 32))
	}
}

func TestLoggers(t *testing.T) {
	var out kafkatest.LogBuffer
	b := brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(&out, nil))}, t.TempDir())
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	c := b.Dial()
	const logger = kmsg.ConfigResourceTypeBrokerLogger
	const levels = "Valid log levels are DEBUG, ERROR, FATAL, INFO, TRACE, WARN"
	null := kafkatest.Set("root", "")
	null.Value = nil
	got, want := c.Configs(logger, "0"),
		"gregor.audit=INFO 6\ngregor.broker=INFO 6\ngregor.controller=INFO 6\ngregor.log=INFO 6\ngregor.wire=INFO "+
			"6\nroot=INFO 6"
	if got != want {
		t.Errorf("got %s", got)
	}
	for i, s := range []resourceStep{
		{operations{kafkatest.Set("root", "ERROR"), kafkatest.Set("gregor.wire", "DEBUG")}, kafkatest.Altered},
		{operations{kafkatest.Set("root", "debug")},
			"40 Cannot set the log level of root to debug as it is not a supported log level. " + levels},
		{operations{kafkatest.Set("nope", "TRACE")}, "40 Logger nope does not exist!"},
		{operations{kafkatest.Delete("nope")}, "40 Logger nope does not exist!"},
		{operations{kafkatest.Set("root", "INFO"), kafkatest.Set("nope", "WARN")}, "40 Logger nope does not exist!"},
		{operations{kafkatest.Append("root", "INFO")},
			"42 APPEND operation is not allowed for the BROKER_LOGGER resource"},
		{operations{kafkatest.Subtract("root", "INFO")},
			"42 SUBTRACT operation is not allowed for the BROKER_LOGGER resource"},
		{operations{null}, "42 Null value not supported for : root"},
		{operations{kafkatest.Delete("root")}, "42 Removing the log level of the root logger is not allowed"},
		{operations{kafkatest.Set("root", "INFO"), kafkatest.Set("root", "WARN")},
			"42 Error due to duplicate config keys"},
	} {
		if got := c.IncrementalAlter(logger, "0", false, s.ops...); got != s.want {
			t.Errorf("step %d: got %q, want %q", i, got, s.want)
		}
	}
	for got, want := range map[string]string{
		c.IncrementalAlter(logger, "", false,
			kafkatest.Set("root", "INFO")): "42 Node id must be an integer, but it is: ",
		c.IncrementalAlter(logger, "x", false,
			kafkatest.Set("root", "INFO")): "42 Node id must be an integer, but it is: x",
		c.IncrementalAlter(logger, "0", true, kafkatest.Set("root", "TRACE")): kafkatest.Altered,
		c.AlterConfigs(logger, "0", false, "root", "INFO"):                    "42 Unknown resource type 8",
		c.Configs(logger, ""):  "42 Broker id must not be empty",
		c.Configs(logger, "x"): "42 Broker id must be an integer, but it is: x",
		c.Configs(logger, "0", "root", "gregor.wire", "gregor.no"): "gregor.wire=DEBUG 6\nroot=ERROR 6",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	loggers := brokertest.Part[*loglevel.Levels](b)
	loggers.Logger("gregor.wire").Debug("a detail of wire")
	loggers.Logger("gregor.broker").Warn("a warning of the broker")
	if got := out.String(); !strings.Contains(got, "a detail of wire") ||
		strings.Contains(got, "a warning of the broker") {
		t.Errorf("logged %s", got)
	}
	if got := c.IncrementalAlter(logger, "0", false, kafkatest.Delete("gregor.wire")); got != kafkatest.Altered ||
		c.Configs(logger, "0", "gregor.wire") != "gregor.wire=ERROR 6" {
		t.Error(got, c.Configs(logger, "0", "gregor.wire"))
	}
}

func TestLoggersAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/configuration-reference.md")
	if err != nil {
		t.Fatal(err)
	}
	levels := brokertest.Part[*loglevel.Levels](brokertest.Start(t, t.TempDir()))
	all := levels.Names() // root is the last
	if names := strings.Join(all[:len(all)-1], ", "); !strings.Contains(string(page), "root, "+names+".") {
		t.Errorf("the reference does not name %s", names)
	}
}
