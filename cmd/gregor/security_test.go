package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/command/security"
	"gregor/internal/config"
)

// shell runs command lines without quotes in an empty directory.
type shell struct {
	*testing.T
	stdin string
}

func newShell(t *testing.T) shell {
	t.Chdir(t.TempDir())
	return shell{T: t}
}

func (s shell) input(text string) shell { return shell{s.T, text} }

func (s shell) expect(code int, line string, want ...string) string {
	s.Helper()
	var out bytes.Buffer
	got := run(strings.Fields(line), streams{in: strings.NewReader(s.stdin), out: &out, err: &out})
	if got != code {
		s.Fatalf("%s: exit code %d, want %d\n%s", line, got, code, &out)
	}
	for _, w := range want {
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), w) {
			s.Errorf("%s: the output lacks %q:\n%s", line, w, &out)
		}
	}
	return out.String()
}

func (s shell) read(path string) string {
	s.Helper()
	text, err := os.ReadFile(path)
	clitest.Check(s, err)
	return string(text)
}

func (s shell) write(path, text string) {
	s.Helper()
	clitest.Check(s, os.WriteFile(path, []byte(text), 0o600))
}

// serve starts the broker of secure/server.properties on a free port, and returns the flags of its super user.
func (s shell) serve() (flags string) {
	s.Helper()
	file, err := config.ReadFile("secure/server.properties")
	clitest.Check(s, err)
	delete(file.Values, "advertised.listeners")
	file.Values["listeners"] = "SASL_SSL://127.0.0.1:0"
	b, err := broker.New(broker.Config{Settings: file.Values})
	clitest.Check(s, err)
	clitest.Check(s, b.Start(s.Context()))
	s.Cleanup(func() { clitest.Check(s, b.Shutdown(context.Background())) })
	_, port, _ := net.SplitHostPort(b.Addr())
	return " --timeout 2m -b localhost:" + port + " -F secure/admin.properties"
}

func TestSecurityInitGivesAWorkingBroker(t *testing.T) {
	sh := newShell(t)
	const secret = `pä"ss\ ${x} 😀`
	out := sh.input("\ufeff"+secret+"\r\n").expect(0, "security init secure --password-file -",
		"gregor serve --config secure/server.properties", "kcat -F secure/admin.kcat.conf")
	out += sh.expect(0, "security check secure/server.properties --strict", "SCRAM-SHA-512 admin", "User:admin, can log in")
	if strings.Contains(out, "pä") {
		t.Errorf("the password is in the output:\n%s", out)
	}
	entries, err := os.ReadDir("secure")
	clitest.Check(t, err)
	for _, e := range entries {
		if info, _ := e.Info(); e.Name() != "ca.pem" && info.Mode() != 0o600 {
			t.Errorf("%s has mode %v", e.Name(), info.Mode())
		}
	}
	old := sh.read("secure/broker.pem")
	sh.expect(0, "security renew secure", "renewed secure/broker.pem for localhost, 127.0.0.1, ::1 until")
	if sh.read("secure/broker.pem") == old {
		t.Error("renew has kept the certificate")
	}
	sh.expect(0, "topic create orders"+sh.serve())
	if out := sh.expect(0, "security init secure"); strings.Contains(out, "created") || strings.Contains(out, "differs") {
		t.Errorf("a second run beside the broker printed:\n%s", out)
	}
	sh.expect(0, "security check secure/server.properties", "the broker is running", "User:admin, not checked")
}

func TestSecurityInitResumesAndOverwritesNothing(t *testing.T) {
	sh := newShell(t)
	sh.write("data", "not a directory")
	sh.expect(1, "security init secure -d data", "cannot add the user admin", "repeat the command")
	authority, secret := sh.read("secure/ca.pem"), sh.read("secure/admin.password.pending")
	clitest.Check(t, os.Remove("data"))
	sh.input("other").expect(0, "user add admin -d data")
	sh.expect(1, "security init secure -d data", "already has a user admin with another password")
	sh.expect(0, "user delete admin -d data")
	sh.expect(0, "security init secure -d data", "kept secure/broker.pem", "created secure/admin.properties")
	if sh.read("secure/ca.pem") != authority || sh.read("secure/admin.password") != secret {
		t.Error("the second run has replaced the authority or the password")
	}
	sh.expect(0, "user delete admin -d data")
	sh.expect(0, "security init secure --port 1", "differs from what these flags would write")
	sh.expect(1, "security check secure/server.properties", "User:admin, CANNOT log in",
		"gregor security user create admin")
	sh.expect(1, "security init secure --host kafka1", "is not valid for kafka1")
	sh.expect(1, "security init secure --user bob", "super.users lacks User:bob")
	sh.input("other").expect(1, "security init secure --password-file -", "has another password")
	clitest.Check(t, os.Remove("secure/ca-key.pem"))
	sh.expect(1, "security init secure", "without its key")
}

