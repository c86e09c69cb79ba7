package security

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
	"gregor/compat/jars"
	"gregor/compat/peer"
)

// member is one broker of a cluster on ZooKeeper, on whose settings and directory gregor or Kafka can run.
type member struct {
	*server
	id        int32
	admin     login // at the listener between brokers
	passwords login // at a listener with PLAIN
}

func newMember(t *testing.T, ca authority, zooKeeper string, id int32) member {
	s := newServer(t, ca, keyStore(ca.path("broker.p12"),
		"ssl.truststore.location="+ca.path("truststore.jks"), "ssl.truststore.password="+trustPassword,
		fmt.Sprint("broker.id=", id), "zookeeper.connect="+zooKeeper, "zookeeper.set.acl=true",
		"auto.leader.rebalance.enable=false",
		"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "super.users=User:admin",
		"sasl.mechanism.inter.broker.protocol="+scram512,
		"delegation.token.secret.key="+tokenKey, "password.encoder.secret="+encoderSecret)...)
	internal := s.listen("internal", "SASL_SSL", "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512",
		"scram-sha-256.sasl.jaas.config="+scramModule+";",
		fmt.Sprintf(`scram-sha-512.sasl.jaas.config=%s username="admin" password=%q;`, scramModule, adminPassword))
	passwords := s.listen("passwords", "SASL_SSL", "sasl.enabled.mechanisms=PLAIN", plainUsers("admin", plainPassword))
	return member{s, id, internal.as(scram512, "admin", adminPassword), passwords}
}

func (m member) startKafka(t *testing.T) *peer.Kafka {
	kafka := peer.StartAt(t, m.admin.Addr, "3.9.1", "", m.files.path("data"), m.properties()...)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("end of Kafka's log:\n%s", kafka.Output())
		}
	})
	return kafka
}

// startZooKeeperWithSASL starts one that requires a login, and gives the JAAS file to every process of the test.
func startZooKeeperWithSASL(t *testing.T) string {
	const module, password = "org.apache.zookeeper.server.auth.DigestLoginModule required", "zookeeper-Xa5mE8wPc3"
	option := "-Djava.security.auth.login.config=" + newFolder(t).write("jaas.conf",
		fmt.Sprintf("Server { %s user_kafka=%q; };", module, password),
		fmt.Sprintf(`Client { %s username="kafka" password=%q; };`, module, password))
	t.Setenv("JAVA_TOOL_OPTIONS", option)
	t.Setenv("KAFKA_OPTS", option)
	return peer.StartZooKeeper(t, "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
		"sessionRequireClientSASLAuth=true").Addr
}

// mixedCluster is a gregor and a Kafka with SCRAM over TLS between them, and with ACLs.
type mixedCluster struct {
	t             *testing.T
	gregor, kafka member
	written       int // records in each partition of the topic "replicated"
}

// TestMixedCluster runs gregor beside Kafka 3.9.1, first with gregor as the controller and then with Kafka.
func TestMixedCluster(t *testing.T) {
	long.Only(t)
	ca, zooKeeper := newAuthority(t), startZooKeeperWithSASL(t)
	ca.pkcs12("broker", "broker.p12")
	ca.trustStore("truststore.jks")
	printed := jars.NewShell(t, "3.9.1").Run("kafka.admin.ConfigCommand", "--zookeeper", zooKeeper, "--alter", "--entity-type", "users",
		"--entity-name", "admin", "--add-config", "SCRAM-SHA-512=[password="+adminPassword+"]")
	must(t, contains(strings.Join(printed, "\n"), "Completed updating config"))

	c := &mixedCluster{t: t, gregor: newMember(t, ca, zooKeeper, 1), kafka: newMember(t, ca, zooKeeper, 2)}
	gregor := harness.Start(t, c.gregor.config())
	kafka := c.kafka.startKafka(t)
	c.awaitHealthy(c.gregor)
	c.createReplicatedTopic()
	c.check(c.gregor)

	gregor.Stop(t)
	poll.For(t, "Kafka to become the controller", func(ctx context.Context) error { return c.kafka.sees(ctx, c.kafka, 1) })
	gregor.Up(t)
	c.check(c.kafka)

	// Each takes the other's place, and must decrypt the JAAS line that the other has stored.
	for _, m := range []member{c.gregor, c.kafka} {
		key, line, _ := strings.Cut(plainUsers("admin", dynamicPassword), "=")
		setBrokerConfig(t, m.admin.admin(t), m.id, "listener.name.passwords."+key, line)
	}
	gregor.Stop(t)
	kafka.Stop(t)
	c.gregor, c.kafka = c.kafka, c.gregor
	harness.Start(t, c.gregor.config())
	c.kafka.startKafka(t)
	c.awaitHealthy(c.gregor)
	c.replicate()
	for _, m := range []member{c.gregor, c.kafka} {
		m.passwords.as(plain, "admin", dynamicPassword).expect(t, "replicated", nil)
	}
}

// sees returns an error unless this broker knows that controller and that many brokers, all of them in every ISR.
func (m member) sees(ctx context.Context, controller member, brokers int) error {
	resp, err := m.admin.request(ctx, kmsg.NewPtrMetadataRequest())
	if err != nil {
		return err
	}
	cluster := resp.(*kmsg.MetadataResponse)
	if cluster.ControllerID != controller.id || len(cluster.Brokers) != brokers {
		return fmt.Errorf("broker %d knows controller %d and %d brokers", m.id, cluster.ControllerID, len(cluster.Brokers))
	}
	for _, topic := range cluster.Topics {
		for _, p := range topic.Partitions {
			if len(p.ISR) != brokers {
				return fmt.Errorf("broker %d says that %s-%d has the ISR %v", m.id, *topic.Topic, p.Partition, p.ISR)
			}
		}
	}
	return nil
}

