package topicview

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/history"
	"gregor/broker/internal/replication/replica"
)

// Usage is what the brokers that hold a topic know about it.
type Usage struct {
	// Records counts the offsets that consumers can read, including transaction markers and the gaps of compaction.
	Records   int64 `json:"records"`
	Bytes     int64 `json:"size_bytes"` // on the leaders
	DiskBytes int64 `json:"disk_bytes"` // on all replicas
	// LastWrite is when a leader last appended a record, whatever its timestamp.
	LastWrite time.Time `json:"last_write,omitzero"`
	history.Rates

	Offline         int32 `json:"offline_partitions"` // without a leader, or on a failed disk
	UnderMinISR     int32 `json:"under_min_isr_partitions"`
	UnderReplicated int32 `json:"under_replicated_partitions"`
	// reported counts the partitions that are included.
	reported int32
}

// isUndated reports whether there are records of which nobody knows when they were written.
func (u *Usage) isUndated() bool { return u.Records > 0 && u.LastWrite.IsZero() }

func (u *Usage) add(more Usage) {
	isUndated := u.isUndated() || more.isUndated()
	if more.LastWrite.After(u.LastWrite) {
		u.LastWrite = more.LastWrite
	}
	// The undated records may be newer, which matters unless the known write was just now.
	if isUndated && time.Since(u.LastWrite) > time.Minute {
		u.LastWrite = time.Time{}
	}
	u.Records += more.Records
	u.Bytes += more.Bytes
	u.DiskBytes += more.DiskBytes
	u.Rates = u.Plus(more.Rates)
	u.Offline += more.Offline
	u.UnderMinISR += more.UnderMinISR
	u.UnderReplicated += more.UnderReplicated
	u.reported += more.reported
}

// usage returns this broker's share of a topic.
func (l *local) usage(t *replica.Topic) (u Usage) {
	for _, p := range t.Announced() {
		if p.Log == nil {
			continue
		}
		size := p.Log.Size()
		u.DiskBytes += size
		if !p.Leadership().IsLeader {
			continue
		}
		records := p.Log.Skips().Count(p.Log.StartOffset(), p.Log.HighWatermark())
		u.add(Usage{Records: records, Bytes: size, LastWrite: timeOf(p.Log.LastWrite()), reported: 1})
		if p.Log.Err() != nil {
			u.Offline++
		}
		if p.UnderMinISR() {
			u.UnderMinISR++
		}
		if p.UnderReplicated() {
			u.UnderReplicated++
		}
	}
	u.Rates = l.History.Rates(t)
	return u
}

// usageQuestion is answered with a name and a Usage for each topic. They are in binary, because decoding them from JSON
// would take most of the time that a list of 10,000 topics may.
const usageQuestion = relay.Question[selection, []byte]("topics.usage")

func (l *local) encodedUsage(_ context.Context, req api.Request, s selection) (b []byte, err error) {
	for _, t := range l.selected(req, s) {
		if u := l.usage(t); u != (Usage{}) {
			b = u.appendTo(kbin.AppendCompactString(b, t.Name))
		}
	}
	return b, nil
}

func (u Usage) appendTo(b []byte) []byte {
	for _, n := range [...]int64{u.Records, u.Bytes, u.DiskBytes, u.LastWrite.UnixMilli()} {
		b = kbin.AppendVarlong(b, n)
	}
	for _, rate := range [...]float64{u.RecordsIn, u.BytesIn, u.BytesOut} {
		b = kbin.AppendFloat64(b, rate)
	}
	for _, n := range [...]int32{u.Offline, u.UnderMinISR, u.UnderReplicated, u.reported} {
		b = kbin.AppendVarint(b, n)
	}
	return b
}

func readUsage(r *kbin.Reader) Usage {
	return Usage{
		Records: r.Varlong(), Bytes: r.Varlong(), DiskBytes: r.Varlong(), LastWrite: timeOf(r.Varlong()),
		Rates:   history.Rates{RecordsIn: r.Float64(), BytesIn: r.Float64(), BytesOut: r.Float64()},
		Offline: r.Varint(), UnderMinISR: r.Varint(), UnderReplicated: r.Varint(), reported: r.Varint(),
	}
}

// addRemoteUsage adds the shares of the other brokers to topics, which s must select, and sets their health.
func addRemoteUsage(ctx context.Context, c relay.Caller, topics []Topic, s selection) ([]relay.Unreachable, error) {
	view := c.Cluster()
	others := slices.DeleteFunc(view.IDs(), func(id int32) bool { return id == view.Self })
	if len(others) == 0 || len(topics) == 0 {
		return []relay.Unreachable{}, nil
	}
	replies, silent, err := relay.AskEach(ctx, c, others, usageQuestion, func(int32) selection { return s })
	if err != nil {
		return nil, err
	}
	byName := make(map[string]*Topic, len(topics))
	for i := range topics {
		byName[topics[i].Name] = &topics[i]
	}
	for _, reply := range replies {
		for r := (kbin.Reader{Src: reply.Value}); len(r.Src) > 0; {
			t, u := byName[string(r.CompactBytes())], readUsage(&r)
			if !r.Ok() {
				return nil, fmt.Errorf("the answer of broker %d to %s is incomplete", reply.Broker, usageQuestion)
			}
			if t != nil {
				t.add(u)
				t.Health = t.health()
			}
		}
	}
	return silent, nil
}
