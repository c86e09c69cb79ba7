package zookeeper

import (
	"context"
	"log/slog"

	"gregor/broker/config"
	"gregor/broker/internal/security/certexpiry"
	"gregor/broker/meta/zk"
)

// Session is a session with ZooKeeper.
type Session struct {
	*zk.Tree
	stores certexpiry.Stores // zero without TLS
}

// Open starts a session. With createChroot, it creates the path at the end of zookeeper.connect if that is missing.
func Open(ctx context.Context, conf *config.Server, logger *slog.Logger, createChroot bool) (*Session, error) {
	s := new(Session)
	options, err := s.configure(conf, logger)
	if err != nil {
		return nil, err
	}
	options.NoChroot = !createChroot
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
	secure, err := loadTLS(conf)
	if err != nil {
		return zk.Options{}, err
	}
	if secure.Warning != "" {
		logger.Warn(secure.Warning, "for", "ZooKeeper")
	}
	if secure.Config != nil {
		s.stores = certexpiry.WatchClient(secure, "the connection to ZooKeeper", "zookeeper.", "restart the broker")
	}
	login, err := loadLogin(conf)
	if err != nil {
		return zk.Options{}, err
	}
	return zk.Options{
		Connect: z.Connect, SessionTimeout: z.SessionTimeout, ConnectTimeout: z.ConnectionTimeout,
		SetACL: z.SetACL, Digest: z.Digest, SASL: login, TLS: secure.Config, Logger: logger,
	}, nil
}