func TestSecurityInitAddsABrokerLater(t *testing.T) {
	sh := newShell(t)
	clitest.Check(t, os.Mkdir("secure", 0o755))
	sh.write("secure/admin.password", "a\n") // as after the first run, so that no ZooKeeper is needed
	sh.write("secure/broker.password", "b\n")
	sh.expect(0, "security init secure -z zk:1 --broker 1=kafka1,10.0.0.1 --broker 2=[::1]:9094", "for kafka1, localhost, 10.0.0.1")
	sh.expect(0, "security init secure -z zk:1 --broker 3=kafka3", "kept secure/ca.pem", "created secure/broker-3/broker.pem")
	if sh.read("secure/broker-3/ca.pem") != sh.read("secure/broker-1/ca.pem") {
		t.Error("the brokers trust different authorities")
	}
	sh.expect(0, "config check secure/broker-2/server.properties", "zookeeper.set.acl")
	sh.expect(0, "security renew secure", "broker-1/broker.pem for kafka1", "broker-3/broker.pem for kafka3")
}

func TestSecurityInitForTheBuiltInQuorum(t *testing.T) {
	sh := newShell(t)
	const three = "security init secure --user ops@example.com --broker 1=a --broker 2=b --broker 3=c"
	sh.expect(0, three, "created secure/broker-3/server.properties", "created secure/broker.password")
	if _, err := os.Stat("gregor-data-1"); err == nil {
		t.Error("a data directory was created, which belongs on another machine")
	}
	const check = "security check --strict secure/broker-2/server.properties "
	sh.expect(0, check, "User:ops@example.com, can log in with SASL", "User:broker, can log in with SASL")
	sh.expect(1, check+"-s super.users=User:ops@example.com", "add User:broker to super.users on all nodes")
	sh.expect(0, three+" --broker 4=d", "kept secure/broker.password", "created secure/broker-4/server.properties")
	if !strings.Contains(sh.read("secure/broker-4/server.properties"), "gregor.cluster=a:9093,b:9093,c:9093,d:9093\n") {
		t.Error("the new node does not know the others")
	}

	sh.input("other").expect(0, "user add broker --password-file - -d gregor-data-2")
	sh.expect(1, check, "has no such user with that password")
	sh.expect(0, "security check -s gregor.cluster=a,b,c", "can change the cluster's metadata")
}

func TestSecurityInitRejectsFlagsBeforeItWrites(t *testing.T) {
	sh := newShell(t)
	for flags, want := range map[string]string{
		"--host 0.0.0.0":                    "cannot connect to 0.0.0.0",
		"--host a/b":                        "not a host name",
		"--host=":                           "not a host name",
		"--user ../x":                       "letters, digits",
		"--user server":                     "another use",
		"--broker 1=a":                      "at least three nodes",
		"-z zk:1 --broker a":                "must be ID=HOST",
		"-z zk:1 --broker 1=a --broker 2=a": "same id or address",
		"--password-file -":                 "no password",
	} {
		sh.expect(1, "security init secure "+flags, want)
	}
	if _, err := os.Stat("secure"); err == nil {
		t.Error("the directory was created")
	}
}

func TestSecurityCheckFindings(t *testing.T) {
	sh := newShell(t)
	sh.expect(0, "security check", "no authentication; only this machine", "Authorizer off")
	sh.expect(1, "security check --strict -s listeners=PLAINTEXT://:9092", "without authentication; use SASL_SSL")
	if _, err := os.Stat("gregor-data"); err == nil {
		t.Error("the check has created the data directory")
	}
	sh.expect(0, "security init secure")
	const check = "security check secure/server.properties "
	sh.expect(1, check+"-s advertised.listeners=SASL_SSL://kafka1:9093", "kafka1, which is NOT in", "error: listener SASL_SSL")
	sh.expect(1, check+"-s ssl.keystore.location=missing -s sasl.enabled.mechanisms=GSSAPI", "missing", "Kerberos", "2 errors")
	sh.expect(0, check+"-s gregor.metrics.listener=:9404", "metrics listener is open")
	sh.expect(1, check+"-s ssl.client.aut=required", "write ssl.client.auth,")
	sh.expect(1, "security check secure/admin.properties", "settings of a client")

	sh.write("jaas.conf", `KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="hunter2"; };`)
	out := sh.expect(0, check+"--format json -s gregor.jaas.config.file=jaas.conf -s sasl.enabled.mechanisms=PLAIN -s super.users=User:bob")
	var report broker.SecurityReport
	clitest.Check(t, json.Unmarshal([]byte(out), &report))
	if users := report.Listeners[0].Mechanisms[0].Users; len(users) != 1 || users[0] != "bob" || strings.Contains(out, "hunter2") {
		t.Errorf("got %s", out)
	}

	pair, err := tls.LoadX509KeyPair("secure/ca-key.pem", "secure/ca-key.pem")
	clitest.Check(t, err)
	authority := security.IdentityOf(pair)
	for daysLeft, code := range map[int]int{10: 0, -10: 1} {
		id, err := authority.Issue("broker", []string{"localhost"}, time.Now().AddDate(-1, 0, daysLeft))
		clitest.Check(t, err)
		text, err := id.PEM()
		clitest.Check(t, err)
		sh.write("secure/broker.pem", string(text))
		sh.expect(code, check, `"CN=broker" expire`)
	}
}

