package security

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/internal/cluster"
	"gregor/compat/internal/poll"
)

// quorum is a cluster of three nodes with the built-in quorum. It is operated with gregor's own commands.
type quorum struct {
	folder
	admin   string // the flags that make a command a super user's
	files   [3]string
	nodes   [3]*harness.Broker
	options []cluster.Option
}

// start starts nodes together, because none of them may be ready without the others.
func (q *quorum) start(nodes ...int) {
	q.t.Helper()
	q.launch(nodes...)
	for _, i := range nodes {
		q.nodes[i].AwaitReady(q.t)
	}
}

func (q *quorum) launch(nodes ...int) {
	for _, i := range nodes {
		if q.nodes[i] == nil {
			q.nodes[i] = cluster.Launch(q.t, harness.Config{File: q.files[i]}, q.options...)
		} else if !q.nodes[i].Alive() {
			q.nodes[i].Relaunch(q.t)
		}
	}
}

// edit replaces text in the settings of a node.
func (q *quorum) edit(node int, old, text string) {
	q.t.Helper()
	settings, err := os.ReadFile(q.files[node])
	must(q.t, err)
	must(q.t, contains(string(settings), old))
	must(q.t, os.WriteFile(q.files[node], []byte(strings.ReplaceAll(string(settings), old, text)), 0o600))
}

// eventually runs a command until it succeeds and prints all the parts.
func (q *quorum) eventually(line string, parts ...string) {
	q.t.Helper()
	poll.For(q.t, line, func(ctx context.Context) error {
		out, err := q.command(ctx, line).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return contains(string(out), parts...)
	})
}

// works checks that the metadata can be changed, and that a record reaches all three nodes.
func (q *quorum) works(topic string) {
	q.t.Helper()
	q.eventually("topic create " + topic + " -c min.insync.replicas=3 --if-not-exists " + q.admin)
	q.eventually("produce " + topic + " " + q.write("records", "replicated") + " " + q.admin)
}

// refuses starts a node with a mistake in its settings, waits until the logs name the fix, and takes the mistake back.
func (q *quorum) refuses(node int, right, wrong string, logs map[int]string) {
	q.t.Helper()
	q.edit(node, right, wrong)
	q.launch(node)
	for i, fix := range logs {
		poll.For(q.t, "the fix in the log", func(context.Context) error { return contains(q.nodes[i].Log(), fix) })
	}
	q.nodes[node].Kill(q.t)
	q.edit(node, wrong, right)
}

