package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
)

// writeLarge writes n batches of 200 KB. Each has the keys "every" and its number, with its number as the value.
func (f recordPages) writeLarge(n int) {
	for i := range n {
		name, millis := fmt.Sprint(i), int64(i+1)
		f.write(0, at(millis, "every", name), at(millis, "", strings.Repeat("x", 200_000)), at(millis, name, name))
	}
}

func TestASearchOfSegmentsInParallel(t *testing.T) {
	f := startRecordPages(t, 1, "segment.bytes", "1500000")
	f.writeLarge(30)
	var all []string
	for i := range 30 {
		f.want(f.read("key=%d", i).values(), i)
		all = slices.Insert(all, 0, fmt.Sprint(i))
	}
	f.want(f.walk("key=every&limit=4").values(), strings.Join(all, " "))
	f.want(f.read("key=3&latest").values(), 3)
	f.want(f.read("key=none").Complete, true)
	f.want(f.walk("text=2&text=9&limit=1").values(), "29 29")
	f.want(f.walk("text=0&key=every").values(), "20 10 0")
}

func TestKeyIndexThroughFailover(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, append(webtest.Settings(),
			"gregor.metrics.listener", "127.0.0.1:0", "log.retention.ms", "-1")...).OnZooKeeper().StartAll()
		c.CreateTopic("t", []int32{1, 0}, "segment.bytes", "1100000")
		c.WaitForISR("t", 0, 0, 1)
		b := c.Brokers[0]
		f := recordPages{webtest.For(b), c.Brokers[1].Dial()}
		f.writeLarge(8)
		waittest.For(t, func() bool { return b.Partition("t", 0).Log.EndOffset() == 24 })
		f.want(f.kafka.SetTopicConfig("t", "gregor.key.index", "true"), 0)
		waittest.For(t, func() bool {
			return strings.Contains(b.Scrape(), `gregor_key_index_unindexed_bytes{topic="t"} 0`+"\n")
		})

		c.Brokers[1].Stop()
		waittest.For(t, func() bool { return f.Get(topicPath+"/0/records?limit=1").Status == 200 })
		var none struct {
			Complete bool
			Bytes    int `json:"scanned_bytes"`
		}
		f.Get(topicPath + "/records?key=none").Want(200).JSON(&none)
		if !none.Complete || none.Bytes > 1000 {
			t.Errorf("the new leader has not used its index: %+v", none)
		}
		f.want(f.walk("key=every&limit=3").values(), "7 6 5 4 3 2 1 0")
		f.want(f.read("key=every&since=7").values(), "7 6")
		f.want(f.read("key=every&latest").values(), "7")
		f.want(f.walk("text=3").values(), "3 3")
		f.want(f.walk("text=3&key=every").values(), "3")

		f.want(b.CountFiles("t-0", ".keyindex"), 2)
		f.want(b.Dial().SetTopicConfig("t", "gregor.key.index", "false"), 0)
		waittest.For(t, func() bool { return b.CountFiles("t-0", ".keyindex") == 0 })
		f.want(f.read("key=2").values(), "2")
	})
}
