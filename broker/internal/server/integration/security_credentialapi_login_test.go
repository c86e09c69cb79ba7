package integration_test

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/broker"
	credentials "gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/testkit/waittest"
)

func withSCRAM(settings ...string) []string {
	return append(append(brokertest.WithUsers("admin", "alice", "bob"),
		"sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-512", "connection.failed.authentication.delay.ms", "0"), settings...)
}

// tryLogin returns a client that has logged in with SCRAM, or nil.
func tryLogin(b *brokertest.Broker, auth scram.Auth) *kafkatest.Client {
	c := b.Dial()
	c.Handshake(1, "SCRAM-SHA-512")
	session, token, err := auth.AsSha512Mechanism().Authenticate(b.T.Context(), "")
	for done := false; !done && err == nil; {
		resp := c.Authenticate(string(token))
		if resp.ErrorCode != 0 {
			c.Conn.Close()
			return nil
		}
		done, token, err = session.Challenge(resp.SASLAuthBytes)
	}
	brokertest.Must(b.T, err)
	return c
}

func saltOf(b *brokertest.Broker, user string) string {
	c := b.Dial()
	c.Handshake(1, "SCRAM-SHA-512")
	_, salt, _ := strings.Cut(string(c.Authenticate("n,,n="+user+",r=x").SASLAuthBytes), ",s=")
	return salt
}

func TestFirstUserIsCreatedBeforeTheFirstStart(t *testing.T) {
	ctx, dirs := t.Context(), filepath.Join(t.TempDir(), "new", "a")+","+filepath.Join(t.TempDir(), "b")
	tools := broker.MetadataTools{Layers: []config.Layer{{Values: map[string]string{"log.dirs": dirs}}}}
	brokertest.Must(t, tools.SetUser(ctx, "é/1", "old"), tools.SetUser(ctx, "é/1", "new", "SCRAM-SHA-512"))
	b := brokertest.Start(t, dirs, withSCRAM()...)
	if tryLogin(b, scram.Auth{User: "é/1", Pass: "new"}) == nil || tryLogin(b, scram.Auth{User: "é/1", Pass: "old"}) != nil {
		t.Error("the last password does not count")
	}
	if err := tools.SetUser(ctx, "other", "x"); err == nil {
		t.Error("the metadata of a running broker was changed")
	}
	decoy := saltOf(b, "nobody")
	b.Stop()

	if got := fmt.Sprint(tools.Users(ctx)); got != "map[é/1:[SCRAM-SHA-512]] <nil>" {
		t.Errorf("the users are %s", got)
	}
	if got := fmt.Sprint(tools.DeleteUser(ctx, "é/1")) + fmt.Sprint(tools.DeleteUser(ctx, "x")); got != "true <nil>false <nil>" {
		t.Errorf("deleting: %s", got)
	}
	b = brokertest.Start(t, dirs, withSCRAM()...)
	if tryLogin(b, scram.Auth{User: "é/1", Pass: "new"}) != nil {
		t.Error("a deleted user can log in")
	}
	if got := saltOf(b, "nobody"); got != decoy || got == "" {
		t.Errorf("the salt of an unknown user was %q, and is %q after a restart", decoy, got)
	}
}

func TestFirstUserDoesNotSpoilAnImport(t *testing.T) {
	dir := t.TempDir()
	brokertest.Must(t, os.Mkdir(filepath.Join(dir, "orders-0"), 0o755))
	tools := broker.MetadataTools{Layers: []config.Layer{{Values: map[string]string{"log.dirs": dir}}}}
	if err := tools.SetUser(t.Context(), "a", "b"); !strings.Contains(fmt.Sprint(err), "gregor data import") {
		t.Errorf("got %v", err)
	}
}

func createToken(c *kafkatest.Client, owner string) *kmsg.CreateDelegationTokenResponse {
	r := &kmsg.CreateDelegationTokenRequest{OwnerPrincipalType: new("User"), OwnerPrincipalName: &owner}
	return kafkatest.Do[*kmsg.CreateDelegationTokenResponse](c, 3, r)
}

