package zookeeper

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
	"gregor/compat/jars"
	"gregor/compat/peer"
)

const ourID = 2 // gregor's; that of Apache Kafka is 1

// pair is a cluster of two brokers: an Apache Kafka, which is its controller, and a gregor; or two gregors.
type pair struct {
	t       *testing.T
	zk      string
	version string
	kafka   *peer.Kafka
	other   *harness.Broker // in place of Kafka
	gregor  *harness.Broker
	have    map[string]int // records in topics
}

// TestObeys: with Apache Kafka as the controller gregor leads what it is told to, clients of either broker are sent to it for that, and what is deleted goes.
func TestObeys(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"3.9.1", "2.8.2"} {
		t.Run(version, func(t *testing.T) {
			if version == "2.8.2" {
				long.Only(t)
			}
			obeys(t, version)
		})
	}
}

func obeys(t *testing.T, version string) {
	p := &pair{t: t, zk: peer.ZooKeeper(t), version: version, have: map[string]int{}}
	p.kafka = p.startKafka(t.TempDir())
	p.gregor = harness.Start(t, harness.Config{Set: []string{"zookeeper.connect=" + p.zk, "broker.id=2", "zookeeper.session.timeout.ms=6000",
		"offsets.topic.num.partitions=4", "offsets.topic.replication.factor=1"}})
	p.create("mixed", 2, 1, 2)
	p.create("ours", 2, 2)
	p.leaders("mixed", 2, 1, 2)
	p.leaders("ours", 2, 2)
	p.use("mixed")
	p.use("ours")
	p.notForwarded()
	p.java("mixed")
	group := p.groupHere()
	p.commit(group, "mixed", 5)

	t.Log("kill -9 and a restart of gregor")
	p.gregor.Kill(t)
	p.gregor.Up(t)
	p.leaders("mixed", 2, 1, 2)
	p.leaders("ours", 2, 2)
	if got := p.committed(group, "mixed"); got != 5 {
		t.Errorf("committed offset is %d after the restart, want 5", got)
	}
	p.commit(group, "mixed", 6)
	p.use("mixed")

	t.Log("partitions are added, topics deleted and made again")
	p.grow("mixed", 4)
	p.use("mixed")
	p.remove("ours")
	p.create("ours", 2)
	p.leaders("ours", 2)
	p.have["ours"] = 0
	p.use("ours")

	t.Log("a topic with replicas on both")
	p.createAs("both", []int32{1, 2}, []int32{2, 1})
	p.leaders("both", 1, 2)
	p.use("both")
	p.inSync("both")

	t.Log("a restart of the controller")
	p.kafka.Stop(t)
	p.kafka = p.startKafka(p.kafka.Dir)
	p.leaders("mixed", p.owners("mixed")...)
	p.use("mixed")
	p.use("ours")
	p.inSync("both")
	p.use("both")
	if got := p.committed(group, "mixed"); got != 6 {
		t.Errorf("committed offset is %d after the restart of Kafka, want 6", got)
	}
}

func (p *pair) startKafka(dir string, settings ...string) *peer.Kafka {
	p.t.Helper()
	settings = append([]string{"zookeeper.session.timeout.ms=6000", "offsets.topic.num.partitions=4", "group.initial.rebalance.delay.ms=0"}, settings...)
	p.awaitUnregistered(settings)
	k := peer.StartOn(p.t, p.version, p.zk, dir, settings...)
	p.t.Cleanup(func() {
		if p.t.Failed() {
			p.t.Logf("end of what Kafka printed:\n%s", k.Output())
		}
	})
	awaitNode(p.t, p.zk, "/controller", true) // Kafka 2.8 listens before the election, which the next broker could then win
	return k
}

// first is broker 1, and its log directory.
func (p *pair) first() (b *harness.Broker, dir string) {
	if p.other != nil {
		return p.other, p.other.Dir()
	}
	return p.kafka.Broker, p.kafka.Dir
}

// seeds are each broker by itself.
func (p *pair) seeds() []string {
	first, _ := p.first()
	return []string{first.Addr(), p.gregor.Addr()}
}

func (p *pair) client(seed string, opts ...kgo.Opt) *kgo.Client {
	p.t.Helper()
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(seed), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.FetchMaxWait(500*time.Millisecond), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		p.t.Fatal(err)
	}
	return client
}

// create makes a topic whose partitions have one replica, on the given brokers.
func (p *pair) create(topic string, on ...int32) {
	p.t.Helper()
	replicas := make([][]int32, len(on))
	for i, id := range on {
		replicas[i] = []int32{id}
	}
	p.createAs(topic, replicas...)
}

