package broker

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/config"
	"gregor/broker/controller"
	"gregor/broker/internal/kafkaerr"
)

// settings is the configuration with what was changed at run time. What Start needed stays in conf.
func (b *Broker) settings() *config.Server {
	if s := b.dynamic.Load(); s != nil {
		return s
	}
	return b.conf
}

// loadDynamic reads what was set at run time before, and puts it into force. Called by Start, before the topics are opened.
func (b *Broker) loadDynamic(ctx context.Context) error {
	next, err := b.storedSettings(ctx)
	if err == nil {
		b.useSettings(next)
	}
	return err
}

// readDynamic reads the dynamic settings of this broker and the defaults of the cluster.
func (b *Broker) readDynamic(ctx context.Context) (own, all map[string]string, err error) {
	if own, err = b.control.BrokerConfig(ctx, controller.BrokerName(b.nodeID)); err == nil {
		all, err = b.control.BrokerConfig(ctx, controller.ClusterDefault)
	}
	return own, all, err
}

// storedSettings combines the static settings with the dynamic ones in the metadata. A dynamic key that cannot be
// used is logged and left out, because it can only be corrected while the broker runs.
func (b *Broker) storedSettings(ctx context.Context) (*config.Server, error) {
	own, all, err := b.readDynamic(ctx)
	if err != nil {
		return nil, err
	}
	next, report, err := combine(b.settings().Static(), own, all)
	b.logWarnings(slices.DeleteFunc(report.Warnings, func(n config.Note) bool { return own[n.Key] == "" && all[n.Key] == "" }))
	if err != nil {
		b.logger.Error("configuration that was set at run time does not go with the file's; keys that do not fit have no effect", "error", err)
		return b.withFitting(own, all)
	}
	return next, nil
}

func (b *Broker) logWarnings(warnings []config.Note) {
	for _, n := range warnings {
		b.logger.Warn("check this setting", "key", n.Key, "from", n.Origin, "what", n.Text)
	}
}

// withFitting is withDynamic without the keys that do not go with the others. Some go only when another is there, so they are tried again.
func (b *Broker) withFitting(own, all map[string]string) (*config.Server, error) {
	fitOwn, fitAll := map[string]string{}, map[string]string{}
	for more := true; more; {
		more = false
		for _, set := range [...]struct{ from, to map[string]string }{{all, fitAll}, {own, fitOwn}} {
			for _, key := range differing(set.from, set.to) {
				set.to[key] = set.from[key]
				if _, err := b.withDynamic(fitOwn, fitAll); err == nil {
					more = true
				} else {
					delete(set.to, key)
				}
			}
		}
	}
	return b.withDynamic(fitOwn, fitAll)
}

// withDynamic is the configuration with keys that were set at run time, for this broker and for all.
func (b *Broker) withDynamic(own, all map[string]string) (*config.Server, error) {
	s, _, err := combine(b.settings().Static(), own, all)
	return s, err
}

func combine(static config.Layer, own, all map[string]string) (*config.Server, config.Report, error) {
	return config.NewServer(
		config.Layer{Origin: "broker configuration", Source: config.SourceDynamicBroker, Values: own},
		config.Layer{Origin: "cluster configuration", Source: config.SourceDynamicDefault, Values: all},
		static)
}

// warnOfIdle names keys that were changed and do nothing: an answer without an error is all that their owner hears otherwise.
func (b *Broker) warnOfIdle(keys []string) {
	for _, key := range keys {
		if why := config.WithoutEffect(key); why != "" {
			b.logger.Warn("setting without effect", "key", key, "from", "configuration at run time", "what", why)
		}
	}
}

// checkBrokerKeys checks keys that are to be set at run time, for one broker or as the default of all. What nobody knows is accepted, as in Kafka, where
// it may be for a plugin.
func checkBrokerKeys(own map[string]string, forAll bool) error {
	names := slices.Sorted(maps.Keys(own))
	for _, group := range []struct {
		has  func(key string) bool
		text string
	}{
		{config.IsFixed, "Cannot update these configs dynamically: [%s]"},
		{config.IsOfListener, "These security configs can be dynamically updated only per-listener using the listener prefix: [%s]"},
		{config.IsSecret, "These configs are not supported, because TLS and authentication are not built yet: [%s]"},
	} {
		if found := filter(names, group.has); len(found) > 0 {
			return kafkaerr.New(kerr.InvalidRequest, group.text, strings.Join(found, ", "))
		}
	}
	for _, name := range names {
		if err := config.CheckValue(name, own[name]); err != nil {
			return wrongValue(err, nil)
		}
	}
	if found := filter(names, config.IsPerBroker); forAll && len(found) > 0 {
		return kafkaerr.New(kerr.InvalidRequest, "Cannot update these configs at default cluster level, broker id must be specified: [%s]", strings.Join(found, ", "))
	}
	return nil
}

func filter(names []string, has func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !has(name) })
}

// wrongValue is a *config.ValueError in Kafka's words. Its value is that of set, where it is from there.
func wrongValue(err error, set map[string]string) error {
	var wrong *config.ValueError
	if !errors.As(err, &wrong) {
		return err
	}
	value, ok := set[wrong.Key]
	if !ok {
		value = wrong.Value
	}
	return kafkaerr.New(kerr.InvalidRequest, "Invalid value %s for configuration %s: %s", value, wrong.Key, wrong.Problem)
}
