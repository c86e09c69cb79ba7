package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/compat/deps"
	"gregor/compat/harness"
	"gregor/compat/internal/poll"
	"gregor/compat/internal/proxy"
	"gregor/internal/meta"
)

// twins are a cluster of two gregors, brokers 1 and 2.
type twins struct {
	pair
	tree    *zk.Conn
	root    string
	proxies [3]*proxy.Proxy // of each broker, to ZooKeeper
}

func startTwins(t *testing.T, address string, session time.Duration) *twins {
	t.Helper()
	w := &twins{pair: pair{t: t, zk: address, have: map[string]int{}}}
	w.tree, w.root = connect(t, address)
	start := func(id int) *harness.Broker {
		w.proxies[id] = proxy.Start(t, strings.TrimSuffix(address, w.root))
		return harness.Start(t, harness.Config{Set: onZooKeeper(w.proxies[id].Addr+w.root, id, fmt.Sprint("zookeeper.session.timeout.ms=", session.Milliseconds()))})
	}
	w.other, w.gregor = start(1), start(2)
	return w
}

// broker is one of them.
func (w *twins) broker(id int32) *harness.Broker {
	if id == 1 {
		return w.other
	}
	return w.gregor
}

// node waits for a node and returns it.
func (w *twins) node(path string) (data []byte) {
	w.t.Helper()
	poll.For(w.t, path, func(context.Context) (err error) {
		data, _, err = w.tree.Get(w.root + path)
		return err
	})
	return data
}

