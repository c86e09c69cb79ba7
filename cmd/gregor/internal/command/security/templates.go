package security

import (
	"fmt"
	"path/filepath"
	"strings"

	"gregor/cmd/gregor/internal/client/connect/clientconfig"
	"gregor/internal/config"
)

const mechanism = "SCRAM-SHA-512"

// login is a user with its password.
type login struct{ user, password string }

// jaas returns a JAAS line that logs in as l. A new cluster with the built-in quorum creates the initial users.
func (l login) jaas(initial ...login) string {
	line := fmt.Sprintf(`org.apache.kafka.common.security.scram.ScramLoginModule required username=%s password=%s`,
		clientconfig.QuoteJAAS(l.user), clientconfig.QuoteJAAS(l.password))
	for _, other := range initial {
		line += fmt.Sprintf(` %s=%s`, initialUserOption(other.user), clientconfig.QuoteJAAS(other.password))
	}
	return line + ";"
}

func initialUserOption(user string) string {
	if strings.Contains(user, "@") {
		return `"user_` + user + `"`
	}
	return "user_" + user
}

func (s *setup) dataDirs(n node) []string {
	dirs := strings.Split(n.dataDir, ",")
	for i, dir := range dirs {
		dirs[i] = s.absolute(strings.TrimSpace(dir))
	}
	return dirs
}

// serverProperties returns the settings that a broker has whether or not it is in a cluster.
func (s *setup) serverProperties(n node) string {
	superUsers := "User:" + s.user
	if n.id >= 0 {
		superUsers += ";User:" + brokerUser
	}
	return fmt.Sprintf(`# Written by gregor security init. After a change, run gregor security check on this file.
log.dirs=%s

listeners=SASL_SSL://%s
advertised.listeners=SASL_SSL://%s
security.inter.broker.protocol=SASL_SSL
gregor.require.authentication=true

# The broker takes a renewed file without a restart: see gregor security renew.
ssl.keystore.type=PEM
ssl.keystore.location=%s
ssl.truststore.type=PEM
ssl.truststore.location=%s

# Add users with gregor security user create, and grant them access with gregor security acl create.
sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256
sasl.mechanism.inter.broker.protocol=%s
authorizer.class.name=%s
super.users=%s

# Remove the # for the web console and the HTTP API, with this certificate and these users.
#gregor.http.listener=https://%s
`, clientconfig.Escape(strings.Join(s.dataDirs(n), ",")), n.listenAddress(), n.address(),
		clientconfig.Escape(s.absolute(filepath.Join(n.dir, keyStoreFile))),
		clientconfig.Escape(s.absolute(filepath.Join(n.dir, authorityFile))),
		mechanism, config.StandardAuthorizer, superUsers, n.consoleAddress())
}

// clusterProperties returns the rest. The nodes log in at each other as peer.
func (s *setup) clusterProperties(n node, addresses string, peer, admin login) string {
	if n.id < 0 {
		return ""
	}
	if s.inQuorum() {
		return fmt.Sprintf(`
node.id=%d
gregor.cluster=%s
# With this login the node connects to the others. A new cluster creates it and user_%s at
# its first start; after that, you can remove user_%[3]s.
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=%s
`, n.id, addresses, admin.user, clientconfig.Escape(peer.jaas(admin)))
	}
	return fmt.Sprintf(`
broker.id=%d
zookeeper.connect=%s
# With this login the broker connects to the others.
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=%s
`, n.id, clientconfig.Escape(s.zookeeper), clientconfig.Escape(peer.jaas()))
}

func clientProperties(servers, authority string, l login) string {
	return fmt.Sprintf(`# For gregor -F, Kafka's tools (--command-config) and Java clients from 2.7 on.
bootstrap.servers=%s
security.protocol=SASL_SSL
ssl.truststore.type=PEM
ssl.truststore.location=%s
sasl.mechanism=%s
sasl.jaas.config=%s
`, servers, clientconfig.Escape(authority), mechanism, clientconfig.Escape(l.jaas()))
}

// librdkafkaProperties has no escapes, because kcat knows none.
func librdkafkaProperties(servers, authority string, l login) string {
	return fmt.Sprintf(`# For kcat -F. Other clients that are built on librdkafka take the same keys.
bootstrap.servers=%s
security.protocol=SASL_SSL
ssl.ca.location=%s
ssl.endpoint.identification.algorithm=https
sasl.mechanism=%s
sasl.username=%s
sasl.password=%s
`, servers, authority, mechanism, l.user, l.password)
}
