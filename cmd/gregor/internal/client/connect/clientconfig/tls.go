package clientconfig

import (
	"crypto/tls"
	"errors"
	"strings"

	"gregor/broker"
	"gregor/broker/config"
)

func (f file) tlsConfig() (*tls.Config, error) {
	c, err := broker.ClientTLS(f.Values)
	wrong, ok := errors.AsType[*config.ValueError](err)
	switch {
	case !ok:
		return c, err
	case strings.HasSuffix(wrong.Key, ".location") && !strings.Contains(wrong.Problem, wrong.Value):
		return nil, f.errorf(wrong.Key, "%s: %s", wrong.Value, wrong.Problem)
	}
	return nil, f.errorf(wrong.Key, "%s", wrong.Problem)
}
