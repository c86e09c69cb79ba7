package link

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/acl/aclstore"
	"gregor/broker/internal/security/acl/authorizer"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/testkit/certtest"
	"gregor/internal/testkit/waittest"
)

const withAuthorizer = "authorizer.class.name=" + config.StandardAuthorizer

func withSCRAM(user, password string, more ...string) []string {
	return append([]string{
		"listeners=SASL_PLAINTEXT://127.0.0.1:1", "security.inter.broker.protocol=SASL_PLAINTEXT",
		"sasl.enabled.mechanisms=SCRAM-SHA-256", "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256",
		fmt.Sprintf("listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram."+
			`ScramLoginModule required username=%q password=%q user_admin="first";`, user, password),
	}, more...)
}

func withTLS(t *testing.T, own *certtest.Identity, trusted *certtest.Identity) []string {
	return []string{
		"listeners=SSL://127.0.0.1:1", "security.inter.broker.protocol=SSL", "ssl.client.auth=required",
		"ssl.keystore.location=" + certtest.File(t, own.KeyStore()),
		"ssl.truststore.location=" + certtest.File(t, trusted.CertificatePEM),
	}
}

// newTree returns a tree with these paths and their data.
func newTree(t *testing.T, nodes map[string][]byte) meta.Tree {
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
	must(t, err)
	t.Cleanup(func() { tree.Close() })
	for path, data := range nodes {
		must(t, metatree.Ensure(t.Context(), tree, path, data))
	}
	return tree
}

func TestOnlyTheInterBrokerListenerServesTheQuorum(t *testing.T) {
	to := listen(t, nil, "listeners=OUTSIDE://127.0.0.1:1,INSIDE://127.0.0.1:2", "inter.broker.listener.name=INSIDE",
		"listener.security.protocol.map=OUTSIDE:PLAINTEXT,INSIDE:PLAINTEXT")
	to.open()
	from, addrs := listen(t, nil), to.config.Listeners.Addrs()
	wantNotSent(t, from.hello(addrs[0].String()), rpc.ErrUnsupported, "the addresses of the inter-broker listeners")
	must(t, from.hello(addrs[1].String()))
}

func TestCertificates(t *testing.T) {
	ca, other := certtest.NewAuthority(t, "ours"), certtest.NewAuthority(t, "theirs")
	to := listen(t, nil, append(withTLS(t, ca.Issue(t, "node"), ca), withAuthorizer, "super.users=User:CN=node")...)
	from := func(own, trusted *certtest.Identity) error {
		return listen(t, nil, withTLS(t, own, trusted)...).hello(to.address)
	}
	must(t, from(ca.Issue(t, "node"), ca))
	wantNotSent(t, from(ca.Issue(t, "app"), ca), rpc.ErrDenied, "add User:CN=app to super.users")
	wantNotSent(t, from(ca.Issue(t, "node"), other), rpc.ErrDenied, "in this broker's ssl.truststore.location")
	waittest.For(t, func() bool { // the alert can be lost to a reset
		return errors.Is(from(other.Issue(t, "node"), ca), rpc.ErrDenied)
	})
	wantNotSent(t, listen(t, nil).hello(to.address), rpc.ErrNotSent, "has the protocol PLAINTEXT too")
}

func TestUsersBeforeAndAfterTheMetadata(t *testing.T) {
	local := newTree(t, nil)
	for _, user := range []string{"node", "former"} {
		must(t, scram.Offline{Tree: local}.Set(t.Context(), user, "old", scram.Mechanisms()))
	}
	to := listen(t, local, withSCRAM("node", "new")...)
	login := func(user, password string) error {
		return listen(t, nil, withSCRAM(user, password)...).hello(to.address)
	}
	must(t, login("node", "new"))
	must(t, login("former", "old"))
	wantNotSent(t, login("node", "old"), rpc.ErrDenied, "sasl.jaas.config")

	// A client that gets in with a withdrawn password must not be served later.
	dialer := listen(t, nil, withSCRAM("former", "old")...).config.Listeners.Dialer("client")
	dialer.Quorum = true
	endpoint := meta.Endpoint{Listener: dialer.Listener, Protocol: dialer.Listener, Host: "127.0.0.1"}
	fmt.Sscanf(to.address, "127.0.0.1:%d", &endpoint.Port)
	client, err := dialer.Dial(t.Context(), []meta.Endpoint{endpoint}, nil)
	must(t, err)
	defer client.Close()

	must(t, to.config.Listeners.SASL().Users().SetPassword("node", "newest"))
	to.open()
	if _, err := client.Do(t.Context(), kmsg.NewPtrApiVersionsRequest()); err == nil {
		t.Error("a login from before the start still works")
	}
	must(t, login("node", "newest"))
	wantNotSent(t, login("node", "new"), rpc.ErrDenied, "")
	wantNotSent(t, login("former", "old"), rpc.ErrDenied, "")
}

