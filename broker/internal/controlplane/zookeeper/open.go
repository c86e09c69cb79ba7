package zookeeper

import (
	"context"
	"log/slog"
	"sync/atomic"

	"gregor/broker/internal/controlplane/zookeeper/zk"
	"gregor/broker/internal/core/network"
	"gregor/internal/config"
)

// Session is a session with ZooKeeper.
type Session struct {
	*zk.Tree
	stores atomic.Pointer[loadedStores] // nil without TLS
}

// Open starts a session. With createChroot, it creates the path at the end of zookeeper.connect if that is missing.
func Open(
	ctx context.Context, conf *config.Server, hosts network.Network, logger *slog.Logger, createChroot bool,
) (*Session, error) {
	s := new(Session)
	options, err := s.configure(conf, logger)
	if err != nil {
		return nil, err
	}
	options.Network, options.NoChroot = hosts, !createChroot
	if s.Tree, err = zk.Open(ctx, options); err != nil {
		return nil, err
	}
	return s, nil
}

// CheckSettings reads the stores and the login for a session. It does not connect.
func CheckSettings(conf *config.Server, logger *slog.Logger) error {
	_, err := new(Session).configure(conf, logger)
	return err
}

func (s *Session) configure(conf *config.Server, logger *slog.Logger) (zk.Options, error) {
	z := &conf.ZooKeeper
	secure, err := s.loadStores(conf, logger)
	if err != nil {
		return zk.Options{}, err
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
