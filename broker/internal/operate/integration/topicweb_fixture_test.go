package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/protocol"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
)

const topicsAPI = "/api/v1/topics"

// topicPages is a broker with a client for each of its listeners.
type topicPages struct {
	*webtest.Client
	kafka *kafkatest.Client
}

// startTopicPages starts a broker whose logs are in memory. Its first retention check is an hour away.
func startTopicPages(t *testing.T, settings ...string) topicPages {
	return startTopicPagesWith(t, broker.Config{FS: crashfs.New()}, settings...)
}

func startTopicPagesWith(t *testing.T, c broker.Config, settings ...string) topicPages {
	t.Parallel()
	settings = webtest.Settings(append([]string{"log.initial.task.delay.ms", "3600000"}, settings...)...)
	b := brokertest.New(t, c, logDir(t, c.FS), settings...).MustStart()
	return topicPages{webtest.For(b), b.Dial()}
}

// logDir returns a directory that is both in fsys and, for the metadata, on the disk.
func logDir(t testing.TB, fsys vfs.FS) string {
	dir := t.TempDir()
	if err := fsys.MkdirAll(dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

// write produces one record for each timestamp.
func (f topicPages) write(topic string, partition int32, times ...time.Time) {
	f.T.Helper()
	for _, at := range times {
		records := kafkatest.Batch(f.T, batch.None, kafkatest.NewRecord("k", "v", at.UnixMilli()))
		f.want(f.kafka.Produce(topic, partition, records).ErrorCode, "0")
	}
}

func (f topicPages) want(got any, want string) {
	f.T.Helper()
	if fmt.Sprint(got) != want {
		f.T.Fatalf("got %v, want %s", got, want)
	}
}

func (f topicPages) list(query string) (list topicview.Topics) {
	f.T.Helper()
	f.Get(topicsAPI + "?" + query).Want(200).JSON(&list)
	return list
}

// names follows a list to its last page.
func (f topicPages) names(query string) string {
	f.T.Helper()
	var names []string
	for list := f.list(query); ; list = f.list(query + "&after=" + list.Next) {
		for _, t := range list.Items {
			names = append(names, t.Name)
		}
		if list.Next == "" {
			return strings.Join(names, " ")
		}
	}
}

func (f topicPages) partitions(topic, query string) (list topicview.Partitions) {
	f.T.Helper()
	f.Get(topicsAPI + "/" + topic + "/partitions?" + query).Want(200).JSON(&list)
	return list
}

func (f topicPages) explain(topic, query string) (e protocol.TopicExplanation) {
	f.T.Helper()
	f.Get(topicsAPI + "/" + topic + "/explain?" + query).Want(200).JSON(&e)
	return e
}
