package command_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/internal/testkit/waittest"
)

// The beginnings of command lines for kafkaTools.
const (
	topicsTool   = "kafka-topics --bootstrap-server @ "
	configsTool  = "kafka-configs --bootstrap-server @ "
	groupsTool   = "kafka-consumer-groups --bootstrap-server @ "
	producerTool = "kafka-console-producer --bootstrap-server @ "
	consumerTool = "kafka-console-consumer --bootstrap-server @ "
)

// warns checks that a command succeeds with a warning, or with none if want is empty.
func (k kafkaTools) warns(line, want string) {
	k.t.Helper()
	status, _, errOut := k.run(line)
	if status != 0 || strings.Contains(errOut, "warning") != (want != "") || !strings.Contains(errOut, want) {
		k.t.Errorf("%s: status %d, errors %q, want the warning %q", line, status, errOut, want)
	}
}

func TestKafkaToolsRefuseWhatTheyWouldLeaveOut(t *testing.T) {
	b := embedtest.StartBroker(t)
	b.CreateTopic("a", 1)
	k := kafkaTools{t, b.Addr()}
	const read, write = consumerTool + "--timeout-ms 1 ", producerTool + "--topic a "
	inFile := clitest.WriteFile(t, "group.id=h")
	reference := clitest.WriteFile(t, "config.providers=env\ngroup.id=${env:GROUP}")
	for line, want := range map[string]string{
		topicsTool + "--create --topic x --topic y":                                "--topic is given twice",
		topicsTool + "--create --topic x --partitions 1 --partitions 2":            "--partitions is given twice",
		topicsTool + "--create --topic x --list":                                   "exactly one of",
		topicsTool + "--list --under-replicated-partitions":                        "--under-replicated-partitions needs --describe",
		topicsTool + "--describe --topic a --config retention.ms=1":                "--config needs --create",
		topicsTool + "--describe --topic a --partitions 3":                         "--partitions needs --create or --alter",
		topicsTool + "--describe --topics-with-overrides --unavailable-partitions": "cannot be used with",

		configsTool + "--describe --entity-type topics --entity-name=":                                        "name the topic",
		configsTool + "--alter --user u --add-config producer_byte_rate=1 --delete-config producer_byte_rate": "choose one",

		groupsTool + "--list --group g":                    "--group needs --describe",
		groupsTool + "--list --members":                    "--members needs --describe",
		groupsTool + "--list --state Stabel":               "did you mean Stable?",
		groupsTool + "--describe --group g --topic a":      "--topic needs --reset-offsets",
		groupsTool + "--describe --group g --state Stable": "use --list --state",

		write + "--request-required-acks 1 --producer-property enable.idempotence=true": "needs acks=all",
		write + "--topic b": "--topic is given twice",
		write + "--property parse.headers=true --property headers.separator=:":      "must differ",
		write + "--property parse.headers=true --property headers.separator=(?=a)":  "regular expression",
		write + "--producer-property max.request.size=100 < a line of twenty bytes": "raise max.request.size",
		write + "--producer-property transactional.id=t":                            "transactional.id",

		read + "--topic a --group=":                                                            "--group is empty",
		read + "--topic a --group g --consumer-property group.id=h":                            "leave one out",
		read + "--topic a --consumer-property group.id=g --consumer.config " + inFile:          "leave one out",
		read + "--topic a --consumer.config " + reference:                                      "group.id refers to a config provider",
		read + "--topic a --from-beginning --consumer-property auto.offset.reset=latest":       "leave one out",
		read + "--topic a --consumer-property group.protocol=share":                            "classic or consumer",
		read + "--topic a --group g --consumer-property partition.assignment.strategy=x":       "RangeAssignor",
		read + "--include .* --consumer-property exclude.internal.topics=false":                "--topic",
		read + "--topic a --formatter com.example.DefaultMessageFormatter":                     "--formatter",
		read + "--topic a --partition 0 --offset 9 --consumer-property auto.offset.reset=none": "is outside",

		"kafka-storage format -t ID -c FILE --feature group.version=0": "group.coordinator.rebalance.protocols",
	} {
		k.fails(line, want)
	}
	k.prints(topicsTool+"--list --exclude-internal", "a")
}