// seat is who has it, and the epoch of that.
func (w *twins) seat() (id, epoch int32) {
	w.t.Helper()
	holder, err := meta.DecodeController(w.node(meta.ControllerPath))
	if err == nil {
		epoch, err = meta.DecodeEpoch(w.node(meta.ControllerEpochPath))
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return holder.Broker, epoch
}

// state is what ZooKeeper has of a partition.
func (w *twins) state(topic string, n int32) meta.PartitionState {
	w.t.Helper()
	s, err := meta.DecodePartitionState(w.node(meta.PartitionStatePath(topic, n)))
	if err != nil {
		w.t.Fatal(err)
	}
	return s
}

// ask sends one request to one broker, once. Topics are named in these versions.
func (w *twins) ask(id int32, req kmsg.Request) kmsg.Response {
	w.t.Helper()
	client := w.client(w.broker(id).Addr(), kgo.MaxVersions(kversion.V3_0_0()))
	defer client.Close()
	resp, err := client.SeedBrokers()[0].Request(w.t.Context(), req)
	if err != nil {
		w.t.Fatalf("%s to broker %d: %v", kmsg.NameForKey(req.Key()), id, err)
	}
	return resp
}

// testTwo: two gregors share the topics of a cluster, what is asked of the wrong one is refused as by Kafka, and each follows what the other was told.
func testTwo(t *testing.T, zk string) {
	w := startTwins(t, zk, 20*time.Second)
	first, epoch := w.seat()
	w.controller(first)
	if first != 1 || epoch != 1 {
		t.Errorf("the controller is %d with epoch %d, want the broker that was there first", first, epoch)
	}
	w.spread()
	w.create("each", 1, 2, 2, 1)
	w.leaders("each", 1, 2, 2, 1)
	w.use("each")
	w.kcat("each")

	w.refusals(3 - first)
	w.coordinators()
	w.transactions("each")
	w.follow()

	t.Log("partitions are added, topics deleted and made again")
	w.grow("each", 6)
	w.use("each")
	w.directories("each")
	w.remove("each")
	w.create("each", 2, 1)
	w.leaders("each", 2, 1)
	w.have["each"] = 0
	w.use("each")
	w.directories("each")
	w.deaf(3 - first)
}

// deaf: a broker that does not reach ZooKeeper for a while, within its session, is told of topics whose configurations it must read there.
func (w *twins) deaf(id int32) {
	w.t.Helper()
	w.proxies[id].SetCut(true)
	w.createAs("told-meanwhile", []int32{1}, []int32{2})
	poll.For(w.t, "the topic's leader at the controller", func(ctx context.Context) error {
		_, err := w.topic(ctx, w.broker(3-id).Addr(), "told-meanwhile")
		return err
	})
	time.Sleep(7 * time.Second) // longer than a broker waits for one answer of ZooKeeper
	w.proxies[id].SetCut(false)
	w.leaders("told-meanwhile", 1, 2)
	w.use("told-meanwhile")
}

// spread: partitions of topics that nobody assigns are on both, half and half.
func (w *twins) spread() {
	w.t.Helper()
	for _, id := range []int32{1, 2} { // which asks the controller
		topic := fmt.Sprint("anywhere-", id)
		w.broker(id).Create(w.t, 6, nil, topic)
		on := map[int32]int{}
		for n := range int32(6) {
			on[w.state(topic, n).Leader]++
		}
		if on[1] != 3 || on[2] != 3 {
			w.t.Errorf("leaders of %s by broker: %v", topic, on)
		}
		w.use(topic)
	}
}

// kcat writes through one broker and reads all that there is through the other, by an implementation that shares nothing with the others.
func (w *twins) kcat(topic string) {
	w.t.Helper()
	path, err := deps.Kcat(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	write := exec.CommandContext(w.t.Context(), path, "-b", w.broker(2).Addr(), "-P", "-t", topic, "-X", "acks=all", "-K", ":")
	var in strings.Builder
	for n := range 100 {
		fmt.Fprintf(&in, "k%d:kcat %d\n", n, n)
	}
	write.Stdin = strings.NewReader(in.String())
	if out, err := write.CombinedOutput(); err != nil {
		w.t.Fatalf("kcat -P: %v\n%s", err, out)
	}
	w.have[topic] += 100
	out, err := exec.CommandContext(w.t.Context(), path, "-b", w.broker(1).Addr(), "-C", "-t", topic, "-o", "beginning", "-e", "-q").Output()
	if lines := strings.Count(string(out), "\n"); err != nil || lines != w.have[topic] || strings.Count(string(out), "kcat ") != 100 {
		w.t.Errorf("kcat -C: %d lines, want %d, %v", lines, w.have[topic], err)
	}
}

// directories: each broker has those of the partitions that it leads, and no others.
func (w *twins) directories(topic string) {
	w.t.Helper()
	poll.For(w.t, "directories of "+topic, func(ctx context.Context) error {
		detail, err := w.topic(ctx, w.broker(1).Addr(), topic)
		if err != nil {
			return err
		}
		for _, id := range []int32{1, 2} {
			var want []string
			for _, part := range detail.Partitions.Sorted() {
				if part.Leader == id {
					want = append(want, filepath.Join(w.broker(id).Dir(), fmt.Sprint(topic, "-", part.Partition)))
				}
			}
			got, err := filepath.Glob(filepath.Join(w.broker(id).Dir(), topic+"-[0-9]"))
			if err != nil || !slices.Equal(got, want) {
				return fmt.Errorf("broker %d has %v, %v; want %v", id, got, err, want)
			}
		}
		return nil
	})
}

// coordinated finds a name whose coordinator is one of the brokers, as both say.
func (w *twins) coordinated(kind int8, id int32) (name string) {
	w.t.Helper()
	poll.For(w.t, "coordinators", func(context.Context) error {
		for n := range 30 {
			name = fmt.Sprint("name-", n)
			r := kmsg.NewPtrFindCoordinatorRequest()
			r.CoordinatorType, r.CoordinatorKeys = kind, []string{name}
			one := w.ask(1, r).(*kmsg.FindCoordinatorResponse).Coordinators[0]
			two := w.ask(2, r).(*kmsg.FindCoordinatorResponse).Coordinators[0]
			if one.ErrorCode != 0 || two.ErrorCode != 0 || one.NodeID != two.NodeID {
				return fmt.Errorf("%s: broker 1 says %+v, broker 2 %+v", name, one, two)
			}
			if one.NodeID == id {
				return nil
			}
		}
		return fmt.Errorf("broker %d coordinates none of 30 names", id)
	})
	return name
}

// coordinators: groups of either broker, by way of either.
func (w *twins) coordinators() {
	w.t.Helper()
	var groups []string
	for at, id := range []int32{1, 2} {
		group := w.coordinated(0, id)
		w.commit(group, "each", int64(at+5))
		if got := w.committed(group, "each"); got != int64(at+5) {
			w.t.Errorf("%s is at %d", group, got)
		}
		listed := w.ask(id, kmsg.NewPtrListGroupsRequest()).(*kmsg.ListGroupsResponse).Groups
		if !slices.ContainsFunc(listed, func(g kmsg.ListGroupsResponseGroup) bool { return g.Group == group }) {
			w.t.Errorf("broker %d lists %+v, want %s", id, listed, group)
		}
		groups = append(groups, group)
	}
	for _, seed := range w.seeds() {
		client := w.client(seed)
		admin := kadm.NewClient(client)
		listed, err := admin.ListGroups(w.t.Context())
		if err != nil || !slices.Contains(listed.Groups(), groups[0]) || !slices.Contains(listed.Groups(), groups[1]) {
			w.t.Errorf("groups at %s: %v, %v", seed, listed.Groups(), err)
		}
		all, err := admin.DescribeGroups(w.t.Context(), groups...)
		if err != nil || len(all) != 2 || all.Error() != nil {
			w.t.Errorf("groups at %s: %v, %v", seed, all, err)
		}
		client.Close()
	}
}

// transactions of either broker over partitions of both, with offsets of groups of both.
func (w *twins) transactions(topic string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	for _, id := range []int32{1, 2} {
		producer := w.client(w.broker(3-id).Addr(), kgo.TransactionalID(w.coordinated(1, id)))
		for _, commit := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
			err := producer.BeginTransaction()
			for n := range int32(4) {
				err = errors.Join(err, producer.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: n, Value: fmt.Append(nil, bool(commit))}).FirstErr())
			}
			if err = errors.Join(err, producer.EndTransaction(ctx, commit)); err != nil {
				w.t.Fatalf("transaction of a coordinator on %d: %v", id, err)
			}
		}
		producer.Close()
	}
	w.have[topic] += 2 * 3 * 4
	client := w.client(w.seeds()[0], kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer client.Close()
	for want, read, aborted := w.have[topic]-2*4, 0, 0; read < want; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			w.t.Fatalf("read_committed: %d of %d records: %v", read, want, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			read++
			if string(r.Value) == "false" {
				aborted++
			}
		})
		if aborted > 0 || read > want {
			w.t.Fatalf("read_committed: %d of %d records, %d aborted ones", read, want, aborted)
		}
	}
}

