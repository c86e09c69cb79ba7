package integration_test

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/acl/authorizer"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/wire"
)

const nodeOfT = "/kafka-acl/Topic/t"

// lagging is a session on a ZooKeeper server that, until a sync, still has a node that the leader has deleted.
type lagging struct {
	*brokertest.Session
	synced atomic.Bool
}

func (l *lagging) Sync(context.Context) error {
	l.synced.Store(true)
	return nil
}

func (l *lagging) Get(ctx context.Context, path string) ([]byte, int32, error) {
	if path == nodeOfT && !l.synced.Load() {
		return []byte(oneACL), 0, nil
	}
	return l.Session.Get(ctx, path)
}

// addOneACL asks a new authorizer to add oneACL to topic t, and returns its audit log.
func addOneACL(t testing.TB, tree meta.Tree) string {
	out := new(kafkatest.LogBuffer)
	a, err := authorizer.Start(t.Context(), authorizer.Config{
		Jobs:        jobs.NewSupervisor(slog.New(slog.DiscardHandler)),
		Settings:    &config.Server{Authorization: config.Authorization{Enabled: true}},
		Tree:        tree,
		SameCluster: func(context.Context) error { return nil },
		Audit:       audit.New(slog.New(slog.NewTextHandler(out, nil)), time.Now),
		Logger:      slog.New(slog.DiscardHandler),
		Now:         time.Now,
	})
	brokertest.Must(t, err)
	defer a.Close()
	deny := aliceReads("t", func(c *creation) { c.Principal, c.Host, c.PermissionType = "User:a", "*", acl.Deny })
	for _, route := range a.Routes() {
		if route.Key == kmsg.CreateACLs {
			body := &kmsg.CreateACLsRequest{Creations: []creation{deny}}
			route.Handle(t.Context(), api.Request{Request: &wire.Request{Conn: new(wire.ConnInfo), Body: body}})
		}
	}
	return out.String()
}

func TestAnACLThatWasJustDeletedElsewhereIsAddedAgain(t *testing.T) {
	server := brokertest.NewZooKeeper(t)
	addOneACL(t, &lagging{Session: server.Session()})
	if _, _, err := server.Get(t.Context(), nodeOfT); err != nil {
		t.Errorf("the ACL is not stored: %v", err)
	}
}

func TestAChangeWhoseResponseIsLostIsAudited(t *testing.T) {
	session := brokertest.NewZooKeeper(t).Session()
	session.Intercept(func(c brokertest.Call) error {
		if c.Writes(nodeOfT) {
			return errors.Join(session.Commit(c), errors.New("connection lost"))
		}
		return nil
	})
	wantIn(t, addOneACL(t, session), "ACL change not confirmed", "DENY User:a READ on TOPIC t", "connection lost")
}