func (p *pair) createAs(topic string, replicas ...[]int32) {
	p.t.Helper()
	r := kmsg.NewPtrCreateTopicsRequest()
	r.TimeoutMillis = 20000
	rt := kmsg.NewCreateTopicsRequestTopic()
	rt.Topic, rt.NumPartitions, rt.ReplicationFactor = topic, -1, -1
	for n, on := range replicas {
		a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		a.Partition, a.Replicas = int32(n), on
		rt.ReplicaAssignment = append(rt.ReplicaAssignment, a)
	}
	r.Topics = append(r.Topics, rt)
	client := p.client(p.seeds()[0])
	defer client.Close()
	poll.For(p.t, "creating "+topic, func(ctx context.Context) error {
		resp, err := r.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	})
}

// topic is what a broker tells of one.
func (p *pair) topic(ctx context.Context, seed, topic string) (kadm.TopicDetail, error) {
	client := p.client(seed)
	defer client.Close()
	all, err := kadm.NewClient(client).ListTopics(ctx, topic)
	if err != nil {
		return kadm.TopicDetail{}, err
	}
	return all[topic], all[topic].Err
}

// leaders waits until both brokers tell of the same leaders.
func (p *pair) leaders(topic string, want ...int32) {
	p.t.Helper()
	for _, seed := range p.seeds() {
		p.leadersAt(seed, topic, want...)
	}
}

// inSync waits until both brokers say that every partition of a topic has both in its ISR.
func (p *pair) inSync(topic string) {
	p.t.Helper()
	for _, seed := range p.seeds() {
		poll.For(p.t, fmt.Sprintf("in-sync replicas of %s at %s", topic, seed), func(ctx context.Context) error {
			detail, err := p.topic(ctx, seed, topic)
			for n, part := range detail.Partitions {
				if part.Leader < 0 || len(part.ISR) != 2 || len(part.OfflineReplicas) > 0 {
					err = fmt.Errorf("partition %d: leader %d, in sync %v, offline %v", n, part.Leader, part.ISR, part.OfflineReplicas)
				}
			}
			return err
		})
	}
}

// owners are the brokers that have a topic's partitions.
func (p *pair) owners(topic string) (leaders []int32) {
	p.t.Helper()
	detail, err := p.topic(p.t.Context(), p.gregor.Addr(), topic)
	if err != nil {
		p.t.Fatal(err)
	}
	for n := range detail.Partitions.Sorted() {
		leaders = append(leaders, detail.Partitions[int32(n)].Replicas[0])
	}
	return leaders
}

// use produces to all partitions of a topic through each broker, and reads all that there should be through each.
func (p *pair) use(topic string) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), patience)
	defer cancel()
	detail, err := p.topic(ctx, p.gregor.Addr(), topic)
	if err != nil {
		p.t.Fatalf("%s: %v", topic, err)
	}
	for _, seed := range p.seeds() {
		client := p.client(seed)
		var records []*kgo.Record
		for n := range 20 {
			records = append(records, &kgo.Record{Topic: topic, Partition: int32(n % len(detail.Partitions)), Value: fmt.Appendf(nil, "%d", n)})
		}
		if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
			p.t.Fatalf("producing to %s through %s: %v", topic, seed, err)
		}
		client.Close()
		p.have[topic] += len(records)
	}
	for _, seed := range p.seeds() {
		client := p.client(seed, kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		read := 0
		for read < p.have[topic] {
			fetches := client.PollFetches(ctx)
			if errs := fetches.Errors(); len(errs) > 0 {
				p.t.Fatalf("%s through %s: read %d of %d: %v", topic, seed, read, p.have[topic], errs)
			}
			read += fetches.NumRecords()
		}
		client.Close()
		if read != p.have[topic] {
			p.t.Errorf("%s through %s: read %d records, want %d", topic, seed, read, p.have[topic])
		}
	}
}

// java has Kafka's console producer write through Kafka, and its console consumer read everything through gregor.
func (p *pair) java(topic string) {
	p.t.Helper()
	lib, err := jars.Tools("3.9.1").Ensure(p.t.Context())
	if err != nil {
		p.t.Fatal(err)
	}
	write := jars.Java(p.t.Context(), lib+"/*", "kafka.tools.ConsoleProducer", "--bootstrap-server", p.seeds()[0], "--topic", topic, "--request-required-acks", "all",
		"--property", "parse.key=true", "--property", "key.separator=:")
	var in strings.Builder
	for n := range 100 {
		fmt.Fprintf(&in, "k%d:java %d\n", n, n)
	}
	write.Stdin = strings.NewReader(in.String())
	if out, err := write.CombinedOutput(); err != nil {
		p.t.Fatalf("console producer: %v\n%s", err, out)
	}
	p.have[topic] += 100
	read := jars.Java(p.t.Context(), lib+"/*", "org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", p.gregor.Addr(), "--topic", topic, "--from-beginning",
		"--max-messages", fmt.Sprint(p.have[topic]), "--timeout-ms", "30000")
	out, err := read.Output()
	if got := strings.Count(string(out), "java "); err != nil || got != 100 {
		p.t.Errorf("console consumer: %d lines of 100, %v\n%s", got, err, out)
	}
}