// follow: what one broker was told is in force at the other.
func (w *twins) follow() {
	w.t.Helper()
	w.create("limited", 1, 2)
	for _, id := range []int32{1, 2} {
		value := fmt.Sprint(2000 + id)
		w.alter(id, kmsg.ConfigResourceTypeTopic, "limited", "max.message.bytes", value)
		w.alter(id, kmsg.ConfigResourceTypeBroker, "", "log.segment.bytes", fmt.Sprint(100_000_000+id))
		w.described(3-id, kmsg.ConfigResourceTypeTopic, "limited", "max.message.bytes", value)
		w.described(3-id, kmsg.ConfigResourceTypeBroker, fmt.Sprint(3-id), "log.segment.bytes", fmt.Sprint(100_000_000+id))
		client := w.client(w.broker(id).Addr(), kgo.ProducerBatchCompression(kgo.NoCompression()))
		err := client.ProduceSync(w.t.Context(), &kgo.Record{Topic: "limited", Partition: 2 - id, Value: make([]byte, 3000)}).FirstErr()
		client.Close()
		if !errors.Is(err, kerr.MessageTooLarge) {
			w.t.Errorf("what the topic's configuration forbids on broker %d: %v", 3-id, err)
		}
		w.limits(id)
	}
	w.scram()
}

