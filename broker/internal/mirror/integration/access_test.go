package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
)

const byteRate, sha256Key = "producer_byte_rate", "SCRAM-SHA-256"

// setUser deletes the user if the password is empty.
func (s *side) setUser(name, password string) {
	r := new(kmsg.AlterUserSCRAMCredentialsRequest)
	if password == "" {
		r.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: name, Mechanism: 1}}
	} else {
		r.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			{Name: name, Mechanism: 1, Iterations: 4096, Salt: scram.NewSalt(), SaltedPassword: []byte(password)},
		}
	}
	resp := kafkatest.Do[*kmsg.AlterUserSCRAMCredentialsResponse](s.Client, 0, r)
	kafkatest.WantCode(s.T, "changing a user", resp.Results[0].ErrorCode, nil)
}

// setQuota removes the quota if the rate is 0.
func (s *side) setQuota(user string, rate float64) {
	resp := kafkatest.Do[*kmsg.AlterClientQuotasResponse](s.Client, 1, &kmsg.AlterClientQuotasRequest{
		Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &user}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: byteRate, Value: rate, Remove: rate == 0}},
		}},
	})
	kafkatest.WantCode(s.T, "changing a quota", resp.Entries[0].ErrorCode, nil)
}

func (s *side) userKey(user, key string) string {
	data, _, _ := s.broker.Tree().Get(s.T.Context(), "/config/users/"+user)
	keys, _ := meta.DecodeConfig(data)
	return keys[key]
}

func (s *side) awaitUserKey(user, key, value string) {
	s.T.Helper()
	waittest.Until(s.T, func() error { return waittest.Equal(s.userKey(user, key), value) })
}

// stopResult repeats a promotion until it has gone ahead or is refused.
func (s *side) stopResult(reopen *bool, topics ...string) (text string) {
	waittest.For(s.T, func() bool {
		request := mirrorapi.StopRequest{Selection: named(topics...), QuietMs: 1, Reopen: reopen}
		r, err := ask[mirrorapi.Result](s, mirrorapi.Promote, request)
		text = fmt.Sprint(r.Warnings, err)
		return len(r.Waiting) == 0
	})
	return text
}

// linkedWithAccess copies the topics t and t2, which the user copy may use. The SCRAM user app may read t.
func linkedWithAccess(t testing.TB) (source, mirror, user *side) {
	source, mirror = startWithACLs(t), startWithACLs(t)
	source.fill("t")
	source.fill("t2")
	source.allow("copy", api.Read, api.Topic("*"))
	source.allow("copy", api.Write, api.Topic("*"))
	source.allow("copy", api.Read, api.Group("g"))
	source.allow("app", api.Read, api.Topic("t"))
	source.setUser("app", "first")
	source.setQuota("app", 5000)
	r := loginAt(source, "admin")
	r.ACLs, r.Credentials = new(true), new(true)
	mirror.must(mirrorapi.Create, r)
	mirror.awaitUserKey("app", byteRate, "5000")
	mirror.awaitValues("t", "a", "b", "c")
	mirror.awaitValues("t2", "a", "b", "c")
	return source, mirror, &side{Client: mirror.broker.DialAs("copy")}
}

func (s *side) wantDenied(topic string) {
	s.T.Helper()
	kafkatest.WantCode(s.T, "reading "+topic, s.Fetch(topic, 0, 0, 0).ErrorCode, kerr.TopicAuthorizationFailed)
}

func TestClosingWritesAtTheSourceStopsNoMovedProducer(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror, user := linkedWithAccess(t)
		source.addACL("*", api.Write, api.Topic("*"), acl.Deny)
		source.setQuota("app", 1)
		mirror.awaitWarning("so low that they close the source")
		mirror.awaitWarning("promote and failover undo")
		wantText(t, mirror.stopResult(nil, "t"), "are undone here", "DENY User:* WRITE")
		mirror.awaitWarning("not applied to what has been promoted")
		user.write("t", "d")
		mirror.awaitUserKey("app", byteRate, "5000")

		source.broker.Stop()
		mirror.must(mirrorapi.Failover, named())
		user.write("t2", "d")
		mirror.must(mirrorapi.Delete, named())
	})
}

func TestAFailoverLetsNoRevokedProducerBackInUnasked(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror, user := linkedWithAccess(t)
		source.addACL("copy", api.Write, api.Topic("t"), acl.Deny)
		mirror.awaitWarning("DENY User:copy WRITE")
		wantText(t, mirror.must(mirrorapi.Failover, named()), "again with --reopen")
		kafkatest.WantCode(t, "writing", user.tryWrite("t", "d"), kerr.TopicAuthorizationFailed)
		mirror.must(mirrorapi.Failover, mirrorapi.StopRequest{Reopen: new(true)})
		user.write("t", "d")
	})
}