func TestSecurityCheckFindsReadableSecrets(t *testing.T) {
	dir, err := os.MkdirTemp("/tmp", "") // others cannot enter the parent of t.TempDir
	clitest.Check(t, err)
	t.Cleanup(func() { clitest.Check(t, os.RemoveAll(dir)) })
	t.Chdir(dir)
	sh := shell{T: t}
	sh.write("server.properties", "gregor.zookeeper.digest=a:b\n")
	clitest.Check(t, os.Chmod("server.properties", 0o644))
	sh.expect(0, "security check server.properties", "0 warnings")
	clitest.Check(t, os.Chmod(dir, 0o755))
	sh.expect(0, "security check server.properties", "server.properties holds passwords", "chmod o-rwx")
}

func TestUser(t *testing.T) {
	sh := newShell(t)
	sh.expect(0, "security init secure")
	manage := func(where string) {
		sh.input("one\n").expect(0, "user add alice"+where, "Added the user alice.")
		sh.input("two\n").expect(1, "user add alice"+where, "add --replace")
		sh.expect(0, "user list"+where, "alice SCRAM-SHA-256,SCRAM-SHA-512")
		sh.expect(0, "user add alice --replace --generate --mechanism scram-sha-512 --format json"+where, `"password":"`,
			"alice can no longer log in with SCRAM-SHA-256")
		sh.expect(0, "user delete alice --dry-run"+where, "alice SCRAM-SHA-512 Dry run")
		sh.expect(1, "user delete alice bob"+where, "bob does not exist")
		sh.expect(0, "user delete alice bob --if-exists"+where, "Deleted 1 user.")
	}
	const stopped = " --config secure/server.properties"
	manage(stopped)
	running := sh.serve()
	manage(running)
	sh.expect(1, "user list"+stopped, "go through the running broker")
	sh.expect(1, "user list"+stopped+running, "give either")
	sh.expect(1, "user list --config=", "--config is empty")
	sh.expect(0, "user delete admin --dry-run"+running, "this locks you out")
	sh.expect(1, "user add User:bob"+running, "is a principal")
	sh.expect(1, "user add bob"+running, "standard input has no password")

	sh.input("hunter2\r\n").expect(0, "user add bob"+running)
	admin := strings.TrimSpace(sh.read("secure/admin.password"))
	sh.write("bob.properties", strings.NewReplacer(admin, "hunter2", `"admin"`, `"bob"`).Replace(sh.read("secure/admin.properties")))
	sh.expect(1, "user list"+running+" -F bob.properties", "needs the permission describe")
}

func TestReplacedPasswordEndsOnlyTheSessionsOfAnother(t *testing.T) {
	sh := newShell(t)
	sh.expect(0, "security init secure")
	running := sh.serve()
	sh.input("one\n").expect(0, "user add alice --client-file alice.properties"+running)
	client, err := (&connect.Options{ConfigFile: "alice.properties", Timeout: time.Minute}).Client(t.Context(), kgo.RequestRetries(0))
	clitest.Check(t, err)
	defer client.Close()
	alice := client.SeedBrokers()[0]
	request := func() error {
		_, err := alice.Request(t.Context(), kmsg.NewPtrMetadataRequest())
		return err
	}
	clitest.Check(t, request())
	sh.input("one\n").expect(0, "user add alice --replace"+running)
	clitest.Check(t, request())
	sh.input("two\n").expect(0, "user add alice --replace"+running)
	if request() == nil {
		t.Error("the session of the replaced password goes on")
	}

	// Either change ends the command's own session, and must be complete nevertheless.
	sh.expect(0, "user add admin --replace --generate --client-file next.properties"+running, "Changed the password")
	sh.expect(0, "user delete admin alice --yes"+running+" -F next.properties", "Deleted 2 users.")
}
