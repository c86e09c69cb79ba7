package zookeeper

import (
	"context"
	"log/slog"
	"time"

	"gregor/broker/config"
	"gregor/broker/meta"
	"gregor/broker/meta/zk"
)

// Tree is a metadata tree that other brokers and tools change too.
type Tree interface {
	meta.Tree
	// Expired is closed when the current session ends, and its ephemeral nodes with it.
	Expired() <-chan struct{}
	// Reconnected is closed at the next connection. A restarted ZooKeeper gives each session its full timeout again.
	Reconnected() <-chan struct{}
	// SessionTimeout is the timeout that ZooKeeper granted, which may differ from zookeeper.session.timeout.ms.
	SessionTimeout() time.Duration
	// Owns reports whether a node is an ephemeral node of the current session.
	Owns(ctx context.Context, path string) (bool, error)
	// Sync waits until this broker reads all that was written before.
	Sync(ctx context.Context) error
}

// Open starts a session. With createChroot, it creates the path at the end of zookeeper.connect if that is missing.
func Open(ctx context.Context, conf *config.Server, logger *slog.Logger, createChroot bool) (*zk.Tree, error) {
	z := &conf.ZooKeeper
	secure, err := loadTLS(conf)
	if err != nil {
		return nil, err
	}
	login, err := loadLogin(conf)
	if err != nil {
		return nil, err
	}
	return zk.Open(ctx, zk.Options{
		Connect: z.Connect, SessionTimeout: z.SessionTimeout, ConnectTimeout: z.ConnectionTimeout,
		SetACL: z.SetACL, Digest: z.Digest, SASL: login, TLS: secure, Logger: logger,
		NoChroot: !createChroot,
	})
}