// newQuorum writes the settings of three nodes with an authorizer. The super user is the same for nodes and commands.
func newQuorum(t *testing.T, ca authority, protocol, superUser string, listener ...string) (*quorum, login) {
	var servers [3]*server
	var logins [3]login
	var addresses []string
	for i := range servers {
		servers[i] = newServer(t, ca, pemKeyStore(ca.pem("broker.pem", "broker.key", "broker.crt"),
			"ssl.truststore.type=PEM", "ssl.truststore.location="+ca.path("ca.crt"),
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users="+superUser)...)
		logins[i] = servers[i].listen("internal", protocol, listener...)
		addresses = append(addresses, logins[i].Addr)
	}
	q := &quorum{folder: newFolder(t)}
	for i, s := range servers {
		q.files[i] = s.files.write("server.properties", append(s.properties(), "gregor.cluster="+strings.Join(addresses, ","))...)
	}
	return q, logins[0]
}

func (q *quorum) actAs(l login, more ...string) {
	lines := slices.DeleteFunc(l.properties(), func(line string) bool { return strings.HasPrefix(line, "ssl.truststore.") })
	lines = append(lines, "ssl.truststore.type=PEM", "ssl.truststore.location="+l.ca.path("ca.crt"))
	q.admin = "-F " + q.write("admin.properties", append(lines, more...)...)
}

// TestInitQuorum takes the files of gregor security init through the life of a cluster.
func TestInitQuorum(t *testing.T) {
	t.Parallel()
	q := &quorum{folder: newFolder(t), admin: "-F secure/admin.properties"}
	line := "security init secure"
	for i := range q.files {
		line += fmt.Sprintf(" --broker %d=%s", i+1, harness.FreeAddr(t))
		q.files[i] = q.path(fmt.Sprintf("secure/broker-%d/server.properties", i+1))
	}
	q.gregor(line)
	q.gregor("security check --strict " + q.files[0])
	q.start(0, 1, 2)
	q.works("founded")

	for _, node := range q.nodes {
		node.Stop(t)
	}
	q.gregor("security check --strict " + q.files[0])
	q.start(0, 1, 2)
	q.works("restarted")

	// The password changes while a node is down, so its copy of the metadata has the old one. The files follow
	// afterwards, which has to be forced.
	q.nodes[2].Stop(t)
	old := strings.TrimSpace(q.read("secure/broker.password"))
	q.eventually("user add broker --replace --force --password-file " + q.write("new", adminPassword) + " " + q.admin)
	for i, node := range q.nodes {
		if q.edit(i, old, adminPassword); node.Alive() {
			q.gregor(fmt.Sprint("reload --pid ", node.PID()))
		}
	}
	q.refuses(2, adminPassword, old, map[int]string{2: "the username and password in the inter-broker listener's"})
	q.start(2)
	q.works("changed")

	// A wiped node has the first password of admin in its file, and must not bring it back.
	q.eventually("user add admin --replace --password-file new " + q.admin)
	first := strings.TrimSpace(q.read("secure/admin.password"))
	q.admin = "-F " + q.write("changed.properties", strings.ReplaceAll(q.read("secure/admin.properties"), first, adminPassword))
	q.nodes[0].Kill(t)
	must(t, os.RemoveAll(q.path("gregor-data-1")))
	q.start(0)
	q.works("wiped")
	for _, node := range q.nodes {
		if strings.Contains(node.Log(), adminPassword) || strings.Contains(node.Log(), old) {
			t.Error("a password is in the log")
		}
	}
}

func TestQuorumWithCertificates(t *testing.T) {
	t.Parallel()
	ca, other := newAuthority(t), newAuthority(t)
	ca.issue("app", ecKey, "/CN=app")
	q, admin := newQuorum(t, ca, "SSL", "User:CN=broker", "ssl.client.auth=required")
	q.actAs(admin, pemKeyStore(ca.path("broker.pem"))...)
	q.launch(0, 1)
	q.refuses(2, ca.path("broker.pem"), ca.pem("app.pem", "app.key", "app.crt"), map[int]string{
		0: "if this is a broker, add its principal to super.users", 2: "add User:CN=app to super.users on all nodes",
	})
	other.pem("broker.pem", "broker.key", "broker.crt")
	q.refuses(2, ca.dir, other.dir, map[int]string{
		2: "needs a valid certificate from an authority in this broker's ssl.truststore.location",
	})
	q.start(0, 1, 2)
	q.works("founded")
}

func TestQuorumWithPlainPasswords(t *testing.T) {
	t.Parallel()
	q, listener := newQuorum(t, newAuthority(t), "SASL_SSL", "User:admin", "sasl.enabled.mechanisms=PLAIN",
		"sasl.mechanism.inter.broker.protocol=PLAIN", "plain.connections.max.reauth.ms=1500",
		plainUsers("admin", adminPassword))
	q.actAs(listener.as(plain, "admin", adminPassword))
	q.launch(0, 1)
	q.refuses(2, `password="`+adminPassword, `password="`+wrongPassword, map[int]string{2: "must match a user_NAME option"})
	q.start(0, 1, 2)
	q.works("founded")
}

func TestQuorumWithUsersThatWereAddedBeforeTheStart(t *testing.T) {
	t.Parallel()
	q, listener := newQuorum(t, newAuthority(t), "SASL_SSL", "User:admin;User:broker", "sasl.enabled.mechanisms="+scram256,
		"sasl.mechanism.inter.broker.protocol="+scram256,
		fmt.Sprintf(`scram-sha-256.sasl.jaas.config=%s username="broker" password=%q;`, scramModule, scramPassword))
	q.gregor("user add admin --password-file " + q.write("password", adminPassword) + " --config " + q.files[1])
	q.actAs(listener.as(scram256, "admin", adminPassword))
	q.start(0, 1, 2)
	q.works("founded")
	q.eventually("user list "+q.admin, "admin", "broker")
}
