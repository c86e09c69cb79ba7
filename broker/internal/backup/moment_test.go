package backup

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"gregor/broker/internal/backup/extents"
	"gregor/log"
)

// The content of an index is stored data, which every later release must read.
func TestIndexFormat(t *testing.T) {
	const stored = `{"cluster_id":"c","time":"1970-01-01T00:00:01Z","alive_until":"1970-01-01T00:00:01Z","stopped":true,
		"retention_ms":17,"authorizer":false,"allow_if_no_acl":false,"tree":"key","tiered":"","logs":null,
		"moment":{"taken":"1970-01-01T00:00:01Z","committing":[10],"behind":[{"topic":"t","topic_id":"id",
		"partition":2}],"whole":{"base":1,"taken":"1970-01-01T00:00:01Z"},"base":2,"changed":[{"topic":"t",
		"topic_id":"id","partition":2,"start":5,"from":7,"to":9,"tiered":true,"excluded":true,"retention_ms":11,
		"retention_bytes":12,"first_start":4,"epochs":[{"Epoch":1,"Start":6}],
		"extents":"DgQGAAAAAAAAAAToBwAAAAYBGhwAAAAPAgAAABA="}],"removed":[{"topic":"t","topic_id":"id",
		"partition":2}],"floor":3,"resumed":[2],"tiered_topics":{"id":4},"clock_steps":[2]}}`
	at, p := time.Unix(1, 0).UTC(), Partition{"t", "id", 2}
	pack := extents.Pack{Number: 3, Random: 4, Size: 500, Time: 6, Rewritten: true}
	span := extents.Span{From: 7, To: 9}
	want := index{Summary: Summary{ClusterID: "c", Time: at, AliveUntil: at, Stopped: true}, Tree: "key", Delta: &delta{
		Moment: Moment{at, []int64{10}, []Partition{p}, Stamp{1, at}},
		Base:   2, Floor: 3, Removed: []Partition{p}, Resumed: []int64{2}, TieredTopics: map[string]int64{"id": 4},
		Changed: []Log{{p, Bounds{5, span, true, true, 11, 12, 4}, []log.EpochStart{{Epoch: 1, Start: 6}}, extents.List{{
			Span: span, Pack: pack, Pos: 13, Size: 14, Checksum: 15, Last: extents.BatchID{LeaderEpoch: 1, Checksum: 16},
		}}}},
	}}
	want.RetentionMs, want.Delta.ClockSteps = 17, []int64{2}
	var got index
	if err := json.Unmarshal([]byte(stored), &got); err != nil || !reflect.DeepEqual(got, want) {
		now, _ := json.Marshal(want)
		t.Errorf("%v; it would be stored as %s", err, now)
	}
	if key := pack.Key(); key != "gregor-backup/records/00000000000000000003-0000000000000004.pack" {
		t.Error(key)
	}
}

func TestFormatsBesideTheIndex(t *testing.T) {
	ends := Ends{[16]byte([]byte("0123456789abcdef")): {0, 300}}
	if got := ends.encode(); string(got) != "0123456789abcdef\x04\x00\xd8\x04" || !reflect.DeepEqual(decodeEnds(got), ends) {
		t.Errorf("the ends are stored as %q, and read as %v", got, decodeEnds(got))
	}
	const want = `{"restore":1,"segments":[{"key":"k","keep_below":2}]}`
	if got, err := json.Marshal(leftovers{1, []Leftover{{"k", 2}}}); string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

// Whatever happens to a log between two indexes, the changes must lead a reader to the same extents.
func TestChangesRebuildTheLogs(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	at := position{Partition: Partition{Topic: "t"}}
	r := &recorder{logs: Logs{}, tracked: map[Partition]tracking{}}
	read := Logs{}
	upload := func(s extents.Span) extents.List { return extents.List{{Span: s, Checksum: random.Uint32()}} }
	for step := range 20_000 {
		at.To = max(0, at.To+random.Int64N(12)-2)
		at.Start = min(at.To, max(0, at.Start+random.Int64N(8)-1))
		at.From = at.Start
		order, _ := r.orderTail(at)
		result := copyResult{Diverged: order.Follows && random.IntN(10) == 0, Purged: random.IntN(200) == 0}
		if order.To -= random.Int64N(2); order.From < order.To {
			result.Stored = upload(order.Span)
		}
		_ = r.acceptTail(at, result)
		if l := r.logs[at.Partition]; len(l.Extents) > 3 && random.IntN(3) == 0 {
			span := l.Extents[random.IntN(len(l.Extents)-1):][:2].Span()
			span.From = max(span.From, l.From)
			l.Extents = l.Extents.With(upload(span))
			r.logs[at.Partition] = l
		}
		if random.IntN(2) == 0 {
			continue
		}
		var d delta
		d.Changed, d.Removed = r.logs.since(r.stored)
		r.stored = maps.Clone(r.logs)
		read.apply(&d)
		got, want := read[at.Partition], r.logs[at.Partition]
		if got.Bounds != want.Bounds || !slices.Equal(got.Extents, want.Extents) || !got.Extents.Covers(got.Span) {
			t.Fatalf("step %d: read %+v, want %+v", step, got, want)
		}
	}
}
