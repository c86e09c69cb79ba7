package integration_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func (s *side) beforeFailover(topics ...string) string {
	return s.must(mirrorapi.Status, mirrorapi.StatusRequest{Selection: named(topics...), BeforeStop: true})
}

func (s *side) writeToRegistry(key, value string) {
	records := kafkatest.Batch(s.T, batch.None, kafkatest.NewRecord(key, value, kafkatest.NowMillis()))
	kafkatest.WantCode(s.T, "writing", s.Produce(schemas, 0, records).ErrorCode, nil)
}

func wantNoText(t testing.TB, got, part string) {
	t.Helper()
	if strings.Contains(got, part) {
		t.Errorf("%q is in %s", part, got)
	}
}

func TestAFailoverFromAnotherProduct(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const schema = `{"subject":"s","version":1,"id":100001,"schema":"\"int\""}`
		p, mirror := startProxy(t, kversion.V2_1_0()), start(t)
		source := p.newSource()
		source.fill(schemas, "cleanup.policy", "compact")
		source.writeToRegistry(`{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}`, schema)
		mirror.must(mirrorapi.Create, linkTo(p.address))
		mirror.awaitValues(schemas, "a", "b", "c", schema)
		mirror.awaitRound()
		source.broker.Stop()
		wantText(t, mirror.beforeFailover(), "skips that input", "auto.offset.reset")
		wantNoText(t, mirror.must(mirrorapi.Status, named()), "skips that input")
		mirror.must(mirrorapi.Failover, named())
		mirror.wantHighestSchemaID(200_001)
	})
}

func TestOffsetsWaitForTheMarkersOfTheirTransaction(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, "offsets.topic.num.partitions", "1", "offsets.topic.replication.factor", "1",
			"transaction.state.log.num.partitions", "1", "transaction.state.log.replication.factor", "1").OnZooKeeper().StartAll()
		c.CreateTopic("t", []int32{0, 1}, "min.insync.replicas", "1")
		c.Brokers[1].Stop()
		source, mirror := sideOf(c.WaitForISR("t", 0, 0)), start(t)
		source.write("t", "a", "b", "c")
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		source.commit("g", 1)
		mirror.awaitOffset("g", 1)
		txn := source.beginTransaction("d")
		kafkatest.WantCode(t, "adding the group", txn.AddOffsets("g"), nil)
		kafkatest.WantCode(t, "committing the offset", txn.CommitTxnOffset(3, "g", "t", 3), nil)
		source.SetTopicConfig("t", "min.insync.replicas", "2") // refuses the marker
		source.awaitKey("t", "min.insync.replicas", "2")
		txn.End(true)
		source.awaitOffset("g", 3)
		for _, witness := range []string{"g-round-1", "g-round-2", "g-round-3"} {
			source.commit(witness, 0)
			mirror.awaitOffset(witness, 0)
		}
		if got := mirror.FetchOffset("g", "t").Offset; got != 1 {
			t.Errorf("the group is at %d, and its output is %q", got, mirror.CommittedValues("t", 0))
		}
		source.SetTopicConfig("t", "min.insync.replicas", "1")
		mirror.awaitOffset("g", 3)
		wantNoText(t, mirror.beforeFailover(), "skips that input")
	})
}

func TestAStreamsApplicationMovesAsAWhole(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const changelog = "g-sum-changelog"
		source, mirror := linked(t)
		source.fill("t-out")
		source.fill(changelog)
		source.commit("g", 1)
		mirror.awaitState(changelog, mirrorapi.Mirroring)
		wantText(t, mirror.stopResult(nil, "t"), `Streams application: "`+changelog)
		wantText(t, mirror.stopResult(nil, changelog), `Streams application: "t"`)
		wantText(t, mirror.beforeFailover("t", changelog), `stay mirrors: \"t-out\"`)
		mirror.promoteUntil("", "t", changelog)
	})
}

