package integration_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/security/acl/aclstore"
	"gregor/broker/internal/security/acl/authorizer"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

const oneACL = `{"version":1,"acls":[{"principal":"User:a","permissionType":"Deny","operation":"Read","host":"*"}]}`

func openToAnonymous() []string {
	return []string{"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:ANONYMOUS"}
}

func TestBrokersShareACLs(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		brokers := brokertest.NewCluster(t, 2, openToAnonymous()...).OnZooKeeper().StartAll().Running()
		first, second := brokers[0].Dial(), brokers[1].Dial()
		if got := create(first, 3, aliceReads("t"), aliceReads("p", asPrefix), aliceReads("a/b")); !slices.Equal(got, []int16{0, 0, 42}) {
			t.Fatalf("got %v", got)
		}
		waittest.For(t, func() bool { return list(second, 3) == "0 p:1 t:1" })
		mustCreate(t, first, aliceReads("u"))
		if got := remove(second, 3, named(nil)); got != "0:3" {
			t.Errorf("deleting at once on another broker: got %s", got)
		}
		waittest.For(t, func() bool { return list(first, 3) == "0" })
	})
}

func TestAnUnreadableTreeStopsTheStart(t *testing.T) {
	session, refused := brokertest.NewZooKeeper(t).Session(), errors.New("no permission")
	session.Intercept(func(c brokertest.Call) error {
		if c.Touches("/kafka-acl/Topic") {
			return refused
		}
		return nil
	})
	b := brokertest.NewMember(t, session, broker.Config{}, t.TempDir(), openToAnonymous()...)
	if err := b.Start(t.Context()); !errors.Is(err, refused) {
		t.Errorf("got %v", err)
	}
}

// follower is an authorizer on a ZooKeeper that the test changes as a Kafka broker would.
type follower struct {
	*authorizer.Authorizer
	t       testing.TB
	server  *brokertest.ZooKeeper
	session *brokertest.Session

	minutes, rejections atomic.Int64
	emptied             atomic.Bool
}

func startFollower(t testing.TB) *follower {
	f := &follower{t: t, server: brokertest.NewZooKeeper(t)}
	f.session = f.server.Session()
	for _, path := range []string{"/kafka-acl", "/kafka-acl/Topic", aclstore.LiteralChanges} {
		f.change(meta.CreateOp(path, nil, meta.Persistent))
	}
	var err error
	f.Authorizer, err = authorizer.Start(t.Context(), authorizer.Config{
		Jobs:     jobs.NewSupervisor(slog.New(slog.DiscardHandler)),
		Settings: &config.Server{Authorization: config.Authorization{Enabled: true}},
		Tree:     f.session,
		SameCluster: func(context.Context) error {
			if f.emptied.Load() {
				f.rejections.Add(1)
				return errors.New("another cluster")
			}
			return nil
		},
		Logger: slog.New(slog.DiscardHandler),
		Now:    func() time.Time { return time.Unix(60*f.minutes.Load(), 0) },
	})
	brokertest.Must(t, err)
	t.Cleanup(f.Close)
	return f
}

func (f *follower) change(ops ...meta.Op) {
	brokertest.Must(f.t, f.server.Multi(f.t.Context(), ops...))
}

func (f *follower) await(acls int) { waittest.For(f.t, func() bool { return f.Len() == acls }) }

func securityNode(topic string) meta.Op {
	return meta.CreateOp("/kafka-acl/Topic/"+topic, []byte(oneACL), meta.Persistent)
}

func notification(text string) meta.Op {
	return meta.SequentialOp(aclstore.LiteralChanges+"/acl_changes_", []byte(text))
}

func TestNoChangeIsMissed(t *testing.T) {
	f := startFollower(t)
	f.change(securityNode("a"), notification("TOPIC:a"))
	f.await(1)

	f.change(securityNode("b"), notification("not understood"))
	f.await(2)

	f.change(securityNode("c")) // its notification came and went during an outage
	brokertest.Must(t, f.session.Expire())
	f.change(notification("TOPIC:a"))
	f.await(3)
}

func TestAnEmptiedTreeDoesNotLiftTheACLs(t *testing.T) {
	f := startFollower(t)
	f.change(securityNode("a"), notification("TOPIC:a"))
	f.await(1)
	f.emptied.Store(true)
	f.change(meta.DeleteOp("/kafka-acl/Topic/a", meta.AnyVersion), notification("TOPIC:a"))
	waittest.For(t, func() bool { return f.rejections.Load() >= 2 })
	if f.Len() != 1 {
		t.Fatal("the ACL is gone")
	}
	f.emptied.Store(false)
	f.await(0)
}

func TestOldNotificationsAreDeleted(t *testing.T) {
	f := startFollower(t)
	f.change(securityNode("a"), notification("TOPIC:a"))
	f.await(1)
	f.minutes.Store(16)
	f.change(securityNode("b"), notification("TOPIC:b"))
	waittest.For(t, func() bool {
		names, _ := f.server.Children(t.Context(), aclstore.LiteralChanges)
		return f.Len() == 2 && len(names) <= 1
	})
}