func TestKafkaToolsNameSettingsWithoutEffect(t *testing.T) {
	k := kafkaTools{t, embedtest.StartBroker(t).Addr()}
	shared := clitest.WriteFile(t, "security.protocol=PLAINTEXT\nclient.dns.lookup=use_all_dns_ips\nacks=all\nlinger.ms=5\n"+
		"session.timeout.ms=45000\nauto.offset.reset=earliest\nkey.serializer=x\nschema.registry.url=http://localhost:8081")
	for _, line := range []string{
		topicsTool + "--create --topic a --topic a --if-not-exists --force --command-config " + shared,
		topicsTool + "--list --if-exists --command-config " + clitest.WriteFile(t, "transactional.id=t"),
		producerTool + "--topic a --sync --batch-size 1 --timeout 5 --producer.config " + shared + " < x",
		consumerTool + "--topic a --max-messages 1 --consumer-property fetch.min.bytes=1 --consumer.config " + shared,
		"kafka-storage format -t ID -c FILE --standalone --ignore-formatted",
	} {
		k.warns(line, "")
	}
	k.warns(producerTool+"--topic a --producer-property ack=1", "ack has no effect, because Kafka's clients have no such setting; did you mean acks?")
	k.warns(consumerTool+"--topic a --timeout-ms 1 --consumer-property print.key=true", "print.key has no effect")
	k.warns("kafka-storage format -t ID -c FILE --release-version 3.9", "--release-version has no effect")
	// The rest of a password that was broken over two lines looks like a key.
	broken := topicsTool + "--list --command-config " + clitest.WriteFile(t, "acks=1\ns3cret")
	k.warns(broken, "line 2 has no effect")
	if _, _, errOut := k.run(broken); strings.Contains(errOut, "s3cret") {
		t.Errorf("the warning shows the line: %s", errOut)
	}
}

func TestKafkaToolsWriteAndReadAsKafkasDo(t *testing.T) {
	b := embedtest.StartBroker(t)
	k := kafkaTools{t, b.Addr()}
	k.prints(producerTool+"--topic a < 0\r1\r\n2\n3\xe2\x82x\xff", "")
	const partition = consumerTool + "--topic a --partition 0 "
	k.prints(partition+"--offset 3 --max-messages 1 --value-deserializer StringDeserializer", "3\ufffdx\ufffd")
	k.prints(partition+"--timeout-ms 300 --consumer-property auto.offset.reset=earliest", "")
	k.warns(partition+"--timeout-ms 1 --consumer-property auto.offset.reset=earliest", "unless you add --from-beginning")
	k.prints(partition+"--from-beginning --max-messages 1 --consumer-property auto.offset.reset=earliest", "0")
	k.prints(partition+"--offset 9 --timeout-ms 20000 --max-messages 1 --consumer-property auto.offset.reset=earliest", "0")
	k.prints(partition+"--from-beginning --timeout-ms 300 --max-messages -2", "")
	k.prints(partition+"--from-beginning --max-messages 1 --property print.value=false --property line.separator=;", "")

	var start kadm.Offsets
	start.AddOffset("a", 0, 2, -1)
	_, err := kadm.NewClient(b.Client()).DeleteRecords(t.Context(), start)
	clitest.Check(t, err)
	k.warns(partition+"--offset 0 --timeout-ms 1", "reading from the end")
	k.prints(partition+"--offset 0 --timeout-ms 300", "")
	k.prints(partition+"--offset 0 --max-messages 1 --consumer-property auto.offset.reset=earliest", "2")

	k.prints(producerTool+"--topic h --property parse.headers=true --property headers.separator=[;,] < a:1;b:2,\tv", "")
	k.prints(producerTool+"--topic h --property parse.headers=true --property headers.separator=| < a:1|b:2\tw", "")
	k.prints(consumerTool+"--topic h --from-beginning --max-messages 2 --property print.headers=true", "a:1,b:2 v a:1,b:2 w")

	k.prints(producerTool+"--topic n --producer-property enable.idempotence=false < \x00\x00\x00\x07\nshort", "")
	k.fails(consumerTool+"--topic n --from-beginning --value-deserializer IntegerDeserializer", "7Processed")
	if r := b.Client(kgo.ConsumeTopics("n")).PollRecords(t.Context(), 1).Records()[0]; r.ProducerID != -1 {
		t.Errorf("with enable.idempotence=false, the record has the producer id %d", r.ProducerID)
	}
}

