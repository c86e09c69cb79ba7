package fetch

import (
	"encoding/binary"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
	"gregor/log/batch"
	"gregor/log/vfs/faultfs"
)

func encodeOffset(offset int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(offset)) }

// nameAhead puts partition 0 of topic "a" into the next request, with a read offset.
func (c *client) nameAhead(claim, from int64) *client {
	c.name("a", 0, claim).UnknownTags.Set(protocol.ReadOffsetTag, encodeOffset(from))
	return c
}

// leadTwo returns a leader of two partitions of topic "a", and the first of them with some records. Broker 1 follows.
func leadTwo(t *testing.T, records int) (*leader, *replica.Partition) {
	b := newLeader(t)
	b.elect("a", 0, 1, 0, 1, 0, 1)
	p := b.partition("a", 0)
	for range records {
		must(t, write(p, nil))
	}
	return b, p
}

func (b *leader) stallSyncs() (release func()) {
	block := make(chan struct{})
	b.fs.Add(faultfs.Rule{Kind: faultfs.Sync, Block: block})
	release = sync.OnceFunc(func() {
		close(block)
		synctest.Wait()
	})
	b.t.Cleanup(release)
	return release
}

func wantFirstOffset(t *testing.T, resp *kmsg.FetchResponse, offset int64) {
	t.Helper()
	wantRecords(t, resp, 0)
	header, err := batch.ReadHeader(resp.Topics[0].Partitions[0].RecordBatches)
	if err != nil || header.BaseOffset != offset {
		t.Fatalf("the records begin at %d with error %v, want %d", header.BaseOffset, err, offset)
	}
}

func TestReadOffsetClaimsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, p := leadTwo(t, 4)
		c := b.newClient(17, 1)
		wantFirstOffset(t, c.nameAhead(1, 3).send(0).receive(), 3)
		if high := p.Log.HighWatermark(); high != 1 {
			t.Errorf("the high watermark is %d, want the fetch offset 1", high)
		}
		wantFirstOffset(t, c.send(0).receive(), 3) // the session remembers it
		c.name("a", 0, 2)
		wantFirstOffset(t, c.send(0).receive(), 2)
		wantFirstOffset(t, b.newClient(17, consumerID).nameAhead(0, 3).send(0).receive(), 0)
	})
}

func TestBadReadOffsetIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, p := leadTwo(t, 4)
		for _, value := range [][]byte{encodeOffset(1), encodeOffset(0), encodeOffset(-1), encodeOffset(5), {3}} {
			c := b.newClient(17, 1)
			c.name("a", 0, 2).UnknownTags.Set(protocol.ReadOffsetTag, value)
			got := c.send(time.Hour).receive().Topics[0].Partitions[0]
			if got.ErrorCode != kerr.OffsetOutOfRange.Code || p.Log.HighWatermark() != 0 {
				t.Errorf("read offset %x: error %d and high watermark %d", value, got.ErrorCode, p.Log.HighWatermark())
			}
		}
	})
}

func TestFetchAheadWaitsForRecordsOrTheLeadersSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, p := leadTwo(t, 1)
		release := b.stallSyncs()
		must(t, write(p, nil))
		c := b.newClient(17, 1)
		c.name("a", 1, 0) // stays idle
		if c.nameAhead(1, 2).send(time.Hour).receive() != nil {
			t.Fatal("a response came although the leader has nothing new")
		}
		must(t, write(p, nil))
		wantRecords(t, c.receive(), 0)

		c.request.MinBytes = 1 << 10
		if c.nameAhead(1, 3).send(time.Hour).receive() != nil {
			t.Fatal("a response came before the leader's sync")
		}
		release()
		wantRecords(t, c.receive())
		wantRecords(t, c.send(time.Hour).receive()) // the high watermark still waits for the follower

		c.name("a", 0, 3)
		if !c.send(time.Hour).waits() || p.Log.HighWatermark() != 3 {
			t.Errorf("after the confirmation: waiting is %t, high watermark %d", c.waits(), p.Log.HighWatermark())
		}
	})
}

func TestBacklogIsReportedOnlyOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, p := leadTwo(t, 2)
		want := func(what string, c *client, backlog bool) {
			t.Helper()
			if got := protocol.Tagged(&c.receive().UnknownTags, protocol.BacklogTag) != nil; got != backlog {
				t.Errorf("%s: the tag's presence is %t", what, got)
			}
		}
		c := b.newClient(17, 1)
		c.name("a", 0, 0)
		want("not asked for", c.send(0), false)

		c = b.newClient(17, 1)
		c.request.UnknownTags.Set(protocol.BacklogTag, []byte{1})
		c.name("a", 0, 0)
		want("full request", c.send(0), true)
		c.request.UnknownTags = kmsg.Tags{}
		c.name("a", 0, 1)
		want("incremental request", c.send(0), true)
		c.name("a", 0, 2)
		want("no records", c.send(0), false)
		c.send(time.Hour)
		must(t, write(p, nil))
		want("after a wait", c, false)
	})
}