func authOf(token *kmsg.CreateDelegationTokenResponse) scram.Auth {
	return scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
}

func TestDelegationTokens(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), withSCRAM("delegation.token.secret.key", "key",
		"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", "super.users", "User:admin")...)
	admin, alice, bob := b.DialAs("admin"), b.DialAs("alice"), b.DialAs("bob")
	kafkatest.WantCode(t, "for another owner", createToken(bob, "alice").ErrorCode, kerr.DelegationTokenAuthorizationFailed)
	kafkatest.WantCode(t, "for oneself", createToken(bob, "").ErrorCode, nil)
	token := createToken(admin, "alice")

	type owner = kmsg.DescribeDelegationTokenRequestOwner
	for i, tc := range []struct {
		by     *kafkatest.Client
		owners []owner
		want   int
	}{
		{admin, nil, 2}, {admin, []owner{}, 0}, {admin, []owner{{PrincipalType: "User", PrincipalName: "bob"}}, 1},
		{alice, nil, 1}, {bob, []owner{{PrincipalType: "User", PrincipalName: "alice"}}, 0},
	} {
		r := &kmsg.DescribeDelegationTokenRequest{Owners: tc.owners}
		if got := kafkatest.Do[*kmsg.DescribeDelegationTokenResponse](tc.by, 3, r); len(got.TokenDetails) != tc.want {
			t.Errorf("case %d: got %+v, want %d tokens", i, got, tc.want)
		}
	}

	second := createToken(tryLogin(b, authOf(token)), "")
	kafkatest.WantCode(t, "with a token", second.ErrorCode, kerr.DelegationTokenRequestNotAllowed)
	if second.PrincipalName != "alice" {
		t.Errorf("the token logs in as %s", second.PrincipalName)
	}
	expire := &kmsg.ExpireDelegationTokenRequest{HMAC: token.HMAC, ExpiryPeriodMillis: -1}
	kafkatest.WantCode(t, "by a stranger",
		kafkatest.Do[*kmsg.ExpireDelegationTokenResponse](bob, 2, expire).ErrorCode, kerr.DelegationTokenOwnerMismatch)
	kafkatest.WantCode(t, "by the owner", kafkatest.Do[*kmsg.ExpireDelegationTokenResponse](alice, 2, expire).ErrorCode, nil)
	if tryLogin(b, authOf(token)) != nil {
		t.Error("an expired token can log in")
	}
}

func TestTokensAreOffWithoutASecretKey(t *testing.T) {
	c := brokertest.Start(t, t.TempDir(), withSCRAM()...).DialAs("alice")
	kafkatest.WantCode(t, "create", createToken(c, "").ErrorCode, kerr.DelegationTokenAuthDisabled)
}

func TestUsersAndTokensReachAllBrokers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.NewCluster(t, 2, withSCRAM("delegation.token.master.key", "key",
			"listeners", "SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://127.0.0.1:0", "inter.broker.listener.name", "PLAINTEXT")...).OnZooKeeper().StartAll()
		admin, other := cluster.Brokers[0].DialAs("admin"), cluster.Brokers[1]
		token := createToken(admin, "")
		waittest.For(t, func() bool { return tryLogin(other, authOf(token)) != nil })

		decoy := saltOf(other, "u")
		if decoy != saltOf(cluster.Brokers[0], "u") {
			t.Error("the brokers give an unknown user different salts")
		}
		upsertions := []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{kafkatest.ScramUpsertion("u", 2, 8192)}
		kafkatest.Do[*kmsg.AlterUserSCRAMCredentialsResponse](admin, 0, &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: upsertions})
		waittest.For(t, func() bool { return saltOf(other, "u") != decoy })

		tool := credentials.Offline{Tree: cluster.ZooKeeper, Shared: true}
		brokertest.Must(t, tool.Set(t.Context(), "u", "new", credentials.Mechanisms()))
		waittest.For(t, func() bool { return tryLogin(other, scram.Auth{User: "u", Pass: "new"}) != nil })
	})
}