func TestOnlyTheOperatorLetsReadersAndUsersBackIn(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror, user := linkedWithAccess(t)
		credential := source.userKey("app", sha256Key)
		source.addACL("copy", api.Read, api.Topic("*"), acl.Deny)
		source.setUser("app", "")
		wantText(t, mirror.stopResult(nil, "t"), "deleted user app", "DENY User:copy READ", "--reopen")
		mirror.awaitState("t", mirrorapi.Mirroring)
		mirror.awaitUserKey("app", sha256Key, "")
		user.wantDenied("t")

		wantText(t, mirror.stopResult(new(true), "t"), "are undone here")
		user.wantDenied("t2")
		mirror.awaitWarning("these users do not follow the source")
		mirror.awaitUserKey("app", sha256Key, credential)
		user.awaitValues("t", "a", "b", "c")

		wantText(t, mirror.must(mirrorapi.Failover, named()), "again with --reopen")
		mirror.must(mirrorapi.Failover, mirrorapi.StopRequest{Reopen: new(false)})
		user.wantDenied("t2")
		mirror.must(mirrorapi.Failover, mirrorapi.StopRequest{Reopen: new(true)})
		user.awaitValues("t2", "a", "b", "c")
	})
}

func TestACleanUpAtTheSourceStopsNoMovedApplication(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror, user := linkedWithAccess(t)
		credential, rights := source.userKey("app", sha256Key), mirror.acls()
		source.allow("other", api.Read, api.Group("h"))
		mirror.promoteUntil("", "t")
		kafkatest.Do[*kmsg.DeleteTopicsResponse](source.Client, 5, &kmsg.DeleteTopicsRequest{TopicNames: []string{"t"}})
		source.setUser("app", "")
		source.setQuota("app", 0)
		source.addACL("copy", api.Read, api.Topic("*"), acl.Deny)
		source.revokeAll()
		for _, text := range []string{"these rights stay", "users do not follow", "quotas do not follow", "DENY rules of the source"} {
			mirror.awaitWarning(text)
		}
		waittest.Until(t, func() error { return waittest.Equal(mirror.acls(), rights) })
		mirror.awaitUserKey("app", sha256Key, credential)
		mirror.awaitUserKey("app", byteRate, "5000")
		user.write("t", "d")
		user.awaitValues("t", "a", "b", "c", "d")
		user.wantDenied("t2")
	})
}

func TestUsersAndQuotasOfThisSideAreKept(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror, _ := linkedWithAccess(t)
		mirror.setUser("own", "here")
		mirror.setQuota("own", 7000)
		mirror.allow("operator", api.Alter, api.Cluster())
		credential := mirror.userKey("own", sha256Key)
		for _, name := range []string{"own", "admin", "operator", "copy", "app"} {
			source.setUser(name, "second")
		}
		source.setQuota("own", 8000)
		source.setQuota("app", 0)
		mirror.awaitUserKey("app", sha256Key, source.userKey("app", sha256Key))
		mirror.awaitUserKey("app", byteRate, "")
		mirror.awaitWarning(`PLAIN: "admin", "copy", "operator"`)
		mirror.awaitWarning(`set here: "own"`)
		mirror.awaitWarning("producer_byte_rate of user own")
		mirror.awaitUserKey("own", sha256Key, credential)
		mirror.awaitUserKey("admin", sha256Key, "")

		mirror.setUser("own", "")
		mirror.setQuota("own", 0)
		mirror.awaitUserKey("own", sha256Key, source.userKey("own", sha256Key))
		mirror.awaitUserKey("own", byteRate, "8000")
		seen := source.log.String() + mirror.log.String() + mirror.must(mirrorapi.Status, named())
		wantText(t, seen, "credentials read for a mirror", "link=old")
		if strings.Contains(seen, "stored_key") {
			t.Error("a credential is shown")
		}
	})
}

func TestUsersAndACLsAreNamedUnlessTheyAreAskedFor(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := startWithACLs(t), start(t)
		source.setUser("app", "first")
		source.allow("app", api.Read, api.Topic("t"))
		source.allow("copy", api.Describe, api.Cluster())
		r := loginAt(source, "copy")
		r.ValidateOnly = true
		wantText(t, mirror.must(mirrorapi.Create, r), `\"app\"; users are not copied`, `\"User:app\"; ACLs are not copied`,
			"gregor mirror update old --credentials", "gregor mirror update old --acls",
			"rights on the cluster", "lacks DESCRIBE_CONFIGS on the cluster")
		r.Credentials = new(true)
		mirror.refuses(mirrorapi.Create, r, "lacks ALTER on the cluster")
		source.allow("copy", api.Alter, api.Cluster())
		wantText(t, mirror.must(mirrorapi.Create, r), "without TLS")

		r.Source = linkTo(mirror.broker.Addr()).Source
		source.refuses(mirrorapi.Create, r, "the source has no authorizer")
	})
}
