package integration_test

import (
	"strings"
	"testing"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol/mirrorapi"
)

func (s *side) adoptWithAccess(source *side) (plan string) {
	s.T.Helper()
	r := loginAt(source, "admin")
	r.ACLs, r.Credentials, r.Adopt = new(true), new(true), true
	return s.must(mirrorapi.Create, r)
}

func (s *side) promoteAndUnlink(topics ...string) {
	s.T.Helper()
	s.promoteUntil("")
	for _, name := range topics {
		s.awaitState(name, mirrorapi.Promoted)
	}
	s.must(mirrorapi.Delete, named())
}

func TestAccessFollowsOnTheWayBackAndAfterIt(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		primary, standby, user := linkedWithAccess(t)
		standby.promoteAndUnlink("t", "t2")
		standby.setUser("app", "second")
		standby.setQuota("app", 6000)

		if plan := primary.adoptWithAccess(standby); !strings.Contains(plan, `passwords of the source: \"app\"`) {
			t.Fatalf("the plan does not name the password that it replaces: %s", plan)
		}
		primary.promoteAndUnlink("t", "t2")
		primary.awaitUserKey("app", sha256Key, standby.userKey("app", sha256Key))
		primary.awaitUserKey("app", byteRate, "6000")

		standby.adoptWithAccess(primary)
		primary.setUser("app", "third")
		primary.setQuota("app", 0)
		primary.revokeAll()
		standby.awaitRound()
		standby.awaitUserKey("app", sha256Key, primary.userKey("app", sha256Key))
		standby.awaitUserKey("app", byteRate, "")
		user.wantDenied("t")
	})
}

func TestAnAdoptionLeavesOtherApplicationsTheirAccess(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		primary, standby, _ := linkedWithAccess(t)
		standby.promoteAndUnlink("t", "t2")
		primary.fill("own")
		primary.allow("app", api.Read, api.Topic("own"))
		credential := primary.userKey("app", sha256Key)
		standby.setUser("app", "second")
		standby.setQuota("app", 6000)

		primary.adoptWithAccess(standby)
		standby.revokeAll()
		primary.awaitRound()
		primary.awaitUserKey("app", sha256Key, credential)
		primary.awaitUserKey("app", byteRate, "5000")
		(&side{Client: primary.broker.DialAs("copy")}).write("own", "d")
	})
}

func TestWhatWasRemovedSinceTheMoveIsNamedOnTheWayBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const topicKey, groupKey = "compression.type", "consumer.session.timeout.ms"
		primary, standby, _ := linkedWithAccess(t)
		primary.commit("g", 1)
		standby.promoteAndUnlink("t", "t2")
		primary.commit("g-deleted", 1)
		primary.SetTopicConfig("t", topicKey, "gzip")
		primary.MustAlter(groupConfig, "g", kafkatest.Set(groupKey, "50000"))
		standby.setUser("app", "")
		standby.revokeAll()

		wantText(t, primary.adoptWithAccess(standby), "ALLOW User:app READ", topicKey)
		wantText(t, primary.stopResult(nil), "ALLOW User:app READ", topicKey, `exist only here: "app"`, `settings only here: "g"`,
			`none at the source: "g-deleted"`)
	})
}