// groupHere finds a group that gregor coordinates, as both brokers say.
func (p *pair) groupHere() string {
	p.t.Helper()
	var group string
	for _, seed := range p.seeds() {
		client := p.client(seed)
		defer client.Close()
		poll.For(p.t, "coordinators at "+seed, func(ctx context.Context) error {
			for n := range 20 {
				if group != "" {
					n = 0
				}
				name := group
				if name == "" {
					name = fmt.Sprint("group-", n)
				}
				r := kmsg.NewPtrFindCoordinatorRequest()
				r.CoordinatorKey, r.CoordinatorKeys = name, []string{name}
				resp, err := r.RequestWith(ctx, client)
				if err != nil {
					return err
				}
				node, code := resp.NodeID, resp.ErrorCode
				if len(resp.Coordinators) == 1 {
					node, code = resp.Coordinators[0].NodeID, resp.Coordinators[0].ErrorCode
				}
				if err := kerr.ErrorForCode(code); err != nil {
					return err
				}
				if node == ourID {
					group = name
					return nil
				}
			}
			return fmt.Errorf("gregor coordinates nothing of 20 groups")
		})
	}
	return group
}

// commit commits an offset of partition 0, through Kafka.
func (p *pair) commit(group, topic string, at int64) {
	p.t.Helper()
	client := p.client(p.seeds()[0])
	defer client.Close()
	poll.For(p.t, "commit", func(ctx context.Context) error {
		var offsets kadm.Offsets
		offsets.AddOffset(topic, 0, at, -1)
		resp, err := kadm.NewClient(client).CommitOffsets(ctx, group, offsets)
		if err != nil {
			return err
		}
		return resp.Error()
	})
}

// committed reads it, through Kafka.
func (p *pair) committed(group, topic string) (at int64) {
	p.t.Helper()
	// OffsetFetch 10 of gregor answers with ids, which kadm may ask a Kafka 2.8.2 about, and that cannot say.
	client := p.client(p.seeds()[0], kgo.MaxVersions(kversion.V3_9_0()))
	defer client.Close()
	poll.For(p.t, "committed offsets", func(ctx context.Context) error {
		resp, err := kadm.NewClient(client).FetchOffsets(ctx, group)
		if err != nil {
			return err
		}
		o, _ := resp.Lookup(topic, 0)
		at = o.At
		return resp.Error()
	})
	return at
}

// grow adds partitions.
func (p *pair) grow(topic string, count int) {
	p.t.Helper()
	client := p.client(p.seeds()[0])
	defer client.Close()
	poll.For(p.t, "adding partitions", func(ctx context.Context) error {
		resp, err := kadm.NewClient(client).UpdatePartitions(ctx, count, topic)
		if err != nil {
			return err
		}
		return resp.Error()
	})
	poll.For(p.t, "new partitions at gregor", func(ctx context.Context) error {
		detail, err := p.topic(ctx, p.gregor.Addr(), topic)
		if err == nil && len(detail.Partitions) != count {
			err = fmt.Errorf("%d partitions", len(detail.Partitions))
		}
		return err
	})
	p.leaders(topic, p.owners(topic)...)
}

// remove deletes a topic through Kafka and waits until it is nowhere.
func (p *pair) remove(topic string) {
	p.t.Helper()
	client := p.client(p.seeds()[0])
	defer client.Close()
	ctx, cancel := context.WithTimeout(p.t.Context(), patience)
	defer cancel()
	if resp, err := kadm.NewClient(client).DeleteTopics(ctx, topic); err != nil || resp.Error() != nil {
		p.t.Fatalf("deleting %s: %v %v", topic, err, resp.Error())
	}
	p.gone(topic)
}

// gone waits until a topic is nowhere: not at the brokers, not in their directories, not marked in ZooKeeper.
func (p *pair) gone(topic string) {
	p.t.Helper()
	for _, seed := range p.seeds() {
		poll.For(p.t, "end of the topic at "+seed, func(ctx context.Context) error {
			if _, err := p.topic(ctx, seed, topic); err != kerr.UnknownTopicOrPartition {
				return fmt.Errorf("topic is there: %w", err)
			}
			return nil
		})
	}
	poll.For(p.t, "end of the directories", func(context.Context) error {
		left, err := filepath.Glob(filepath.Join(p.gregor.Dir(), topic+"-[0-9]"))
		_, dir := p.first()
		of, _ := filepath.Glob(filepath.Join(dir, topic+"-[0-9]"))
		left = append(left, of...)
		if len(left) > 0 {
			err = fmt.Errorf("%v", left)
		}
		return err
	})
	awaitNode(p.t, p.zk, "/admin/delete_topics/"+topic, false)
}
