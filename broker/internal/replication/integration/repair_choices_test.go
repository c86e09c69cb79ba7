package integration_test

import (
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

func put[In, Out any](client *kafkatest.Client, q protocol.Question[In, Out], in In) (out Out, err error) {
	body, err := json.Marshal(in)
	if err != nil {
		return out, err
	}
	resp := ask(client, string(q), string(body))
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return out, err
	}
	err = json.Unmarshal(resp.Body, &out)
	return out, err
}

// awaitItem returns the first item of a kind that gregor repair would list.
func awaitItem(t testing.TB, client *kafkatest.Client, kind string) (item protocol.RepairItem) {
	t.Helper()
	waittest.For(t, func() bool {
		list, err := put(client, protocol.ListRepairs, protocol.RepairFilter{Kind: kind})
		brokertest.Must(t, err)
		if len(list.Items) > 0 {
			item = list.Items[0]
		}
		return item.ID != ""
	})
	return item
}

func decide(t testing.TB, client *kafkatest.Client, item protocol.RepairItem, choice string) []protocol.RepairFailure {
	t.Helper()
	d := protocol.RepairDecision{Kind: item.Kind, IDs: []string{item.ID}, Choice: choice}
	failures, err := put(client, protocol.DecideRepair, d)
	brokertest.Must(t, err)
	return failures
}

func choose(t testing.TB, b *brokertest.Broker, kind, choice string) {
	t.Helper()
	client := b.Dial()
	item := awaitItem(t, client, kind)
	if failures := decide(t, client, item, choice); len(failures) > 0 {
		t.Fatalf("%s for %+v: %v", choice, item, failures)
	}
}

func TestLossIsNotAcceptedAfterTheCopyHasReturned(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startWithLastInSync(t)
		c.Brokers[2].Stop()
		c.removeSegments(2, 0)
		client := c.StartWith(2, broker.Config{}).Dial()
		awaitOffline(c, 2)
		stale := awaitItem(t, client, "missing_offsets")
		c.Start(1)
		if failures := decide(t, client, stale, "accept"); len(failures) != 1 {
			t.Fatalf("%+v was accepted", stale)
		}
		c.wantRepaired("first", "second")
	})
}

func allowAlice(t testing.TB, admin *kafkatest.Client, op kmsg.ACLOperation, on kmsg.ACLResourceType, name string) {
	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: on, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:alice", Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}
	resp := kafkatest.Do[*kmsg.CreateACLsResponse](admin, 2, req)
	brokertest.Must(t, kerr.ErrorForCode(resp.Results[0].ErrorCode))
}

func TestRepairChecksRightsAndFollowsNoLink(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir, elsewhere := t.TempDir(), t.TempDir()
		stray, other := filepath.Join(dir, "t-0."+strings.Repeat("a", 32)+"-stray"), filepath.Join(elsewhere, "1.log")
		brokertest.Must(t, os.Mkdir(stray, 0o755), os.WriteFile(filepath.Join(stray, "0.log"), []byte("kept"), 0o644),
			os.WriteFile(other, []byte("other"), 0o644), os.Symlink(other, filepath.Join(stray, "1.log")))
		b := brokertest.Start(t, dir, append(brokertest.WithUsers("admin", "alice"),
			"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", "super.users", "User:admin")...)
		brokertest.Must(t, os.Symlink(elsewhere, strings.Replace(stray, "t-0.", "t-1.", 1)),
			os.Symlink(other, filepath.Join(dir, "1-0.unreplayed")))
		admin, alice := b.DialAs("admin"), b.DialAs("alice")
		list, err := put(admin, protocol.ListRepairs, protocol.RepairFilter{Kind: "set_aside"})
		if err != nil || len(list.Items) != 1 || len(list.Items[0].Files) != 1 || list.Items[0].Bytes != 4 {
			t.Fatalf("the list is %+v, %v", list, err)
		}
		item := list.Items[0]

		_, listing := put(alice, protocol.ListRepairs, protocol.RepairFilter{Kind: item.Kind})
		_, reading := put(alice, protocol.ReadSetAside, protocol.SetAsideRead{ID: item.ID})
		_, deciding := put(alice, protocol.DecideRepair,
			protocol.RepairDecision{Kind: item.Kind, IDs: []string{item.ID}, Choice: "delete"})
		for _, err := range []error{listing, reading, deciding} {
			if !errors.Is(err, kerr.ClusterAuthorizationFailed) {
				t.Errorf("a user without rights gets %v", err)
			}
		}
		allowAlice(t, admin, kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, "kafka-cluster")
		if list, err := put(alice, protocol.ListRepairs, protocol.RepairFilter{}); list.Hidden != 1 || list.Items != nil {
			t.Errorf("a user who may not describe the topic gets %+v, %v", list, err)
		}
		allowAlice(t, admin, kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "t")
		_, reading = put(alice, protocol.ReadSetAside, protocol.SetAsideRead{ID: item.ID})
		if !errors.Is(reading, kerr.TopicAuthorizationFailed) || len(decide(t, alice, item, "delete")) != 1 {
			t.Errorf("a user who may only describe the topic has deleted it, or reads with %v", reading)
		}
		for _, read := range []protocol.SetAsideRead{{}, {ID: other}, {ID: item.ID, File: 1}, {ID: item.ID, Position: -1}} {
			if _, err := put(admin, protocol.ReadSetAside, read); !errors.Is(err, kerr.InvalidRequest) {
				t.Errorf("%+v gets %v", read, err)
			}
		}

		brokertest.Must(t, os.WriteFile(filepath.Join(stray, "2.log"), []byte("more"), 0o644))
		if failures := decide(t, admin, item, "delete"); len(failures) != 1 {
			t.Fatal("more was deleted than was shown")
		}
		failures := decide(t, admin, awaitItem(t, admin, "set_aside"), "delete")
		_, strayErr := os.Stat(stray)
		if _, err := os.Stat(other); err != nil || strayErr == nil || len(failures) > 0 {
			t.Errorf("the failures are %v, the directory gives %v, and the target of its link %v", failures, strayErr, err)
		}
	})
}

