package command_test

import (
	"archive/zip"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/command/debug"
	"gregor/cmd/gregor/internal/command/mirror"
	"gregor/cmd/gregor/internal/command/produce"
	"gregor/cmd/gregor/internal/command/topic"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/config"
	"gregor/internal/protocol"
	"gregor/wire"
)

func debugCommand(t *testing.T, flags ...string) clitest.Command {
	build := func(s terminal.Streams) *cobra.Command { return debug.Command(s, func() string { return "test" }) }
	return clitest.Command{T: t, Build: build, Flags: append([]string{"--cpu=0", "--timeout=1m"}, flags...)}
}

// takeBundle returns the files of a bundle, with the profiles decompressed.
func takeBundle(t *testing.T, flags ...string) map[string]string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "bundle.zip")
	debugCommand(t, flags...).Output("bundle", path)
	archive, err := zip.OpenReader(path)
	clitest.Check(t, err)
	defer archive.Close()
	files := map[string]string{}
	for _, f := range archive.File {
		r, err := f.Open()
		if err == nil && strings.HasSuffix(f.Name, ".pprof") {
			r, err = gzip.NewReader(r)
		}
		clitest.Check(t, err)
		data, err := io.ReadAll(r)
		clitest.Check(t, err)
		if strings.HasSuffix(f.Name, ".json") && !json.Valid(data) {
			t.Errorf("%s is not JSON: %s", f.Name, data)
		}
		files[f.Name] = string(data)
	}
	return files
}

func TestBundleHasNoSecretsOrRecords(t *testing.T) {
	identity := clitest.NewIdentity(t, "localhost", nil)
	settings := map[string]string{
		"node.id": "1", "log.dirs": t.TempDir(), "offsets.topic.num.partitions": "1",
		"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "security.inter.broker.protocol": "SASL_PLAINTEXT",
		"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256", "sasl.mechanism.inter.broker.protocol": "PLAIN",
		"authorizer.class.name": config.StandardAuthorizer, "super.users": "User:admin",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": plainModule + ` user_admin="hush" user_alice="hush";`,

		"gregor.initial.scram.users":          `bob="hush-scram"`,
		"ssl.keystore.key":                    identity.KeyPEM,
		"sasl.oauthbearer.token.endpoint.url": "https://id:hush/x@127.0.0.1/token?a=b&secret=hush",
		"config.providers":                    "file",
		"config.providers.file.class":         "org.apache.kafka.common.config.provider.FileConfigProvider",
		"ssl.key.password":                    "${file:" + clitest.WriteFile(t, "password=hush") + ":password}",
		"hush-on-a-line-by-itself":            "",
	}
	for _, key := range words(`password.encoder.secret delegation.token.secret.key ssl.keystore.password plugin.token
		listener.name.other.ssl.truststore.password zookeeper.ssl.keystore.password gregor.zookeeper.digest
		sasl.oauthbearer.client.credentials.client.secret rsm.config.storage.aws.secret.access.key`) {
		settings[key] = "id:hush"
	}
	b, err := broker.New(broker.Config{Settings: settings, Logger: slog.New(slog.NewTextHandler(io.Discard, nil))})
	clitest.Check(t, err)
	clitest.Check(t, b.Start(t.Context()))
	t.Cleanup(func() { clitest.Check(t, b.Shutdown(context.Background())) })
	as := func(user string) []string {
		return []string{"-b", b.Addr(), "-F", clitest.WriteFile(t, plainLogin(user))}
	}
	run := func(build func(terminal.Streams) *cobra.Command, args ...string) {
		clitest.Command{T: t, Build: build, Flags: append(as("admin"), "--timeout=1m"), Stdin: "hush:hush\n"}.Output(args...)
	}
	run(topic.Command, "create", "orders")
	run(produce.Command, "orders", "-K", ":", "-H", "hush=hush")
	run(configs.Command, "set", "--topic=orders", "retention.ms=123456789")
	run(configs.Command, "set", "--broker=1", "listener.name.other.ssl.truststore.password=hush")
	_, source := startWithOuterListener(t, "SASL_PLAINTEXT", "", "sasl.enabled.mechanisms=PLAIN",
		"listener.name.outer.plain.sasl.jaas.config="+plainModule+` user_link="hush";`)
	run(mirror.Command, "create", "old", sourceFlag(t, "bootstrap.servers="+source, plainLogin("link")), "--topics=x")
	debugCommand(t, as("hush-typed-as-the-name")...).Fails("", "bundle")
	conn, err := net.Dial("tcp", b.Addr())
	clitest.Check(t, err)
	defer conn.Close()
	fmt.Fprint(conn, "\x00\x00\x00\x0f\x00hush\x00hush-hush") // a login without its handshake
	_, _ = io.ReadAll(conn)

	denied := takeBundle(t, as("alice")...)
	contains(t, denied["missing.txt"], "metrics.txt", "warnings.log", "*.pprof", "settings.json", "ALTER")
	contains(t, denied["metadata.json"], b.Addr())

	_, advice, _ := strings.Cut(takeBundle(t, as("admin")...)["missing.txt"], "turn it on with: gregor config ")
	run(configs.Command, words(advice)...)
	files := takeBundle(t, append(as("admin"), "--cpu=1ms")...)
	for name, want := range map[string]string{
		"command-version.txt": "gregor test", "cluster-status.json": `"problems"`, "topic-settings.json": "123456789",
		"broker-1/status.json": `"version"`, "broker-1/settings.json": "https://[hidden]@127.0.0.1/token?[hidden]",
		"broker-1/metrics.txt": `topic="orders"`, "broker-1/warnings.log": "login failed",
		"broker-1/goroutine.pprof": "gregor/wire", "broker-1/heap.pprof": "inuse_space", "broker-1/cpu.pprof": "samples",
	} {
		contains(t, files[name], want)
	}
	secret := regexp.MustCompile(`.{0,80}(hush|aHVza|68 ?75 ?73 ?68|PRIVATE KEY).{0,20}`)
	for name, content := range files {
		if found := secret.FindString(content); found != "" {
			t.Errorf("%s has %s", name, found)
		}
	}
	if files["missing.txt"] != "" {
		t.Error(files["missing.txt"])
	}
}

const plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required"

func plainLogin(user string) string {
	return fmt.Sprintf("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=%s username=%q password=%q;",
		plainModule, user, "hush")
}

func TestBundleMistakes(t *testing.T) {
	addr := embedtest.StartBroker(t).Addr()
	debugCommand(t, "-b", addr).Fails("exists", "bundle", clitest.WriteFile(t, "precious"))
	debugCommand(t, "-b", addr).Fails("cannot write", "bundle", filepath.Join(t.TempDir(), "absent", "bundle.zip"))
	debugCommand(t, "-b", addr, "--cpu=2m").Fails("must be from 0 to 1m", "bundle")
}

func TestBundleWithoutAMajority(t *testing.T) {
	t.Parallel()
	c := startThreeNodes(t)
	c.await("three brokers", func(cluster *topology.Cluster) bool { return len(cluster.Brokers) == 3 })
	stopped, stop := context.WithCancel(t.Context())
	stop()
	for _, node := range c.Nodes[1:] {
		_ = node.Shutdown(stopped) // without waiting for a quorum
		_ = node.Shutdown(t.Context())
	}
	c.await("no leader", func(cluster *topology.Cluster) bool {
		quorum, _ := cluster.ReadQuorum(t.Context(), c.Session)
		return quorum != nil && quorum.Leader == nil
	})
	files := takeBundle(t, "-b", c.Nodes[0].Addr())
	contains(t, files["missing.txt"], "broker-2/", "broker-3/")
	contains(t, files["broker-1/metrics.txt"], "gregor_quorum")
	contains(t, files["cluster-status.json"], `"leader": null`)
}

// olderBroker is a broker that lacks the questions of a bundle or, like Apache Kafka, all questions.
type olderBroker struct {
	*embedtest.Broker
	kafka bool
}

func (b olderBroker) Handle(ctx context.Context, req *wire.Request) wire.Reply {
	switch r := req.Body.(type) {
	case *kmsg.ApiVersionsRequest:
		if b.kafka {
			r.ClientSoftwareName = "other"
		}
	case *protocol.QuestionRequest:
		r.Name = strings.Replace(r.Name, "debug.", "unknown.", 1)
	case *kmsg.MetadataRequest:
		self := kmsg.MetadataResponseBroker{NodeID: 1, Host: "127.0.0.1", Port: int32(req.Conn.Local.(*net.TCPAddr).Port)}
		return wire.Reply{Body: wire.Message(&kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{self}})}
	}
	return b.Broker.Handle(ctx, req)
}

func TestBundleOfOlderBrokers(t *testing.T) {
	b := embedtest.StartBroker(t, "node.id=1")
	for kafka, version := range map[bool]string{false: `"version"`, true: `"protocol_version"`} {
		server, err := wire.New(wire.Config{
			Handler: olderBroker{b, kafka}, NewBody: newQuestion,
			Supports: func(int16) (int16, int16, bool) { return 0, 99, true },
		})
		clitest.Check(t, err)
		addr, err := server.Listen("PLAINTEXT", "127.0.0.1:0", nil)
		clitest.Check(t, err)
		server.Serve()
		t.Cleanup(func() { clitest.Check(t, server.Shutdown(context.Background())) })
		files := takeBundle(t, "-b", addr.String())
		contains(t, files["missing.txt"], "broker-1/metrics.txt, broker-1/warnings.log: the broker runs Apache Kafka or an older")
		contains(t, files["broker-1/status.json"], version)
		contains(t, files["broker-1/settings.json"], "log.dirs")
	}
}
