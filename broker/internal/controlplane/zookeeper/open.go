package zookeeper

import (
	"context"
	"log/slog"

	"gregor/broker/config"
	"gregor/broker/meta/zk"
)

// Open starts a session. With createChroot, it creates the path at the end of zookeeper.connect if that is missing.
func Open(ctx context.Context, conf *config.Server, logger *slog.Logger, createChroot bool) (*zk.Tree, error) {
	z := &conf.ZooKeeper
	secure, warning, err := loadTLS(conf)
	if err != nil {
		return nil, err
	}
	if warning != "" {
		logger.Warn(warning, "key", "zookeeper.ssl.truststore.location")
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
