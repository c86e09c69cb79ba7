package zookeeper

import (
	"context"
	"log/slog"

	"gregor/broker/config"
	"gregor/broker/meta/zk"
)

// Open starts a session. With createChroot, it creates the path at the end of zookeeper.connect if that is missing.
func Open(ctx context.Context, conf *config.Server, logger *slog.Logger, createChroot bool) (*zk.Tree, error) {
	options, err := Options(conf, logger)
	if err != nil {
		return nil, err
	}
	options.NoChroot = !createChroot
	return zk.Open(ctx, options)
}

// Options reads the stores and the login for a session. It does not connect.
func Options(conf *config.Server, logger *slog.Logger) (zk.Options, error) {
	z := &conf.ZooKeeper
	secure, warning, err := loadTLS(conf)
	if err != nil {
		return zk.Options{}, err
	}
	if warning != "" {
		logger.Warn(warning, "for", "ZooKeeper")
	}
	login, err := loadLogin(conf)
	if err != nil {
		return zk.Options{}, err
	}
	return zk.Options{
		Connect: z.Connect, SessionTimeout: z.SessionTimeout, ConnectTimeout: z.ConnectionTimeout,
		SetACL: z.SetACL, Digest: z.Digest, SASL: login, TLS: secure, Logger: logger,
	}, nil
}