func TestKafkaToolsJoinGroupsAsKafkasDo(t *testing.T) {
	b := embedtest.StartBroker(t, "group.initial.rebalance.delay.ms=0")
	k := kafkaTools{t, b.Addr()}
	k.prints(producerTool+"--topic a < x", "")
	// A static member stays in its group when it stops.
	const member = consumerTool + "--topic a --from-beginning --max-messages 1 --consumer-property group.instance.id=one "
	k.prints(member+"--group g --consumer-property "+
		"partition.assignment.strategy=org.apache.kafka.clients.consumer.RoundRobinAssignor", "x")
	k.prints(groupsTool+"--describe --group g --state", "...roundrobin Stable 1")
	k.prints(groupsTool+"--describe --group g --members", "...CONSUMER-ID GROUP-INSTANCE-ID HOST")
	k.prints(groupsTool+"--describe --group g --members", "... one /127.0.0.1 console-consumer 1")
	k.prints(member+"--group new --consumer-property group.protocol=consumer", "x")
	k.prints(groupsTool+"--describe --group new --state", "...uniform")
}

func TestKafkaToolsChangeWhatKafkasDo(t *testing.T) {
	k := kafkaTools{t, embedtest.StartBroker(t).Addr()}
	k.prints(topicsTool+"--create --topic ten --partitions 010", "Created topic ten.")
	k.prints(topicsTool+"--describe --topic ten", "...PartitionCount: 10")
	k.prints(topicsTool+"--list --topic=", "")

	k.prints(producerTool+"--topic a < x\ny", "")
	k.prints(topicsTool+"--alter --topic a --partitions 2", "")
	const reset, heading = groupsTool + "--reset-offsets --group g ", "GROUP TOPIC PARTITION NEW-OFFSET "
	k.prints(reset+"--topic a:0 --to-offset 1 --execute", heading+"g a 0 1")
	k.prints(reset+"--all-topics --to-latest", heading+"g a 0 2")
	k.fails(reset+"--topic a --shift-by 1 --execute", "no committed offset in a-1")
	k.prints(reset+"--topic a:0 --shift-by -1", heading+"g a 0 0")
	k.prints(reset+"--topic a --to-current --execute", heading+"g a 0 1 g a 1 0")
	k.prints(groupsTool+"--describe --group g", "...g a 1 0 0 0")

	k.prints(configsTool+"--alter --entity-type users --client c --entity-name u --add-config producer_byte_rate=1", "...Completed")
	k.prints(configsTool+"--describe --user u --client c", "...user-principal 'u', client-id 'c'")
	k.prints(configsTool+"--alter --client-defaults --user v --add-config producer_byte_rate=1", "...config for user v.")
	k.prints(configsTool+"--describe --entity-type brokers --entity-name=", "Default configs for brokers in the cluster are:")
}

func TestKafkaToolsDoNotCountANewReplicaAsBehind(t *testing.T) {
	c := startThreeNodes(t)
	k := kafkaTools{t, c.Addrs[0]}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: "a", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}},
	}}
	_, err := create.RequestWith(t.Context(), c.Client)
	clitest.Check(t, err)
	c.awaitReplicas(1)
	// The throttle keeps the new replica from catching up.
	k.prints(configsTool+"--alter --broker 1 --add-config leader.replication.throttled.rate=1", "...Completed")
	k.prints(configsTool+"--alter --topic a --add-config leader.replication.throttled.replicas=*", "...Completed")
	k.prints(producerTool+"--topic a < "+strings.Repeat(strings.Repeat("x", 900_000)+"\n", 4), "")
	var move kadm.AlterPartitionAssignmentsReq
	move.Assign("a", 0, []int32{1, 2})
	moved, err := c.Admin.AlterPartitionAssignments(t.Context(), move)
	clitest.Check(t, cmp.Or(err, moved.Error()))
	waittest.Until(t, func() error {
		_, out, errOut := k.run(topicsTool + "--describe --topic a")
		if !strings.Contains(out, "ReplicationFactor: 1") || !strings.Contains(out, "Isr: 1 Adding Replicas: 2 Removing") {
			return fmt.Errorf("waiting for the reassignment in %q, errors %q", out, errOut)
		}
		return nil
	})
	k.prints(topicsTool+"--describe --topic a --under-replicated-partitions", "")
}

func TestKafkaToolsWaitAsLongAsTheyAreTold(t *testing.T) {
	k := kafkaTools{t, clitest.Listen(t).Addr().String()} // never responds
	k.fails(producerTool+"--topic a --max-block-ms 50", "after 50ms")
	k.fails(producerTool+"--topic a --producer-property max.block.ms=50", "after 50ms")
	k.fails(groupsTool+"--list --timeout 50", "after 50ms")
}