func TestACLsBeforeAndAfterTheMetadata(t *testing.T) {
	cluster := acl.Pattern{Type: kmsg.ACLResourceTypeCluster, Kind: acl.Literal, Name: "kafka-cluster"}
	local := newTree(t, map[string][]byte{
		meta.ClusterIDPath: meta.EncodeClusterID("c"),
		aclstore.Path(cluster): aclstore.Encode([]acl.Entry{
			{Principal: "User:ANONYMOUS", Host: "*", Operation: kmsg.ACLOperationClusterAction, Permission: acl.Allow},
		}),
	})
	from, to := listen(t, nil), listen(t, local, withAuthorizer)
	must(t, from.hello(to.address))

	withdrawn, err := authorizer.Interim(t.Context(), to.config.Settings.Current(), newTree(t, nil), to.config.Audit)
	must(t, err)
	to.SetAuthorizer(withdrawn)
	for range 100 {
		if err := from.hello(to.address); !errors.Is(err, rpc.ErrDenied) {
			t.Fatalf("the open connection gives %v", err)
		}
	}
	if n := strings.Count(to.log.String(), "msg=denied"); n == 0 || n > 10 {
		t.Errorf("the audit log has %d denials", n)
	}
}

func TestNodeThatLostItsAuthorizerDoesNotListen(t *testing.T) {
	for _, c := range []struct {
		name     string
		denied   bool // by default, as the node remembers it
		settings []string
		refused  bool
	}{
		{name: "one line is lost", denied: true, settings: []string{"super.users=User:node"}, refused: true},
		{name: "the super users are lost too", denied: true, refused: true},
		{name: "the advice is followed", denied: true, settings: []string{"authorizer.class.name="}},
		{name: "the round before has allowed everyone"},
	} {
		t.Run(c.name, func(t *testing.T) {
			local := newTree(t, map[string][]byte{
				protection.Path: protection.State{Authorizer: true, Deny: c.denied}.Encode(),
			})
			to, err := tryListen(t, local, withSCRAM("node", "secret", c.settings...)...)
			if !c.refused {
				must(t, err)
				must(t, listen(t, nil, withSCRAM("node", "secret")...).hello(to.address))
				return
			}
			refusal, _ := errors.AsType[protection.Refusal](err)
			if !strings.HasSuffix(string(refusal), " authorizer.class.name=") {
				t.Errorf("got %v, want a refusal that names the line", err)
			}
		})
	}
}

func TestEmptyNodeAllowsOnlySuperUsers(t *testing.T) {
	from, to := listen(t, nil), listen(t, newTree(t, nil), withAuthorizer, "allow.everyone.if.no.acl.found=true")
	wantNotSent(t, from.hello(to.address), rpc.ErrDenied, "add User:ANONYMOUS to super.users")
	if strings.Count(to.log.String(), "allows only super.users") != 1 {
		t.Error("the audit log does not say why")
	}
}

func TestDynamicSettingsApplyBeforeTheMetadata(t *testing.T) {
	withdrawn, ca := certtest.NewAuthority(t, "withdrawn"), certtest.NewAuthority(t, "current")
	local := newTree(t, map[string][]byte{"/config/brokers/1": meta.EncodeConfig(map[string]string{
		"listener.name.ssl.ssl.truststore.location": certtest.File(t, ca.CertificatePEM),
		"listener.name.ssl.ssl.keystore.location":   certtest.File(t, ca.Issue(t, "node").KeyStore()),
	})})
	to := listen(t, local, withTLS(t, withdrawn.Issue(t, "node"), withdrawn)...)
	must(t, listen(t, nil, withTLS(t, ca.Issue(t, "node"), ca)...).hello(to.address))
	if listen(t, nil, withTLS(t, withdrawn.Issue(t, "node"), ca)...).hello(to.address) == nil {
		t.Error("the authority of the file is still trusted")
	}
}

func TestOnlyANewClusterGetsTheUsersOfTheFile(t *testing.T) {
	n := listen(t, nil, withSCRAM("node", "secret")...)
	for epoch, want := range []int{2, 0} {
		tree := newTree(t, map[string][]byte{meta.ControllerEpochPath: meta.EncodeEpoch(int32(epoch))})
		must(t, n.SeedLogin(t.Context(), tree))
		if users, err := (scram.Offline{Tree: tree}).List(t.Context()); len(users) != want || err != nil {
			t.Errorf("at controller epoch %d the users are %v, %v", epoch, users, err)
		}
	}
}