func TestUnservedLogAndNotesAreSettledWithoutAStop(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		database := filepath.Join(dir, "gregor-meta.db")
		brokertest.Start(t, dir).Stop()
		old, err := os.ReadFile(database)
		brokertest.Must(t, err)
		b := brokertest.Start(t, dir)
		b.Dial().CreateTopic("t", 1)
		produceLarge(t, b, 1)
		b.Stop()
		brokertest.Must(t, os.WriteFile(database, old, 0o644),
			os.WriteFile(filepath.Join(dir, "gregor-settings-lost.txt"), nil, 0o644),
			os.WriteFile(filepath.Join(dir, "gregor-partitions-lost.txt"), []byte("u-0\n"), 0o644))

		b = brokertest.Start(t, dir)
		choices := map[string]string{"unserved_logs": "delete", "settings_lost": "accept", "partitions_lost": "accept"}
		for kind, choice := range choices {
			choose(t, b, kind, choice)
		}
		b.Stop()
		list, err := put(brokertest.Start(t, dir).Dial(), protocol.ListRepairs, protocol.RepairFilter{})
		if err != nil || len(list.Items) > 0 {
			t.Errorf("after a restart, the list is %+v, %v", list, err)
		}
	})
}

func TestForceAcceptsAGapInATransactionAndIsAudited(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, client := brokertest.StartTxns(t, dir)
		client.CreateTopic("t", 1, "segment.bytes", "100") // a segment for each batch
		producer := client.InitTxn("p", false)
		codes := [...]int16{producer.AddPartitions("t", 0), producer.Write(9, "t", 0, "first"), producer.End(true)}
		if codes != [3]int16{} {
			t.Fatalf("the transaction gives %v", codes)
		}
		waittest.Until(t, func() error { return waittest.Equal(b.LastStable("t", 0), 2) })
		produceValue(t, b, "t", 0, "last")
		b.Stop()
		brokertest.RemoveSegment(t, filepath.Join(dir, "t-0"), 1)

		logged := new(kafkatest.LogBuffer)
		b = brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(logged, nil))}, dir).MustStart()
		client = b.Dial()
		item := awaitItem(t, client, "missing_offsets")
		if len(decide(t, client, item, "accept")) != 1 || b.LastStable("t", 0) != 0 {
			t.Fatalf("%+v does not hold the transaction back", item)
		}
		choose(t, b, "missing_offsets", "force")
		waittest.Until(t, func() error { return waittest.Equal(b.LastStable("t", 0), 3) })
		line := regexp.MustCompile(`msg=repair .*User:ANONYMOUS.* change=force kind=missing_offsets id=` + item.ID + ` topic=t`)
		if !line.MatchString(logged.String()) {
			t.Errorf("the choice is not in the audit log:\n%s", logged)
		}
	})
}

func TestGroupAcceptsItsLossWithReadRights(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), slices.Concat(brokertest.WithUsers("admin", "alice"), kafkatest.QuickGroups(),
			[]string{"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", "super.users", "User:admin"})...)
		admin, alice := b.DialAs("admin"), b.DialAs("alice")
		admin.FindCoordinator("g")
		b.AwaitCoordinators()
		admin.CreateAgedTopic("t")
		admin.CommitOffset("g", "t", 0)
		admin.MustAlter(kmsg.ConfigResourceTypeTopic, "t", kafkatest.Set("retention.ms", "0"))
		stored := b.Partition("t", 0).Log
		waittest.For(t, func() bool {
			brokertest.Part[*maintenance.Manager](b).CheckRetention()
			list, err := put(admin, protocol.ListRepairs, protocol.RepairFilter{Group: "g"})
			return err == nil && stored.StartOffset() == 5 && len(list.Items) == 1 &&
				strings.Contains(list.Items[0].Stake, "5 records")
		})
		item := awaitItem(t, admin, "unread_deleted")

		allowAlice(t, admin, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "t")
		allowAlice(t, admin, kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, "g")
		if len(decide(t, alice, item, "accept")) != 1 {
			t.Fatal("a user who may not read the group has accepted its loss")
		}
		allowAlice(t, admin, kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "g")
		failures := decide(t, alice, item, "accept")
		if list, err := put(admin, protocol.ListRepairs, protocol.RepairFilter{}); len(failures)+len(list.Items) > 0 || err != nil {
			t.Errorf("the failures are %v, and the list is %+v, %v", failures, list, err)
		}
	})
}