func (c *mixedCluster) awaitHealthy(controller member) {
	c.t.Helper()
	poll.For(c.t, "both brokers to be in sync", func(ctx context.Context) error {
		return errors.Join(c.gregor.sees(ctx, controller, 2), c.kafka.sees(ctx, controller, 2))
	})
}

// createReplicatedTopic gives each broker a partition to lead. A write needs both replicas.
func (c *mixedCluster) createReplicatedTopic() {
	both := "2"
	_, err := c.gregor.admin.admin(c.t).CreateTopic(bounded(c.t), 2, 2, map[string]*string{"min.insync.replicas": &both}, "replicated")
	must(c.t, err)
}

func (c *mixedCluster) check(controller member) {
	c.awaitHealthy(controller)
	c.replicate()
	c.share(c.gregor, c.kafka, fmt.Sprint("from-gregor-under-", controller.id))
	c.share(c.kafka, c.gregor, fmt.Sprint("from-kafka-under-", controller.id))
}

// replicate writes to a partition that gregor leads and to one that Kafka leads, and reads all that was ever written.
func (c *mixedCluster) replicate() {
	t := c.t
	client := c.gregor.admin.client(t, kgo.ConsumeTopics("replicated"), kgo.UnknownTopicRetries(-1))
	defer client.Close()
	admin := kadm.NewClient(client)
	poll.For(t, "each broker to lead a partition", func(ctx context.Context) error {
		_, electErr := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil)
		topics, err := admin.ListTopics(ctx, "replicated")
		partitions := topics["replicated"].Partitions
		if leaders := []int32{partitions[0].Leader, partitions[1].Leader}; !slices.Contains(leaders, 1) || !slices.Contains(leaders, 2) {
			return fmt.Errorf("the leaders are %v: %v", leaders, errors.Join(electErr, err))
		}
		return nil
	})
	for range 10 {
		for partition := range int32(2) {
			record := &kgo.Record{Topic: "replicated", Partition: partition, Value: []byte(value(c.written))}
			must(t, client.ProduceSync(bounded(t), record).FirstErr())
		}
		c.written++
	}
	for read := 0; read < 2*c.written; {
		fetches := client.PollFetches(bounded(t))
		must(t, fetches.Err())
		for record := range fetches.RecordsAll() {
			must(t, checkValue(int(record.Offset), record.Value))
			read++
		}
	}
}

// share makes a user, ACLs and a token, uses them on the broker to, and takes them away again. The ACLs and the token
// are written by the broker from. Only the controller accepts SCRAM credentials, and each broker has its turn as that.
func (c *mixedCluster) share(from, to member, name string) {
	t := c.t
	admin := from.admin.admin(t)
	setCredential(t, admin, kadm.UpsertSCRAM{User: name, Mechanism: kadm.ScramSha512, Password: scramPassword})
	user := to.admin.as(scram512, name, scramPassword)
	user.expect(t, "replicated", kerr.TopicAuthorizationFailed)

	topic, principal := "replicated", "User:"+name
	allow := func(pattern kmsg.ACLResourcePatternType, resource string) {
		added := send[*kmsg.CreateACLsResponse](t, from.admin, &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: resource, ResourcePatternType: pattern,
			Principal: principal, Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}})
		must(t, kerr.ErrorForCode(added.Results[0].ErrorCode))
	}
	allow(kmsg.ACLResourcePatternTypeLiteral, topic)
	user.expect(t, topic, nil)
	allow(kmsg.ACLResourcePatternTypePrefixed, "miss")
	user.expect(t, "missing", kerr.UnknownTopicOrPartition)

	user.at(from.admin.Addr).expect(t, topic, nil)
	token := send[*kmsg.CreateDelegationTokenResponse](t, user.at(from.admin.Addr), kmsg.NewPtrCreateDelegationTokenRequest())
	must(t, kerr.ErrorForCode(token.ErrorCode))
	worker := user.withToken(kadm.DelegationToken{TokenID: token.TokenID, HMAC: token.HMAC})
	worker.expect(t, topic, nil)

	removed := send[*kmsg.DeleteACLsResponse](t, from.admin, &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Principal: &principal,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}}})
	must(t, kerr.ErrorForCode(removed.Results[0].ErrorCode))
	worker.expect(t, topic, kerr.TopicAuthorizationFailed)
	worker.expect(t, "missing", kerr.TopicAuthorizationFailed)

	expired := send[*kmsg.ExpireDelegationTokenResponse](t, user.at(from.admin.Addr),
		&kmsg.ExpireDelegationTokenRequest{HMAC: token.HMAC, ExpiryPeriodMillis: -1})
	must(t, kerr.ErrorForCode(expired.ErrorCode))
	worker.expect(t, topic, kerr.SaslAuthenticationFailed)

	deleted, err := admin.AlterUserSCRAMs(bounded(t), []kadm.DeleteSCRAM{{User: name, Mechanism: kadm.ScramSha512}}, nil)
	must(t, errors.Join(err, deleted.Error()))
	user.expect(t, topic, kerr.SaslAuthenticationFailed)
}

func send[Response kmsg.Response](t *testing.T, l login, req kmsg.Request) Response {
	t.Helper()
	resp, err := l.request(bounded(t), req)
	must(t, err)
	return resp.(Response)
}
