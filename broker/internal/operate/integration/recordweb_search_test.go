package integration_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func TestSearchByTextFieldHeaderAndBinaryKey(t *testing.T) {
	f := startRecordPages(t, 1)
	f.Post(topicPath+"/records", `{"records": [
		{"key": "+/8=", "key_encoding": "base64", "value": "v0"},
		{"value": "v1", "headers": [{"key": "source", "value": "web"}]},
		{"value": {"user":{"id":18446744073709551615}}},
		{"value": {"user":{"id":18446744073709551614}}},
		{"key": "k", "value": null}]}`).Want(200)
	for query, want := range map[string]string{
		"key=fb+ff&key_encoding=hex": "v0", "key=+/8=&key_encoding=base64": "v0", "text=v": "v1 v0",
		"text=V&ignore_case&latest": "v1", "header=source": "v1", "header=source=web&text=v": "v1", "text=v&key=k": "",
		"field=user.id=18446744073709551615": `{"user":{"id":18446744073709551615}}`, "field=user&field=absent": "",
	} {
		f.want(query+" "+f.walk(query).values(), query+" "+want)
	}
	f.want(f.read("text=absent").Summary, "No record matches.")
	f.Get(topicPath+"/records?field=absent").Want(200, "No JSON value matches.", "not searched for fields")
	for query, want := range map[string]string{
		"text=": "is empty", "field=a%3E1": "no other comparisons", "key=f&key_encoding=hex": "hexadecimal",
		"key=a&key_encoding=utf16": "must be one of", "header=" + strings.Repeat("a", 1025): "shorten it",
	} {
		f.Get(topicPath+"/records?"+query).Want(400, want)
	}

	// The form sends its blank fields too.
	p := f.Get("/topics/t?key=&text=v&field=&header=&key_encoding=&since=&limit=1").Want(200, `name="text" value="v"`)
	f.want(append(shown(p), shown(f.follow(p, "Older matches"))...), "[v1 v0]")
	f.follow(p, "Clear the search").Without("Matching records")
	f.Get("/topics/t?field=%22%3E%3Cimg+x").Want(400, "no other comparisons", `value="&#34;&gt;&lt;img x"`).
		Without("<img x")
	f.Get("/topics/t?field=absent").Want(200, "not searched for fields")
	f.Get("/topics/t?key=&text=&latest=true").Want(400, "nothing to search for")
	f.Get("/topics/t?key=k+").Want(200, "No record has this key.", "ends with a space")
}

func TestTheNewestMatchesComeFirstAcrossPartitions(t *testing.T) {
	f := startRecordPages(t, 3)
	all := reversed(f.fill(rand.New(rand.NewPCG(3, 3)), func(n int) int64 { return 1000 + int64(n) }))
	matching := func(wanted func(record) bool) string {
		return page{Items: slices.DeleteFunc(slices.Clone(all), func(r record) bool { return !wanted(r) })}.values()
	}
	for query, want := range map[string]string{
		"key=k1":                       matching(func(r record) bool { return *r.Key == "k1" }),
		"text=1":                       matching(func(r record) bool { return strings.Contains(*r.Value, "1") }),
		"since=1020&until=1050":        matching(func(r record) bool { return r.Millis >= 1020 && r.Millis < 1050 }),
		"since=1040":                   matching(func(r record) bool { return r.Millis >= 1040 }),
		"until=1009":                   matching(func(r record) bool { return r.Millis < 1009 }),
		"key=k2&time=1030":             matching(func(r record) bool { return *r.Key == "k2" && r.Millis >= 1030 }),
		"since=1&partition=1&offset=7": matching(func(r record) bool { return r.Partition == 1 && r.Offset >= 7 }),
	} {
		for _, limit := range []int{1, 4, 1000} {
			query := fmt.Sprint(query, "&limit=", limit)
			f.want(query+" "+f.walk(query).values(), query+" "+want)
		}
	}
	f.Get(topicPath+"/records?since=2000&until=1000").Want(400, "is not after the start time")
	f.Get(topicPath+"/records?key=k&offset=3").Want(400, "choose a partition")

	p := f.Get("/topics/t?time=1020&until=1050&limit=20").Want(200, "Found 30 matches", ">20</span> of 30 matches")
	f.follow(p, "Older matches").Want(200, "Found 30 matches", ">10</span> of 30 matches", "Newest matches").
		Without("Older matches")
}