func TestFailoverNamesStreamsApplications(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		source.commit("g", 1)
		mirror.awaitOffset("g", 1)
		wantNoText(t, mirror.beforeFailover(), "state.dir")
		for _, changelog := range []string{"g-sum-changelog", "tally-sum-changelog"} {
			source.fill(changelog)
			mirror.awaitState(changelog, mirrorapi.Mirroring)
		}
		source.broker.Kill()
		wantText(t, mirror.beforeFailover(), `copy: \"g\"; delete the state.dir`, `copy: \"tally-sum-changelog\"; delete`)
	})
}

func TestRightsThatMayHideGroupsOrTopicsAreNamed(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := startWithACLs(t), start(t)
		r := loginAt(source, "copy")
		r.ValidateOnly = true
		wantText(t, mirror.must(mirrorapi.Create, r), "groups that the link's user", "internal topics of Kafka Streams")
		source.allow("copy", api.Describe, api.Cluster())
		source.allow("copy", api.Describe, api.Topic("*"))
		source.addACL("other", api.Describe, api.Topic("secret"), acl.Deny)
		wantNoText(t, mirror.must(mirrorapi.Create, r), "unseen")
		source.addACL("copy", api.Describe, api.Topic("g-sum-changelog"), acl.Deny)
		wantText(t, mirror.must(mirrorapi.Create, r), "internal topics of Kafka Streams")
	})
}

func TestAReadOnlyRegistryIsNotPromotedUnasked(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const key = `{"keytype":"MODE","subject":null,"magic":0}`
		for _, keeps := range []bool{false, true} {
			source, mirror := withSchemas(start(t)), start(t)
			source.writeToRegistry(key, `{"mode":"READONLY"}`)
			mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
			wantText(t, mirror.awaitRefusal(), "READWRITE", "--reopen=false")
			if !keeps {
				source.writeToRegistry(key, `{"mode":"READWRITE"}`)
			}
			wantText(t, mirror.stopResult(new(!keeps)), "<nil>")
		}
	})
}

func TestWhatClosedTheOldPrimaryStopsTheWayBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		primary, standby, _ := linkedWithAccess(t)
		primary.addACL("*", api.Write, api.Topic("*"), acl.Deny)
		primary.setQuota("copy", 1)
		standby.promoteAndUnlink("t", "t2")
		primary.adoptWithAccess(standby)
		wantText(t, primary.awaitRefusal(), "DENY User:* WRITE", "remove them here",
			"producer_byte_rate of user copy")

		primary.setQuota("copy", 0)
		kafkatest.Do[*kmsg.DeleteACLsResponse](primary.Client, 3, &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
			ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: acl.Literal, Operation: api.Write, PermissionType: acl.Deny,
		}}})
		primary.promoteUntil("")
		(&side{Client: primary.broker.DialAs("copy")}).write("t", "d")
	})
}

func TestAStopNamesTheTargetsToClose(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t), start(t)
		source.fill("t")
		source.fill("t-later", "gregor.deliver.to", "t", "gregor.deliver.after.ms", "3600000")
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.await(func(mirrorapi.Link) bool {
			later := mirror.broker.Topic("t-later")
			return later != nil && later.Config().Delivery.To != ""
		})
		wantText(t, mirror.beforeFailover(), `closed these targets there to new records: \"t\"`)
	})
}

func TestRunningConsumersAreNamedBeforeAPromotion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t), start(t)
		source.fill("t")
		source.fill("t2")
		source.commit("g", 1)
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitOffset("g", 1)
		mirror.awaitRound()
		preview := func(topics ...string) string {
			request := mirrorapi.StatusRequest{Selection: named(topics...), BeforeStop: true, Fresh: true}
			return mirror.must(mirrorapi.Status, request)
		}
		const warning = "members at the source"
		wantNoText(t, preview(), warning)
		source.Member("g")
		waittest.For(t, func() bool { return strings.Contains(preview(), warning) })
		wantNoText(t, preview("t2"), warning)
	})
}
