package integration_test

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs/faultfs"
	"gregor/wire"
)

// heldSync is a broker whose topic "a" has synced records at offsets 0 and 1, and an acknowledged one at offset 2
// whose sync is held.
type heldSync struct {
	*brokertest.Broker
	c       *kafkatest.Client
	part    *replica.Partition
	gate    chan struct{} // a value lets one sync through
	release func()        // lets all syncs through
}

func holdSync(t testing.TB, syncErr error) *heldSync {
	t.Helper()
	b, faults := brokertest.StartWithoutCommitLog(t, "log.retention.ms", "-1")
	h := &heldSync{Broker: b, c: b.Dial(), gate: make(chan struct{})}
	h.release = sync.OnceFunc(func() { close(h.gate) })
	t.Cleanup(b.Kill)
	t.Cleanup(h.release)
	h.c.AutoCreate("a")
	h.part = b.Topic("a").Partition(0)
	h.write(-1, 100)
	h.write(-1, 101)
	entered := make(chan struct{}, 100)
	faults.Add(faultfs.Rule{Match: brokertest.SyncsRecords, Block: h.gate, Entered: entered, Err: syncErr})
	h.write(1, 102)
	<-entered
	return h
}

func (h *heldSync) write(acks int16, timestamp int64) {
	h.T.Helper()
	r := kafkatest.ProduceRequest("a", 0, acks, kafkatest.Batch(h.T, batch.None, kafkatest.NewRecord("k", fmt.Sprint(timestamp), timestamp)))
	if got := kafkatest.Do[*kmsg.ProduceResponse](h.c, 9, r).Topics[0].Partitions[0]; got.ErrorCode != 0 {
		h.T.Fatalf("produce: error %d", got.ErrorCode)
	}
}

// heldCall is a request that the test polls in place of a connection.
type heldCall struct {
	t       testing.TB
	request kmsg.Request
	reply   wire.Reply
	woken   chan struct{}
	// now is the time of every poll, so that no deadline passes unless the test says so.
	now time.Time
}

func (h *heldSync) call(ctx context.Context, version int16, r kmsg.Request, waits bool) *heldCall {
	h.T.Helper()
	r.SetVersion(version)
	c := &heldCall{t: h.T, request: r, woken: make(chan struct{}, 100)}
	wake := func() { c.woken <- struct{}{} }
	conn := &wire.ConnInfo{Remote: h.c.Conn.LocalAddr()}
	c.reply = h.Handle(ctx, &wire.Request{Key: r.Key(), Version: version, Body: r, Conn: conn, Wake: wake})
	c.now = time.Now()
	if pending := c.reply.Pending != nil; pending != waits {
		h.T.Fatalf("%+v: waits is %v, want %v", r, pending, waits)
	}
	return c
}

func (c *heldCall) poll() {
	if reply, ready := c.reply.Pending.Poll(c.now); ready {
		c.reply = reply
	}
}

func (c *heldCall) expire() {
	c.now = c.reply.Pending.Deadline()
	c.poll()
}

// want polls after each wake until the response is there, and compares its partition.
func (c *heldCall) want(want string) {
	c.t.Helper()
	for c.reply.Pending != nil {
		select {
		case <-c.woken:
			c.poll()
		case <-time.After(kafkatest.Timeout):
			c.t.Fatalf("%+v is not woken", c.request)
		}
	}
	if got := c.summary(); got != want {
		c.t.Errorf("%+v: %s, want %s", c.request, got, want)
	}
}