func TestASearchSaysWhenOldRecordsHoldBackNewerMatches(t *testing.T) {
	const hour = 3_600_000
	for _, late := range []string{"wanted", "other"} {
		t.Run(late, func(t *testing.T) {
			f := startRecordPages(t, 2)
			for n := range int32(20) {
				f.write(n%2, at(hour+int64(n)*2000, "wanted", fmt.Sprint(n)))
			}
			f.Get("/topics/t?key=wanted&limit=4").Want(200, "the newest first").Without("out of order")

			want := 20
			if late == "wanted" {
				want++
				f.write(1, at(1, late, "late"))
			} else {
				for range 3 {
					f.write(1, at(1, late, strings.Repeat("x", 200_000)))
				}
			}
			f.Get(topicPath+"/records?key=wanted&limit=4").Want(200, `"unordered":true`)
			p := f.Get("/topics/t?key=wanted&limit=4").Want(200, "out of order").Without("the newest first")
			f.follow(p, "More matches").Want(200, "out of order").Without("the newest first")
			values := strings.Fields(f.walk("key=wanted&limit=4").values())
			f.want([]int{len(values), len(slices.Compact(slices.Sorted(slices.Values(values))))}, []int{want, want})
		})
	}
}

// A step that ends early must not give a match while another partition may still have a newer one.
func TestMatchesStayInOrderWhenStepsEndEarly(t *testing.T) {
	f := startRecordPages(t, 3)
	r := rand.New(rand.NewPCG(4, 4))
	var want []int64
	for millis := int64(1); millis <= 60; millis++ {
		key := "other"
		if r.IntN(3) == 0 {
			key, want = "wanted", slices.Insert(want, 0, millis)
		}
		f.write(r.Int32N(3), at(millis, key, "v"))
	}
	f.kafka.SetQuota(relay.ConsoleClientID, quota.Consume, 1) // which leaves each step one batch
	search := func(key string) (timestamps []int64) {
		caller := brokertest.Part[*relay.Registry](f.Broker).NewCaller(api.Anonymous(), netip.MustParseAddrPort("127.0.0.1:1"))
		q := protocol.SearchQuery{Source: protocol.Source{Topic: "t", Cut: 10}, Limit: 9, Key: []byte(key)}
		for range 500 {
			found, err := recordview.Search(t.Context(), caller, q)
			brokertest.Must(t, err)
			for _, record := range found.Records {
				timestamps = append(timestamps, record.Timestamp)
			}
			if found.Complete {
				return timestamps
			}
			q.After = found.Next
		}
		t.Fatalf("the search stands still at %s", q.After)
		return nil
	}
	f.want(search("wanted"), want)

	// The headers of these batches are newer than each other's matches, so one batch never settles the order.
	f.write(0, at(70, "late", "v"), at(90, "other", "v"))
	f.write(1, at(71, "late", "v"), at(90, "other", "v"))
	f.want(slices.Sorted(slices.Values(search("late"))), "[70 71]")
}

