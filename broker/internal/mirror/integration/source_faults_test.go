package integration_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/broker"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func aclsWithoutLogins() []string {
	return []string{"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", "super.users", "User:ANONYMOUS"}
}

// copyACLs starts a mirror that copies the ACLs of the source at an address.
func copyACLs(t testing.TB, address string) (mirror *side) {
	mirror = start(t, aclsWithoutLogins()...)
	r := linkTo(address)
	r.ACLs = new(true)
	mirror.must(mirrorapi.Create, r)
	return mirror
}

// awaitCopyOfNewACL adds an ACL for a topic at the source, and waits until the mirror has it.
func awaitCopyOfNewACL(source, mirror *side, topic string) {
	source.T.Helper()
	source.allow("app", api.Read, api.Topic(topic))
	waittest.For(source.T, func() bool { return strings.Contains(mirror.acls(), topic) })
}

func TestALinkKeepsSendingARequestThatTheSourceHasAnsweredBefore(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		versions := kversion.V3_0_0()
		versions.SetMaxKeyVersion(int16(kmsg.ApiVersions), 2)
		p := startProxy(t, versions)
		source := p.newSource(aclsWithoutLogins()...)
		mirror := copyACLs(t, p.address)
		awaitCopyOfNewACL(source, mirror, "t-before")

		p.closing.Store(&[]kmsg.Key{kmsg.DescribeACLs})
		waittest.For(t, func() bool { return p.held.Load() >= 10 })
		p.closing.Store(nil)
		awaitCopyOfNewACL(source, mirror, "t-after")
	})
}

func TestALinkLeavesABrokerOfTheSourceWhoseDiskHangs(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		settings := append(aclsWithoutLogins(), "gregor.disk.stall.timeout.ms", "600")
		c, disk := brokertest.NewCluster(t, 3, settings...).OnZooKeeper(), faultfs.New(vfs.OS())
		c.Start(1)
		c.Start(2)
		logs := new(kafkatest.LogBuffer)
		c.StartWith(0, broker.Config{FS: disk, Logger: slog.New(slog.NewTextHandler(logs, nil))})
		c.CreateTopic("t", []int32{0, 1, 2})
		source, mirror := sideOf(c.Brokers[1]), copyACLs(t, c.Brokers[0].Addr())
		awaitCopyOfNewACL(source, mirror, "t-before")

		frozen := make(chan struct{})
		defer close(frozen)
		disk.Add(faultfs.Rule{Match: func(o faultfs.Op) bool { return o.Kind.Changes() }, Block: frozen})
		records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "stuck", kafkatest.NowMillis()))
		stuck := kafkatest.ProduceRequest("t", 0, -1, records)
		stuck.Version = 7
		c.Brokers[0].Dial().Send(stuck)
		waittest.For(t, func() bool { return strings.Contains(logs.String(), "closes the connections of clients") })
		awaitCopyOfNewACL(source, mirror, "t-after")
	})
}
