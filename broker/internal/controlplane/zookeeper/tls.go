package zookeeper

import (
	"strings"

	"gregor/broker/config"
	"gregor/internal/tlssettings"
)

// loadTLS reads the stores of zookeeper.ssl.*. The result is zero for a connection without TLS.
func loadTLS(conf *config.Server) (tlssettings.Client, error) {
	if conf.ZooKeeper.TLS == nil {
		return tlssettings.Client{}, nil
	}
	return tlssettings.Lookup(func(key string) config.Setting {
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
	}).Client()
}