func TestSearchInEveryFormatAndCodec(t *testing.T) {
	f := startRecordPages(t, 1)
	var want []string
	for i, format := range []string{"0.9.0", "0.10.0", "3.0"} {
		magic := byte(i)
		f.want(f.kafka.SetTopicConfig("t", "message.format.version", format), 0)
		for _, codec := range []batch.Codec{batch.None, batch.Gzip, batch.Snappy, batch.LZ4, batch.Zstd} {
			match := fmt.Sprintf(`{"magic":%d,"codec":%d,"wanted":true}`, magic, codec)
			records := []kafkatest.Record{at(1, "k", "{}"), at(1, "k", match), at(1, "k", `{"wanted":false}`)}
			switch {
			case magic == 2:
				f.want(f.kafka.Produce("t", 0, kafkatest.Batch(t, codec, records...)).ErrorCode, 0)
			case codec == batch.Zstd:
				continue
			default:
				req := kafkatest.ProduceRequest("t", 0, -1, kafkatest.MessageSet(t, magic, codec, records...))
				f.want(kafkatest.Do[*kmsg.ProduceResponse](f.kafka, 2, req).Topics[0].Partitions[0].ErrorCode, 0)
			}
			want = append([]string{match}, want...)
		}
	}
	for _, query := range []string{"field=wanted=true", "text=true&limit=1"} {
		f.want(f.walk(query).values(), strings.Join(want, " "))
	}
	f.want(f.read("header=h").Summary, "No record matches.")
}

func TestASearchThatStopsAtItsLimitRemembersWhatItCouldNotRead(t *testing.T) {
	f := startRecordPages(t, 1)
	for _, value := range []string{"{}", "{}", "binary"} {
		f.write(0, at(1, "k", value))
	}
	f.kafka.SetQuota(relay.ConsoleClientID, quota.Consume, 1) // which leaves each step one batch
	caller := brokertest.Part[*relay.Registry](f.Broker).NewCaller(api.Anonymous(), netip.MustParseAddrPort("127.0.0.1:1"))
	q := protocol.SearchQuery{Source: protocol.Source{Topic: "t", Cut: 10}, Limit: 9}
	q.Filter.Fields = [][]byte{[]byte("a")}
	for _, want := range []string{"covered 33%", "covered 66%", "have been searched"} {
		found, err := recordview.Search(t.Context(), caller, q)
		brokertest.Must(t, err)
		if !strings.Contains(found.Summary, want) || !found.NotJSON || found.Complete != (found.Next == "") {
			t.Fatalf("got %+v, want %q", found, want)
		}
		q.After = found.Next
	}
}

// A page that is full of bytes leaves a little room, into which an older record of another broker would fit.
func TestPackedStepsOfSeveralLeadersStayInOrder(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, "log.retention.ms", "-1")
		client := c.Controller().Dial()
		client.CreateTopic("t", 3)
		const each = 1500
		var want []int64
		for partition, size := range []int{1, 100, 300} {
			var records []kafkatest.Record
			for range each {
				want = append(want, int64(len(want)+1))
				records = append(records, at(int64(len(want)), "k", strings.Repeat("v", size)))
			}
			result := c.Leader("t", int32(partition)).Dial().Produce("t", int32(partition), kafkatest.Batch(t, 0, records...))
			kafkatest.WantCode(t, "Produce", result.ErrorCode, nil)
		}
		slices.Reverse(want)
		registry := brokertest.Part[*relay.Registry](c.Leader("t", 0))
		caller := registry.NewCaller(api.Anonymous(), netip.MustParseAddrPort("127.0.0.1:1"))
		for pageBytes, maxSteps := range map[int]int{0: 1, 100_000: 10} {
			q := protocol.SearchQuery{Limit: 1, PackedLimit: 1 << 30, Key: []byte("k")}
			q.Source = protocol.Source{Topic: "t", Cut: 1000, PageBytes: pageBytes}
			var got []int64
			for range maxSteps {
				found, err := recordview.Search(t.Context(), caller, q)
				brokertest.Must(t, err)
				for _, record := range found.Records {
					got = append(got, record.Timestamp)
				}
				if q.After = found.Next; found.Complete {
					break
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("pages of %d bytes give %d of %d records, or another order", pageBytes, len(got), len(want))
			}
		}
	})
}