func (w *twins) alter(at int32, kind kmsg.ConfigResourceType, name, key, value string) {
	w.t.Helper()
	r := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kind, ResourceName: name, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}}}}
	if res := w.ask(at, r).(*kmsg.IncrementalAlterConfigsResponse).Resources[0]; res.ErrorCode != 0 {
		w.t.Errorf("%s of %q at broker %d: code %d, %v", key, name, at, res.ErrorCode, res.ErrorMessage)
	}
}

func (w *twins) described(at int32, kind kmsg.ConfigResourceType, name, key, want string) {
	w.t.Helper()
	r := kmsg.NewPtrDescribeConfigsRequest()
	r.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: []string{key}}}
	poll.For(w.t, fmt.Sprintf("%s of %q at broker %d", key, name, at), func(context.Context) error {
		res := w.ask(at, r).(*kmsg.DescribeConfigsResponse).Resources[0]
		if res.ErrorCode != 0 || len(res.Configs) != 1 || *res.Configs[0].Value != want {
			return fmt.Errorf("%+v, want %s", res, want)
		}
		return nil
	})
}

// limits: a quota that one broker was asked for is known to the other, and one that the other took away is gone.
func (w *twins) limits(id int32) {
	w.t.Helper()
	set := func(at int32, op kmsg.AlterClientQuotasRequestEntryOp) {
		w.t.Helper()
		user := "ann"
		r := kmsg.NewPtrAlterClientQuotasRequest()
		r.Entries = []kmsg.AlterClientQuotasRequestEntry{{Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &user}}, Ops: []kmsg.AlterClientQuotasRequestEntryOp{op}}}
		if e := w.ask(at, r).(*kmsg.AlterClientQuotasResponse).Entries[0]; e.ErrorCode != 0 {
			w.t.Errorf("quota at broker %d: %+v", at, e)
		}
	}
	known := func(at int32, want string) {
		w.t.Helper()
		poll.For(w.t, fmt.Sprint("quotas at broker ", at), func(context.Context) error {
			if got := fmt.Sprint(w.ask(at, kmsg.NewPtrDescribeClientQuotasRequest()).(*kmsg.DescribeClientQuotasResponse).Entries); !strings.Contains(got, want) {
				return fmt.Errorf("%s, want %q", got, want)
			}
			return nil
		})
	}
	set(id, kmsg.AlterClientQuotasRequestEntryOp{Key: "producer_byte_rate", Value: 123_456})
	known(3-id, "123456")
	set(3-id, kmsg.AlterClientQuotasRequestEntryOp{Key: "producer_byte_rate", Remove: true})
	known(id, "[]")
}

// scram: a credential that the controller was given is known to both.
func (w *twins) scram() {
	w.t.Helper()
	client := w.client(w.seeds()[1])
	defer client.Close()
	admin := kadm.NewClient(client)
	res, err := admin.AlterUserSCRAMs(w.t.Context(), nil, []kadm.UpsertSCRAM{{User: "ann", Mechanism: kadm.ScramSha256, Iterations: 5000, Password: "secret"}})
	if err != nil || res.Error() != nil {
		w.t.Fatalf("a SCRAM credential: %v %v", err, res.Error())
	}
	for _, id := range []int32{1, 2} {
		poll.For(w.t, fmt.Sprint("credentials at broker ", id), func(context.Context) error {
			got := w.ask(id, kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()).(*kmsg.DescribeUserSCRAMCredentialsResponse).Results
			if len(got) != 1 || got[0].User != "ann" || len(got[0].CredentialInfos) != 1 || got[0].CredentialInfos[0].Iterations != 5000 {
				return fmt.Errorf("%+v", got)
			}
			return nil
		})
	}
}
