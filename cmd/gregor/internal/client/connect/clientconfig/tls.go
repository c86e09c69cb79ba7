package clientconfig

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"strings"
	"time"

	"gregor/internal/config"
	"gregor/internal/login/jaas"
	"gregor/internal/login/tlssettings"
)

const (
	trustStoreKey    = "ssl.truststore.location"
	trustPasswordKey = "ssl.truststore.password"
	inlineTrustKey   = "ssl.truststore.certificates"
	inlineChainKey   = "ssl.keystore.certificate.chain"
	inlineKeyKey     = "ssl.keystore.key"
)

// withJavaTrust returns a copy of the settings. If they have no trust store, it has that of KAFKA_OPTS.
func (f file) withJavaTrust(settings map[string]string) (all map[string]string, added bool) {
	all = map[string]string{}
	maps.Copy(all, settings)
	path, _ := jaas.SystemProperty(f.javaOptions, "javax.net.ssl.trustStore")
	if path == "" || strings.TrimSpace(all[trustStoreKey]+all[inlineTrustKey]+all[trustPasswordKey]) != "" {
		return all, false
	}
	all[trustStoreKey] = path
	all[trustPasswordKey], _ = jaas.SystemProperty(f.javaOptions, "javax.net.ssl.trustStorePassword")
	return all, true
}

// tlsConfig reads the ssl.* settings of the file or of a login module. place says where a key is.
func (f file) tlsConfig(settings map[string]string, place func(key string) string) (*tls.Config, error) {
	settings, fromJava := f.withJavaTrust(settings)
	c, err := tlssettings.ClientOf(settings)
	wrong, ok := errors.AsType[*config.ValueError](err)
	if !ok {
		return c.Config, err
	}
	where := place(wrong.Key)
	if fromJava && (wrong.Key == trustStoreKey || wrong.Key == trustPasswordKey) {
		where = "javax.net.ssl.trustStore in KAFKA_OPTS"
	}
	if strings.HasSuffix(wrong.Key, ".location") && !strings.Contains(wrong.Problem, wrong.Value) {
		where += ": " + wrong.Value
	}
	return nil, fmt.Errorf("%s: %s", where, wrong.Problem)
}

// DialTLS returns a function that connects to a broker with c.TLS.
func (c Config) DialTLS(timeout time.Duration) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		if host == "" {
			return nil, fmt.Errorf("%q has no host to find in the broker's certificate; give HOST:PORT", address)
		}
		dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: timeout}, Config: tlssettings.ForHost(c.TLS, host)}
		return dialer.DialContext(ctx, network, address)
	}
}