func TestMatchesThatAlternateBetweenPartitionsAreReadInRuns(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const batches = 900
		fsys := faultfs.New(vfs.OS())
		b := brokertest.New(t, broker.Config{FS: fsys}, t.TempDir(), "log.retention.ms", "-1").MustStart()
		client := b.Dial()
		client.CreateTopic("t", 3)
		for i := range int64(batches) {
			result := client.Produce("t", int32(i%3), kafkatest.Batch(t, 0, at(1+i, "k", "v")))
			kafkatest.WantCode(t, "Produce", result.ErrorCode, nil)
		}
		caller := brokertest.Part[*relay.Registry](b).NewCaller(api.Anonymous(), netip.MustParseAddrPort("127.0.0.1:1"))
		fsys.Record()
		found, err := recordview.Search(t.Context(), caller,
			protocol.SearchQuery{Source: protocol.Source{Topic: "t", Cut: 10}, Limit: 1000, Key: []byte("k")})
		brokertest.Must(t, err)
		reads := 0
		for _, op := range fsys.Transcript() {
			if op.Kind == faultfs.Read {
				reads++
			}
		}
		newestFirst := func(a, b protocol.Record) int { return int(b.Timestamp - a.Timestamp) }
		if len(found.Records) != batches || !slices.IsSortedFunc(found.Records, newestFirst) || reads > batches/2 {
			t.Errorf("%d matches took %d reads, or are out of order", len(found.Records), reads)
		}
	})
}

// A step takes several turns in one partition, and what the earlier ones have found leaves less room for the last.
func TestAFullStepReadsLittleBeyondItsMatches(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.New(t, broker.Config{}, t.TempDir(), "log.retention.ms", "-1").MustStart()
		client := b.Dial()
		client.CreateTopic("t", 1)
		stored := kafkatest.Batch(t, 0, slices.Repeat([]kafkatest.Record{at(1, "k", strings.Repeat("v", 1000))}, 50)...)
		for range 20 {
			kafkatest.WantCode(t, "Produce", client.Produce("t", 0, stored).ErrorCode, nil)
		}
		caller := brokertest.Part[*relay.Registry](b).NewCaller(api.Anonymous(), netip.MustParseAddrPort("127.0.0.1:1"))
		for _, full := range []struct{ limit, pageBytes int }{{limit: 500}, {limit: 1000, pageBytes: 500_000}} {
			q := protocol.SearchQuery{Limit: full.limit, Key: []byte("k")}
			q.Source = protocol.Source{Topic: "t", Cut: 1000, PageBytes: full.pageBytes}
			found, err := recordview.Search(t.Context(), caller, q)
			brokertest.Must(t, err)
			if batches := int(found.Bytes) / len(stored); len(found.Records) <= 450 || batches != 10 {
				t.Errorf("%+v: %d matches took %d batches, want 10", full, len(found.Records), batches)
			}
		}
	})
}

// What a step has read beyond the other partitions is read again by the next step, and a quota charges for it twice.
func TestShortStepsDoNotRunFarAheadInOnePartition(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const batches, rate = 900, 12_000
		b := brokertest.New(t, broker.Config{}, t.TempDir(), "log.retention.ms", "-1").MustStart()
		client := b.Dial()
		client.CreateTopic("t", 6)
		record := at(0, "k", strings.Repeat("v", 300))
		for i := range batches {
			record.Timestamp++
			result := client.Produce("t", int32(i%6), kafkatest.Batch(t, 0, record))
			kafkatest.WantCode(t, "Produce", result.ErrorCode, nil)
		}
		client.SetQuota(relay.ConsoleClientID, quota.Consume, rate)
		caller := brokertest.Part[*relay.Registry](b).NewCaller(api.Anonymous(), netip.MustParseAddrPort("127.0.0.1:1"))
		found, err := recordview.Search(t.Context(), caller,
			protocol.SearchQuery{Source: protocol.Source{Topic: "t", Cut: 10}, Limit: 1000, Key: []byte("k")})
		brokertest.Must(t, err)
		read := rate * 10 / len(kafkatest.Batch(t, 0, record)) // a step may use ten seconds of its quota
		if len(found.Records) < read*9/10 {
			t.Errorf("a step that reads %d matches keeps only %d", read, len(found.Records))
		}
	})
}
