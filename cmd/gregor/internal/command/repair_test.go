package command_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/command/repair"
	"gregor/cmd/gregor/internal/command/scrub"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol"
)

// create creates a topic with one partition.
func (c *threeNodes) create(name, segmentBytes string, replicas ...int32) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: name, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
		Configs: []kmsg.CreateTopicsRequestTopicConfig{
			{Name: "segment.bytes", Value: &segmentBytes}, {Name: "min.insync.replicas", Value: new("1")},
		},
	}}
	resp, err := req.RequestWith(c.t.Context(), c.Client)
	clitest.Check(c.t, err)
	clitest.Check(c.t, kerr.ErrorForCode(resp.Topics[0].ErrorCode))
}

func (c *threeNodes) produce(topic string, values ...string) {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	for _, value := range values {
		clitest.Check(c.t, c.Client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	}
}

// wantValues adds a last record, and checks that exactly these come before it.
func (c *threeNodes) wantValues(topic string, want ...string) {
	c.t.Helper()
	c.produce(topic, "end")
	consumer, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs...), kgo.ConsumeTopics(topic))
	clitest.Check(c.t, err)
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	var got []string
	for !slices.Contains(got, "end") && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, append(want, "end")) {
		c.t.Errorf("%s has %q, want %q", topic, got, want)
	}
}

// load produces numbers until the returned function is called, which returns them.
func (c *threeNodes) load(topic string) (stop func() []string) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var sent []string
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-tick {
			value := fmt.Sprint(len(sent))
			sent = append(sent, value)
			c.Client.Produce(c.t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}, nil)
		}
	})
	return func() []string {
		cancel()
		running.Wait()
		return sent
	}
}

func (c *threeNodes) segment(topic string, base int) string {
	return filepath.Join(c.Dirs[2], topic+"-0", fmt.Sprintf("%020d.log", base))
}

func onlyItem(t *testing.T, gregor clitest.Command, args ...string) protocol.RepairItem {
	t.Helper()
	var list struct{ Items []protocol.RepairItem }
	clitest.Check(t, json.Unmarshal([]byte(gregor.Output(append(args, "--format=json")...)), &list))
	if len(list.Items) != 1 {
		t.Fatalf("%q lists %+v", args, list.Items)
	}
	return list.Items[0]
}

func TestRepairOnThreeNodesUnderLoad(t *testing.T) {
	t.Parallel()
	c := startThreeNodes(t)
	flags := []string{"-b", c.Addrs[0]}
	gregor := clitest.Command{T: t, Build: repairCommand, Flags: flags}
	c.create("load", "1048576", 1, 2, 3)
	topics := map[string][]int32{"gap": {3}, "gap2": {3}, "trim": {3}, "cut": {3}, "last": {3, 2}, "elect": {3, 2}}
	for name, replicas := range topics {
		c.create(name, "100", replicas...) // a segment for each record
		c.produce(name, "first", "second", "third")
	}
	stopLoad := c.load("load")
	gregor.Prints("Nothing waits for a decision")
	gregor.Fails("is not an item", "../gap-0", "delete")
	gregor.Fails("--topic is empty", "set_aside", "delete", "--topic=")

	c.Stop(2)
	awaitText(t, gregor.Run, "the list is not complete")
	gregor.Fails("broker 2 may have more to repair")
	c.produce("last", "fourth")
	c.produce("elect", "fourth")
	c.Stop(3)
	for _, topic := range []string{"gap", "gap2", "last", "elect"} {
		clitest.Check(t, os.Remove(c.segment(topic, 1)))
	}
	for _, topic := range []string{"trim", "cut"} {
		data, err := os.ReadFile(c.segment(topic, 1))
		clitest.Check(t, err)
		data = bytes.Replace(data, []byte("second"), []byte("broken"), 1)
		clitest.Check(t, os.WriteFile(c.segment(topic, 1), data, 0o644))
	}
	c.Start(2, 3)
	c.await("all brokers, and two partitions without a leader", func(cluster *topology.Cluster) bool {
		offline := slices.DeleteFunc(cluster.Partitions, func(p topology.Partition) bool { return p.Leader >= 0 })
		return len(cluster.Running()) == 3 && len(offline) == 2
	})

	awaitText(t, gregor.Run, "on all replicas", "missing_offsets", "--topic=last")
	last := onlyItem(t, gregor, "missing_offsets", "--topic=last")
	gregor.Prints("gregor repair "+last.ID+" accept -b "+c.Addrs[0], last.ID)
	gregor.Fails("choose accept", last.ID, "delete")
	gregor.Previews(last.ID, "accept")
	gregor.Prints("Done for 1 item", last.ID, "accept")
	gregor.Fails("is not listed", last.ID, "accept")
	c.wantValues("last", "first", "third", "fourth")

	gregor.Prints("Elected 1 leader", onlyItem(t, gregor, "offline_partitions", "--topic=elect").ID, "elect")
	c.wantValues("elect", "first", "second", "third")
	awaitText(t, gregor.Run, "-stray", "set_aside", "--topic=elect")
	awaitText(t, gregor.Run, `value="fourth"`, "set_aside", "print", "--topic=elect")
	gregor.Prints("Done for 1 item", "set_aside", "delete", "--topic=elect")
	awaitText(t, gregor.Run, "Done for 1 item", "records_lost", "accept", "--topic=elect")

	gregor.Prints("Done for 2 items", "missing_offsets", "accept")
	c.wantValues("gap", "first", "third")

	for _, topic := range []string{"trim", "cut"} {
		clitest.Command{T: t, Build: scrub.Command, Flags: flags}.Fails("", topic)
	}
	gregor.Prints("before offset 2", "damaged_segment", "trim", "--topic=trim")
	c.wantValues("trim", "third")
	gregor.Prints("Restart the broker", "damaged_segment", "salvage", "--topic=cut")
	c.Stop(3)
	c.Start(3)
	awaitText(t, gregor.Run, "offsets 1 to 1 are missing", "missing_offsets", "accept", "--topic=cut")
	c.wantValues("cut", "first", "third")
	if item := onlyItem(t, gregor, "--topic=cut"); !strings.HasSuffix(item.Path, ".damaged") {
		t.Errorf("what is left is %+v", item)
	}
	gregor.Output("set_aside", "delete")
	awaitText(t, gregor.Run, "Nothing waits for a decision")
	c.wantValues("gap2", "first", "third")
	c.wantValues("load", stopLoad()...)
}

// noSettings keeps "gregor repair" on the running cluster.
type noSettings struct{ repair.Settings }

func (noSettings) AddFlags(*cobra.Command) {}
func (noSettings) Given() bool             { return false }

func repairCommand(streams terminal.Streams) *cobra.Command {
	return repair.Command(streams, noSettings{})
}