func (c *heldCall) summary() string {
	var out wire.Payload
	c.reply.Body.Encode(&out, c.request.GetVersion())
	resp := c.request.ResponseKind()
	flat, err := out.Flatten()
	brokertest.Must(c.t, err)
	brokertest.Must(c.t, resp.ReadFrom(flat))
	if r, ok := resp.(*kmsg.FetchResponse); ok {
		p := r.Topics[0].Partitions[0]
		return fmt.Sprintf("error %d end %d records %v", p.ErrorCode, p.HighWatermark, len(p.RecordBatches) > 0)
	}
	if r, ok := resp.(*kmsg.DeleteRecordsResponse); ok {
		p := r.Topics[0].Partitions[0]
		return fmt.Sprintf("error %d start %d", p.ErrorCode, p.LowWatermark)
	}
	p := resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
	if len(p.OldStyleOffsets) > 0 {
		p.Offset = p.OldStyleOffsets[0]
	}
	return fmt.Sprintf("error %d offset %d", p.ErrorCode, p.Offset)
}

func TestReadsWaitForAcknowledgedRecords(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		h := holdSync(t, nil)
		calls := map[*heldCall]string{}
		for isolation := range int8(2) {
			for version := range int16(12) {
				for at, offset := range map[int64]int{kafkatest.TimeLatest: 3, kafkatest.TimeMax: 2, 102: 2} {
					if at == kafkatest.TimeLatest || at > 0 && version > 0 || version >= 7 {
						r := kafkatest.ListOffsetsRequest("a", at, 0)
						r.IsolationLevel = isolation
						calls[h.call(t.Context(), version, r, true)] = fmt.Sprint("error 0 offset ", offset)
					}
				}
			}
			for version := range int16(19) {
				for _, offset := range []int64{0, 2, 3} {
					r := kafkatest.FetchRequest("a", 0, offset, 0)
					r.IsolationLevel, r.Topics[0].TopicID = isolation, h.part.Topic.ID
					calls[h.call(t.Context(), version, r, true)] = fmt.Sprint("error 0 end 3 records ", offset < 3)
				}
			}
		}
		longPoll := h.call(t.Context(), 12, kafkatest.FetchRequest("a", 0, 3, time.Hour), true)
		h.write(1, 103) // a later record is neither waited for nor visible
		h.gate <- struct{}{}
		for c, want := range calls {
			c.want(want)
		}
		longPoll.poll()
		h.release()
		longPoll.want("error 0 end 4 records true")
	})
}

func TestDeleteRecordsWaitsAndKeepsLaterRecords(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for _, offset := range []int64{-1, 3} {
			h := holdSync(t, nil)
			c := h.call(t.Context(), 2, kafkatest.DeleteRecordsRequest("a", 0, offset), true)
			h.release()
			h.write(-1, 103)
			c.want("error 0 start 3")
		}
	})
}

func TestRequestsThatNeedNoSync(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		h, ctx := holdSync(t, nil), t.Context()
		replica, backlog := kafkatest.ListOffsetsRequest("a", kafkatest.TimeLatest, 0), kafkatest.FetchRequest("a", 0, 0, 0)
		replica.ReplicaID, backlog.MaxBytes = 7, 1
		h.call(ctx, 7, replica, false).want("error 0 offset 3")
		h.call(ctx, 7, kafkatest.ListOffsetsRequest("a", kafkatest.TimeEarliest, 0), false).want("error 0 offset 0")
		h.call(ctx, 12, backlog, false).want("error 0 end 2 records true")
		h.call(ctx, 12, kafkatest.FetchRequest("a", 0, 4, 0), false).want("error 1 end -1 records false")
		h.call(ctx, 2, kafkatest.DeleteRecordsRequest("a", 0, 4), false).want("error 1 start -1")
		h.call(ctx, 2, kafkatest.DeleteRecordsRequest("a", 0, 1), false).want("error 0 start 1")

		// A record with acks=all is not acknowledged before its sync.
		unacknowledged := h.call(ctx, 9, kafkatest.ProduceRequest("a", 0, -1, kafkatest.Batch(t, batch.None, kafkatest.Record{})), true)
		defer unacknowledged.reply.Pending.Cancel()
		h.gate <- struct{}{}
		waittest.Until(t, func() error { return waittest.Equal(h.part.Log.HighWatermark(), 3) })
		h.call(ctx, 7, kafkatest.ListOffsetsRequest("a", kafkatest.TimeLatest, 0), false).want("error 0 offset 3")
		h.call(ctx, 12, kafkatest.FetchRequest("a", 0, 3, 0), false).want("error 0 end 3 records false")
	})
}

