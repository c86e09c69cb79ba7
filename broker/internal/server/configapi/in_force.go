package configapi

import (
	"fmt"
	"strings"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/internal/config"
)

// Package config describes each key by itself, but some values follow from other keys or from the broker's state. These
// functions put in the value that is in force. They keep values that mean "let the broker choose", such as -1 or auto.

// brokerInForce corrects the entries of this broker.
func (h *Handlers) brokerInForce(s *config.Server, entries []config.Entry) {
	defaults := derivedDefaults(s)
	if config.RemoteBackup.Of(s) && h.backsUpContinuously(s) {
		defaults[config.RemoteBackupInterval.Name()] = millis(s.BackupInterval)
	}
	if h.DefaultReplaceAfter > 0 {
		defaults["gregor.auto.replace.after.ms"] = millis(h.DefaultReplaceAfter)
	}
	replaceDefaults(entries, defaults)
	for i := range entries {
		switch e := &entries[i]; e.Name {
		case "broker.id", "node.id":
			if s.NodeID < 0 { // a generated id is shown as if it had been configured
				e.Value = new(controller.BrokerName(h.NodeID))
			}
		case "default.replication.factor", "offsets.topic.replication.factor",
			"transaction.state.log.replication.factor", "transaction.state.log.min.isr",
			"share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr":
			if !s.InCluster() { // the synonyms still have what was given
				e.Value = new("1")
			}
		}
	}
}

func (h *Handlers) backsUpContinuously(s *config.Server) bool {
	scope := config.BackupScope.Of(s)
	if scope == config.ScopeAuto {
		scope = h.BackupScope()
	}
	return scope != config.ScopeTiered
}

// derivedDefaults returns the values of the broker's keys that follow from other keys, unless they are set.
func derivedDefaults(s *config.Server) map[string]string {
	defaults := map[string]string{
		"log.initial.task.delay.ms":            millis(s.FirstRetentionCheck),
		"log.message.timestamp.before.max.ms":  fmt.Sprint(s.Defaults.TimestampBeforeMaxMs),
		"log.message.timestamp.after.max.ms":   fmt.Sprint(s.Defaults.TimestampAfterMaxMs),
		"controller.quota.window.num":          fmt.Sprint(s.QuotaWindows),
		"controller.quota.window.size.seconds": fmt.Sprint(int64(s.QuotaWindow / time.Second)),
		"listeners":                            joinListeners(s.Listeners), // from port and host.name
	}
	if len(s.Advertised) > 0 {
		defaults["advertised.listeners"] = joinListeners(s.Advertised)
	}
	if s.InCluster() {
		defaults["inter.broker.listener.name"] = s.InterBrokerListener
		defaults["security.inter.broker.protocol"] = fmt.Sprint(s.Protocol(s.InterBrokerListener))
	}
	if s.ZooKeeper.Connect != "" {
		defaults["zookeeper.connection.timeout.ms"] = millis(s.ZooKeeper.ConnectionTimeout)
	}
	return defaults
}

// TopicInForce corrects the entries of a topic that has the configuration t.
func TopicInForce(t *config.Topic, entries []config.Entry) []config.Entry {
	// message.timestamp.difference.max.ms stands in for both.
	replaceDefaults(entries, map[string]string{
		"message.timestamp.before.max.ms": fmt.Sprint(t.TimestampBeforeMaxMs),
		"message.timestamp.after.max.ms":  fmt.Sprint(t.TimestampAfterMaxMs),
	})
	return entries
}

func replaceDefaults(entries []config.Entry, values map[string]string) {
	for i := range entries {
		e := &entries[i]
		if value, derived := values[e.Name]; derived && e.Source == config.SourceDefault {
			e.Value = &value
		}
	}
}

func millis(d time.Duration) string { return fmt.Sprint(d.Milliseconds()) }

func joinListeners(listeners []config.Listener) string {
	texts := make([]string, len(listeners))
	for i, l := range listeners {
		texts[i] = l.String()
	}
	return strings.Join(texts, ",")
}
