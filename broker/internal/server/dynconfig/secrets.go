package dynconfig

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/security/passwordencoder"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// Dynamic secrets are stored encrypted if password.encoder.secret is set. On ZooKeeper it has to be, as in Kafka. The
// embedded metadata, which only the broker's own user can read, may hold them as they are, like Kafka's KRaft log.

const (
	secretKey    = "password.encoder.secret"
	oldSecretKey = "password.encoder.old.secret"
	consentKey   = "gregor.allow.unsupported.settings"
)

func (m *Manager) encoderSetting(key string) config.Setting { return m.Current().Lookup("", "", key) }

// readScope reads and decrypts the dynamic settings of a scope.
func (m *Manager) readScope(ctx context.Context, scope Scope) (configsync.Keys, error) {
	stored, err := m.Stored(ctx, scope)
	if err != nil {
		return nil, err
	}
	return m.decryptOrDrop(stored)
}

// decryptOrDrop decrypts stored keys. To go on without a secret would bring back the static one, which may have been
// withdrawn, so that takes the user's consent.
func (m *Manager) decryptOrDrop(stored configsync.Keys) (configsync.Keys, error) {
	keys, _, err := m.decrypt(stored)
	if err == nil || !m.encoderSetting(consentKey).Bool() {
		return keys, err
	}
	m.logger.Error("dynamic settings are ignored because "+consentKey+"=true", "error", err)
	maps.DeleteFunc(keys, func(key, value string) bool { return config.IsSecret(key) && passwordencoder.IsEncoded(value) })
	return keys, nil
}

// decrypt returns stored keys with their secrets in the clear, and whether one of them is not encrypted with the
// current secret. Those that it cannot decrypt stay as they are, and are named in the error.
func (m *Manager) decrypt(stored configsync.Keys) (keys configsync.Keys, outdated bool, err error) {
	keys = maps.Clone(stored)
	for _, key := range filter(slices.Sorted(maps.Keys(stored)), config.IsSecret) {
		if !passwordencoder.IsEncoded(stored[key]) {
			outdated = true
			continue
		}
		value, problem := passwordencoder.Decode(m.encoderSetting(secretKey).Value, stored[key])
		if old := m.encoderSetting(oldSecretKey).Value; old != "" && errors.Is(problem, passwordencoder.ErrWrongSecret) {
			value, problem = passwordencoder.Decode(old, stored[key])
			outdated = true
		}
		if problem != nil {
			err = errors.Join(err, fmt.Errorf("%w: cannot decrypt the dynamic setting %s: %v; set %s, or %s, to the "+
				"secret that it was stored with; if that is lost, start with %s=true and set the key again",
				meta.ErrBadNode, key, problem, secretKey, oldSecretKey, consentKey))
			continue
		}
		keys[key] = value
	}
	return keys, outdated, err
}

// encrypt returns keys as they are to be stored.
func (m *Manager) encrypt(keys configsync.Keys) (configsync.Keys, error) {
	secret := m.encoderSetting(secretKey).Value
	parameters := passwordencoder.ParametersOf(m.Current())
	stored := maps.Clone(keys)
	for _, key := range filter(slices.Sorted(maps.Keys(keys)), config.IsSecret) {
		var err error
		switch {
		case passwordencoder.IsEncoded(keys[key]):
			err = errors.New("its value is encrypted with an unknown secret; set it again, or delete it")
		case secret != "":
			stored[key], err = parameters.Encode(secret, keys[key])
		case m.Current().InCluster():
			err = errors.New("secrets in the metadata of a cluster are encrypted; set " + secretKey + " and restart the broker")
		}
		if err != nil {
			return nil, kafkaerr.New(kerr.InvalidRequest, "Cannot store %s: %v", key, err)
		}
	}
	return stored, nil
}

// reencrypt applies the current secret to values that are stored with the old one, or with none. The old one can be
// removed after this start.
func (m *Manager) reencrypt(ctx context.Context) error {
	if m.encoderSetting(secretKey).Value == "" {
		return nil
	}
	node := m.path(ThisBroker)
	return m.control.UpdateConfig(ctx, node, func(stored configsync.Keys, u controller.ConfigUpdate) error {
		keys, outdated, err := m.decrypt(stored)
		if err != nil || !outdated {
			return nil // readScope reports the error
		}
		if stored, err = m.encrypt(keys); err != nil {
			return err
		}
		return u.Store(stored)
	})
}

// CheckEncrypted returns an error if a tree holds a dynamic secret in the clear, so that it must not go to a cluster.
func CheckEncrypted(ctx context.Context, tree meta.Tree) error {
	names, err := tree.Children(ctx, path.Dir(meta.DefaultBrokerConfigPath))
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	for _, name := range names {
		node := controller.BrokerConfigPath(name)
		data, _, err := tree.Get(ctx, node)
		if err != nil {
			return err
		}
		if len(data) == 0 {
			continue
		}
		keys, err := meta.DecodeConfig(data)
		if err != nil {
			return fmt.Errorf("%w: %s cannot be checked for secrets", meta.ErrBadNode, node)
		}
		for _, key := range filter(slices.Sorted(maps.Keys(keys)), config.IsSecret) {
			if !passwordencoder.IsEncoded(keys[key]) {
				return fmt.Errorf("the dynamic setting %s of broker %s is not encrypted, as secrets in a cluster must be; "+
					"set %s, start and stop the broker once and keep that key, or delete the setting", key, name, secretKey)
			}
		}
	}
	return nil
}
