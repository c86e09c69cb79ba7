package command_test

import (
	"cmp"
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/kafkatools"
	"gregor/cmd/gregor/internal/term/terminal"
)

// kafkaTools runs command lines in which @ stands for a broker's address, and the input follows " < ".
type kafkaTools struct {
	t    *testing.T
	addr string
}

func (k kafkaTools) run(line string) (status int, stdout, stderr string) {
	line, input, _ := strings.Cut(line, " < ")
	words := strings.Fields(strings.ReplaceAll(line, "@", k.addr))
	name, _ := kafkatools.Name(words[0])
	var out, errOut strings.Builder
	streams := terminal.Streams{In: strings.NewReader(input), Out: &out, Err: &errOut}
	status = kafkatools.Run(k.t.Context(), name, words[1:], streams)
	return status, strings.Join(strings.Fields(out.String()), " "), errOut.String()
}

// prints checks the whole output, or a part of it if want begins with "...".
func (k kafkaTools) prints(line, want string) {
	k.t.Helper()
	part, isPart := strings.CutPrefix(want, "...")
	if status, out, errOut := k.run(line); status != 0 || !isPart && out != want || !strings.Contains(out, part) {
		k.t.Errorf("%s: status %d, output %q, want %q\n%s", line, status, out, want, errOut)
	}
}

func (k kafkaTools) fails(line, want string) {
	k.t.Helper()
	if status, out, errOut := k.run(line); status != 1 || !strings.Contains(out+errOut, want) {
		k.t.Errorf("%s: status %d, output %q, want %q", line, status, out+errOut, want)
	}
}

func TestKafkaToolsManageTopics(t *testing.T) {
	k := kafkaTools{t, embedtest.StartBroker(t).Addr()}
	const topics, configs = "/opt/kafka/bin/kafka-topics.sh -bootstrap=INTERNAL://@ ", "kafka-configs --bootstrap-server @ "
	k.prints(topics+"--create -topic a --partition=2 --config cleanup.policy=compact,delete", "Created topic a.")
	k.prints(topics+"--create --topic ab --replication-factor -1", "Created topic ab.")
	k.prints(topics+"--create --topic a --if-not-exists", "")
	k.fails(topics+"--create --topic a", "Topic 'a' already exists.")
	k.prints(topics+"--alter --topic a --partitions 3", "")
	k.prints(topics+"--describe --topic a", "...PartitionCount: 3 ReplicationFactor: 1 Configs: cleanup.policy=compact,delete")
	k.prints(topics+"--describe --under-replicated-partitions", "")
	k.fails(topics+"--de --topic a", "--describe or --delete")
	k.fails(topics+"--delete", "needs --topic")
	k.fails(topics+"--delete --topic a)|(b", "unexpected )")
	k.fails(topics+"--delete --topic a --dry-run", "--dry-run; see gregor topic")
	k.prints(topics+"--list --topic a{1,2},ab", "a ab")
	k.prints(topics+"--delete --topic a", "")
	k.fails(topics+"--describe --topic a", "does not exist")
	k.prints(topics+"--list --exclude-internal", "ab")

	k.prints(configs+"--alter --topic ab --add-config retention.ms=60000,cleanup.policy=[compact,delete]", "...topic ab.")
	k.prints(configs+"--describe --entity-name ab --entity-type topics", "...cleanup.policy=compact,delete sensitive")
	k.prints(configs+"--alter --topic ab --delete-config retention.ms,cleanup.policy", "...Completed")
	k.prints(configs+"--describe --topic ab", "Dynamic configs for topic ab are:")
	k.fails(configs+"--alter --entity-type brokers --entity-name= --add-config log.retention.ms=1", "name the broker")
	k.prints(configs+"--alter --client c --user-defaults --add-config producer_byte_rate=1024", "...Completed")
	k.prints(configs+"--describe --user-defaults --client c", "...default user-principal, client-id 'c' are producer_byte_rate=1024.0")
}

