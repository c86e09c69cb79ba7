package zookeeper

import (
	"crypto/tls"
	"log/slog"
	"strings"

	"gregor/broker/internal/core/filewatch"
	"gregor/broker/internal/security/certexpiry"
	"gregor/internal/config"
	"gregor/internal/login/tlssettings"
)

// loadTLS reads the stores of zookeeper.ssl.*. The result is zero for a connection without TLS.
func loadTLS(conf *config.Server) (tlssettings.Client, error) {
	if conf.ZooKeeper.TLS == nil {
		return tlssettings.Client{}, nil
	}
	return tlsSettings(conf).Client()
}

func tlsSettings(conf *config.Server) tlssettings.Lookup {
	return func(key string) config.Setting {
		if strings.HasPrefix(key, tlssettings.DefaultTrustStore) {
			return conf.Lookup("", "", key)
		}
		s := conf.Lookup("", "", "zookeeper."+key)
		switch key { // for ZooKeeper, the protocol is only the default of the enabled protocols
		case "ssl.protocol":
			s.Value = ""
		case "ssl.enabled.protocols":
			s.Value = strings.Join(conf.ZooKeeper.TLS.Protocols, ",")
		}
		return s
	}
}

// loadedStores is one version of the stores of zookeeper.ssl.*.
type loadedStores struct {
	files  filewatch.Versions
	expiry certexpiry.Stores
}

// loadStores returns nil for a connection without TLS.
func (s *Session) loadStores(conf *config.Server, logger *slog.Logger) (*tls.Config, error) {
	files := filewatch.Stat(tlsSettings(conf).Files()...)
	secure, err := loadTLS(conf)
	if err != nil || secure.Config == nil {
		return nil, err
	}
	if secure.Warning != "" {
		logger.Warn(secure.Warning, "for", "ZooKeeper")
	}
	s.stores.Store(&loadedStores{files, certexpiry.WatchClient(secure, "the connection to ZooKeeper", "zookeeper.", "")})
	return secure.Config, nil
}

// Source returns the stores of a session with TLS, for the watcher.
func (s *Session) Source(conf *config.Server, logger *slog.Logger) filewatch.Source {
	return filewatch.Source{
		Files:  func() []string { return s.stores.Load().files.Paths() },
		Reload: func() error { return s.reloadStores(conf, logger, s.SetTLS) },
	}
}

func (s *Session) reloadStores(conf *config.Server, logger *slog.Logger, use func(*tls.Config)) error {
	if !s.stores.Load().files.Changed() {
		return nil
	}
	secure, err := s.loadStores(conf, logger)
	if err != nil {
		return err
	}
	use(secure)
	logger.Info("secrets reloaded", "files", s.stores.Load().files.Paths())
	return nil
}
