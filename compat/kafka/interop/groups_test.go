package interop

import (
	"context"
	"fmt"
	"testing"
	"time"

	"gregor/compat/harness"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	offsetsTopic      = "__consumer_offsets"
	offsetsPartitions = 7
	groupTopic        = "of-groups"
)

// makeGroups makes the topic, two groups that only commit and one that had a member.
func makeGroups(t *testing.T, b *harness.Broker) {
	t.Helper()
	b.Create(t, partitions, nil, groupTopic)
	adm := kadm.NewClient(b.Client(t))
	for i, name := range []string{"first", "second"} {
		commitGroup(t, adm, name, int64(10*i))
	}
	joinAndLeave(t, b, "with members")
}

func commitGroup(t *testing.T, adm *kadm.Client, name string, from int64) {
	t.Helper()
	var all kadm.Offsets
	for p := range int32(partitions) {
		all.Add(kadm.Offset{Topic: groupTopic, Partition: p, At: from + int64(p), LeaderEpoch: -1, Metadata: fmt.Sprint("note ", p)})
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := adm.CommitAllOffsets(ctx, name, all); err != nil {
		t.Fatalf("commit of %s: %v", name, err)
	}
}

// joinAndLeave is a member that reads one record, commits it and leaves.
func joinAndLeave(t *testing.T, b *harness.Broker, group string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := b.Client(t).ProduceSync(ctx, &kgo.Record{Topic: groupTopic, Value: []byte("x")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	cl := b.Client(t, kgo.ConsumerGroup(group), kgo.ConsumeTopics(groupTopic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit())
	fetches := cl.PollFetches(ctx)
	if err := fetches.Err(); err != nil {
		t.Fatal(err)
	}
	if err := cl.CommitRecords(ctx, fetches.Records()...); err != nil {
		t.Fatal(err)
	}
	cl.Close()
}

// checkGroups looks at what makeGroups made on the other side, and goes on.
func checkGroups(t *testing.T, b *harness.Broker) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	adm := kadm.NewClient(b.Client(t))
	for i, name := range []string{"first", "second"} {
		got, err := adm.FetchOffsets(ctx, name)
		if err != nil {
			t.Fatal(err)
		}
		for p := range int32(partitions) {
			if o, _ := got.Lookup(groupTopic, p); o.Err != nil || o.At != int64(10*i)+int64(p) || o.Metadata != fmt.Sprint("note ", p) {
				t.Errorf("%s, partition %d: %+v", name, p, o)
			}
		}
	}
	d, err := adm.DescribeGroups(ctx, "with members", "first")
	if err != nil {
		t.Fatal(err)
	}
	if g := d["with members"]; g.State != "Empty" || g.ProtocolType != "consumer" || len(g.Members) > 0 {
		t.Errorf("the group that had a member: %+v", g)
	}
	if g := d["first"]; g.State != "Empty" || g.ProtocolType != "" {
		t.Errorf("the group that only commits: %+v", g)
	}
	got, err := adm.FetchOffsets(ctx, "with members")
	if err != nil {
		t.Fatal(err)
	}
	if o, _ := got.Lookup(groupTopic, 0); o.At != 1 {
		t.Errorf("the member committed 1, the offset is %+v", o)
	}
	commitGroup(t, adm, "first", 100)
	joinAndLeave(t, b, "new here")
}