func TestKafkaToolsWriteAndRead(t *testing.T) {
	k := kafkaTools{t, embedtest.StartBroker(t).Addr()}
	const (
		producer = "kafka-console-producer --broker-list @ --topic a "
		consumer = "kafka-console-consumer --bootstrap-server @ "
		groups   = "kafka-consumer-groups --bootstrap-server @ "
	)
	k.prints(producer+"--property parse.key=true --reader-property key.separator=: < k:v:w\n", "")
	k.prints(producer+"--property parse.headers=true --property null.marker=- < h:1,i:-\t-\n-\t\n", "")
	k.fails(producer+"--property parse.key=true < alone\n", "ignore.error=true")
	k.prints(producer+"--property parse.key=true --property ignore.error=true < alone", "")
	k.prints(consumer+"--whitelist a.* --from-beginning --max-messages 4 --property print.key=true --property print.headers=true",
		"NO_HEADERS k v:w h:1,i:null null null NO_HEADERS null NO_HEADERS null alone")
	k.prints(consumer+"--topic a --partition 0 --offset 3 --max-messages 1", "alone")
	k.prints(consumer+"--topic a --timeout-ms 1", "")
	k.prints(consumer+"--topic absent --timeout-ms 1 --consumer-property allow.auto.create.topics=false", "")
	k.prints(consumer+"--topic a --max-messages 1 --consumer.config "+
		clitest.WriteFile(t, "group.id=g\nauto.offset.reset=earliest"), "v:w")

	k.prints(groups+"--list", "g")
	k.prints(groups+"--reset-offsets --group g --all-topics --to-latest", "...g a 0 4")
	k.fails(groups+"--delete --group g --topic a", "cannot be used")
	k.prints(groups+"--describe --group g", "...g a 0 1 4 3 - - -")
	k.prints(groups+"--reset-offsets --group g --topic a --by-duration P1DT1H --execute", "...g a 0 0")
	k.prints(groups+"--describe --all-groups", "...g a 0 0 4 4")
	k.prints(groups+"--delete --group g", "...successful")
	k.prints(groups+"--describe --group g", "...Group g not found")
}

func TestKafkaToolsNeverIgnoreProtection(t *testing.T) {
	b := embedtest.StartBroker(t, "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0",
		"sasl.enabled.mechanisms=SCRAM-SHA-256")
	open, secured := kafkaTools{t, b.Addrs()[0]}, kafkaTools{t, b.Addrs()[1]}
	open.prints("kafka-configs --bootstrap-server @ --alter --user u --add-config "+
		"SCRAM-SHA-256=[iterations=4096,password=a=b],SCRAM-SHA-512=[password=other]", "...Completed")
	login := func(password string) string {
		return clitest.WriteFile(t, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n"+
			"sasl.username=u\nsasl.password="+password)
	}
	secured.prints("kafka-topics --bootstrap-server @ --create --topic a --command-config "+login("a=b"), "Created topic a.")
	secured.fails("cub kafka-ready -b @ 1 600 -c "+login("wrong"), "password")
	secured.prints("kafka-console-producer --bootstrap-server @ --topic a --producer-property sasl.password=a=b "+
		"--producer.config "+login("wrong")+" < x", "")
	open.fails("kafka-console-producer --bootstrap-server @ --topic a --producer-property ssl.keystore.location=x", "no effect")
	open.fails("kafka-topics --bootstrap-server @ --list --command-config=", "is empty")
	open.fails("cub kafka-ready -b @ -s SSL 1 60", "security.protocol=SSL")
	open.fails("kafka-acls --add", "gregor security acl")
	open.prints("kafka-storage format -tID -cFILE", "...not needed")
	open.prints("kafka-storage format -t ID -c FILE --ignore-formatted", "...not needed")
	for _, flag := range []string{"--add-scram ", "--add=", "-S "} {
		open.fails("kafka-storage format -t ID -c FILE "+flag+"SCRAM-SHA-256=[name=a,password=b]", "KAFKA_CLIENT_USERS")
	}
}

func TestKafkaToolsWaitForTheBootstrapServerOnly(t *testing.T) {
	listener, advertised := clitest.Listen(t), clitest.Listen(t)
	k := kafkaTools{t, listener.Addr().String()}
	done := make(chan struct{})
	go func() {
		defer close(done)
		k.prints("kafka-topics --bootstrap-server @ --list --exclude-internal", "")
	}()
	firstAttempt, err := listener.Accept()
	clitest.Check(t, err)
	clitest.Check(t, cmp.Or(listener.Close(), firstAttempt.Close()))
	embedtest.StartBroker(t, "listeners=PLAINTEXT://"+k.addr, "advertised.listeners=PLAINTEXT://"+advertised.Addr().String())
	<-done
	k.prints("cub kafka-ready -b @ 1 60", "")
	k.fails("cub kafka-ready 2 1 -b @", "after 1s")
	clitest.Check(t, advertised.Close())
	k.prints("kafka-broker-api-versions --bootstrap-server @", "...rack: null")
}
