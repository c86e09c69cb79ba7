package main

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"

	"gregor/broker"
	"gregor/internal/config"
	"gregor/internal/sockerr"
)

const (
	consoleKey   = "gregor.http.listener"
	registryKey  = "gregor.registry.listener"
	temporaryKey = "gregor.data.temporary"

	// devVariable stands for --dev where only variables can be set. GREGOR_DEV_MODE is the key gregor.dev.mode, which
	// neither moves the data nor opens a port.
	devVariable = "GREGOR_DEV"
)

// devMode is what --dev adds to the user's settings. Without the flag it is the zero value.
type devMode struct {
	defaults config.Layer      // the weakest layer
	busy     map[string]string // the usual addresses that were in use, by key
}

// devInEnvironment reads devVariable.
func devInEnvironment(environ []string) (bool, error) {
	for _, entry := range environ {
		if value, ok := strings.CutPrefix(entry, devVariable+"="); ok && value != "" {
			on, err := strconv.ParseBool(value)
			if err != nil {
				return false, fmt.Errorf("%s=%.40q: must be true or false", devVariable, value)
			}
			return on, nil
		}
	}
	return false, nil
}

// newDevMode chooses the defaults that suit the given settings.
func newDevMode(given []config.Layer, container bool, logger *slog.Logger) (devMode, error) {
	defaults := config.Layer{Origin: "--dev", Kind: config.DerivedLine, Values: devSettings()}
	d := devMode{defaults: defaults, busy: map[string]string{}}
	conf, _, err := config.NewServer(append(given, d.defaults)...)
	if err != nil {
		return devMode{}, err
	}
	d.addHTTP(conf.Listeners[0], container)
	if conf, _, err := config.NewServer(append(given, d.defaults)...); err == nil && conf.CheckHTTP() != nil {
		logger.Warn("--dev does not turn on the console and the schema registry", "reason", conf.CheckHTTP())
		d.defaults.Values = devSettings()
	}
	settings := config.Merge(given...)
	d.avoidBusyPorts(settings)
	if cmp.Or(settings["log.dirs"], settings["log.dir"], settings["metadata.log.dir"]) == "" { // metadata needs its logs
		d.defaults.Values[temporaryKey] = "true"
	}
	return d, nil
}

// devSettings remove the waits that protect a large cluster and only slow a test down.
func devSettings() map[string]string {
	settings := map[string]string{
		"gregor.dev.mode":                              "true",
		"group.initial.rebalance.delay.ms":             "0",
		"group.streams.initial.rebalance.delay.ms":     "0",
		"offsets.topic.num.partitions":                 "1",
		"transaction.state.log.num.partitions":         "1",
		"share.coordinator.state.topic.num.partitions": "1",
	}
	// A member of these groups learns of new partitions only at its next heartbeat.
	for _, prefix := range []string{"group.consumer.", "group.share.", "group.streams."} {
		settings[prefix+"assignment.interval.ms"] = "0"
		settings[prefix+"heartbeat.interval.ms"] = "250"
		settings[prefix+"min.heartbeat.interval.ms"] = "250"
	}
	return settings
}

// addHTTP turns on the console and the schema registry. Only the broker on Kafka's usual port takes their usual ports,
// so that several brokers can share a machine. A container has its own ports, and nobody can reach its loopback.
func (d devMode) addHTTP(kafka config.Listener, container bool) {
	host, console, registry := "127.0.0.1", "9308", "8081"
	switch {
	case container && !kafka.IsLoopback():
		host = kafka.Host
		d.defaults.Values["gregor.http.allow.anonymous"] = "true"
	case kafka.Port != 9092:
		console, registry = "0", "0"
	}
	d.defaults.Values[consoleKey] = net.JoinHostPort(host, console)
	d.defaults.Values[registryKey] = net.JoinHostPort(host, registry)
}

// avoidBusyPorts lets the console and the registry take a free port if their usual one is in use. An address that the
// user has given stays, and so does Kafka's: a test that expects port 9092 would write to the other broker.
func (d devMode) avoidBusyPorts(given map[string]string) {
	for _, key := range []string{consoleKey, registryKey} {
		address := d.defaults.Values[key]
		if _, chosen := given[key]; chosen || address == "" || !inUse(address) {
			continue
		}
		host, _, _ := net.SplitHostPort(address) // addHTTP has joined it
		d.defaults.Values[key] = net.JoinHostPort(host, "0")
		d.busy[key] = address
	}
}

func inUse(address string) bool {
	l, err := net.Listen("tcp", address)
	if err == nil {
		_ = l.Close() // nothing has been accepted
	}
	return errors.Is(err, sockerr.AddrInUse)
}

// warnOfBusyPorts says where the console and the registry are instead.
func (d devMode) warnOfBusyPorts(console, registry string, logger *slog.Logger) {
	if usual := d.busy[consoleKey]; usual != "" {
		logger.Warn("the console has taken a free port, because its usual one is in use",
			"address", console, "usual", usual)
	}
	if usual := d.busy[registryKey]; usual != "" {
		logger.Warn("the schema registry has taken a free port, because its usual one is in use",
			"address", registry, "usual", usual)
	}
}

// refuseTemporaryData is for a start without --dev. There, one stray line would make a broker that has its data in the
// default directory start empty, and lose all new records.
func refuseTemporaryData(layers []config.Layer) error {
	if value := strings.TrimSpace(config.Merge(layers...)[temporaryKey]); strings.EqualFold(value, "true") {
		return fmt.Errorf("%s=%s deletes all records at the stop; remove it, or add --dev for a test", temporaryKey, value)
	}
	return nil
}

// removeTemporaryData is for a stop that a second signal has cut short. Otherwise the broker has removed its directory.
func removeTemporaryData(b *broker.Broker, layers []config.Layer) {
	if config.Merge(layers...)[temporaryKey] == "true" { // the broker has refused any directory of the user
		_ = os.RemoveAll(b.LogDirs()[0]) // the process is about to end
	}
}
