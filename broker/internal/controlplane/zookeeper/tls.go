package zookeeper

import (
	"crypto/tls"
	"strings"

	"gregor/broker/config"
	"gregor/internal/tlssettings"
)

// loadTLS reads the stores of zookeeper.ssl.*. It returns nil for a connection without TLS.
func loadTLS(conf *config.Server) (c *tls.Config, warning string, err error) {
	if conf.ZooKeeper.TLS == nil {
		return nil, "", nil
	}
	client, err := tlssettings.Lookup(func(key string) config.Setting {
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
	return client.Config, client.Warning, err
}