func TestSyncWaitEndsWithoutSync(t *testing.T) {
	for _, tc := range []struct {
		name         string
		syncErr      error
		list, delete int
		fetch        string
	}{
		{"failed", syscall.EIO, 56, 56, "error 56 end -1"},
		{"stuck", nil, 78, 7, "error 56 end -1"},
		{"shutdown", nil, 6, 6, "error 56 end -1"},
		{"not leader", nil, 6, 6, "error 6 end -1"},
		{"deleted", nil, 3, 3, "error 3 end -1"},
	} {
		brokertest.Subtest(t, tc.name, func(t testing.TB) {
			h := holdSync(t, tc.syncErr)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			calls := map[*heldCall]string{
				h.call(ctx, 7, kafkatest.ListOffsetsRequest("a", kafkatest.TimeLatest, 0), true): fmt.Sprintf("error %d offset -1", tc.list),
				h.call(ctx, 2, kafkatest.DeleteRecordsRequest("a", 0, 3), true):                  fmt.Sprintf("error %d start -1", tc.delete),
				h.call(ctx, 12, kafkatest.FetchRequest("a", 0, 2, 0), true):                      tc.fetch + " records false",
			}
			switch tc.name {
			case "failed":
				h.release()
			case "stuck":
				for c := range calls {
					c.expire()
				}
			case "shutdown":
				cancel()
				for c := range calls {
					c.poll()
				}
			case "not leader":
				h.Replicas().SetLeadership(h.part, &replica.Leadership{Leader: 7, Epoch: 1})
			case "deleted":
				r := kafkatest.DeleteTopicsRequest("a")
				h.c.Send(r)
				waittest.For(t, h.part.Topic.Deleted)
				h.release() // the log closes after its sync
				h.c.Receive(r, h.c.CorrelationID)
			}
			for c, want := range calls {
				c.want(want)
			}
			if start := h.part.Log.StartOffset(); start != 0 {
				t.Errorf("a failed DeleteRecords moved the log start to %d", start)
			}
		})
	}
}

func TestStuckSyncDelaysFetchesOnce(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		h, ctx := holdSync(t, nil), t.Context()
		first := h.call(ctx, 12, kafkatest.FetchRequest("a", 0, 0, time.Hour), true)
		first.expire()
		first.want("error 0 end 2 records true")
		h.call(ctx, 12, kafkatest.FetchRequest("a", 0, 0, 0), false).want("error 0 end 2 records true")
		list := h.call(ctx, 4, kafkatest.ListOffsetsRequest("a", kafkatest.TimeLatest, 0), true)
		list.expire()
		list.want("error 5 offset -1")

		h.write(1, 103)
		h.gate <- struct{}{}
		waittest.Until(t, func() error { return waittest.Equal(h.part.Log.HighWatermark(), 3) })
		again := h.call(ctx, 12, kafkatest.FetchRequest("a", 0, 3, 0), true)
		h.release()
		again.want("error 0 end 4 records true")
	})
}

func TestReadYourWritesOnSeveralPartitions(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.Start(t, t.TempDir(), "num.partitions", "3").Dial()
		c.AutoCreate("a")
		ends := make([]int64, 3)
		for i := range int32(30) {
			for _, partition := range []int32{i % 3, 2} {
				r := kafkatest.ProduceRequest("a", partition, 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
				r.SetVersion(9)
				c.Send(r)
				ends[partition]++
			}
			for n, p := range kafkatest.Do[*kmsg.ListOffsetsResponse](c, 7, kafkatest.ListOffsetsRequest("a", kafkatest.TimeLatest, 0, 1, 2)).Topics[0].Partitions {
				if int(p.Partition) != n || p.Offset != ends[n] {
					t.Fatalf("partition %d: %+v, want offset %d", n, p, ends[n])
				}
			}
		}
	})
}
