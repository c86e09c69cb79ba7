package kafkatools

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/cmd/gregor/internal/term/usage"
)

// javaClient is the client that one of Kafka's tools runs.
type javaClient struct {
	id string // the default of client.id
	// decisive are the settings that can change what the client writes or reads. A tool takes those that it applies
	// from call.settings, and checkSettings refuses the others.
	decisive string
}

const (
	producerKeys = `acks compression.type enable.idempotence interceptor.classes max.block.ms max.request.size
		partitioner.class partitioner.ignore.keys transactional.id`
	consumerKeys = `allow.auto.create.topics auto.offset.reset enable.auto.commit exclude.internal.topics group.id
		group.instance.id group.protocol group.remote.assignor interceptor.classes isolation.level
		partition.assignment.strategy session.timeout.ms`

	// tuningKeys cannot change a result, or Kafka's tools override them.
	tuningKeys = `auto.commit.interval.ms auto.include.jmx.reporter batch.size bootstrap.controllers
		bootstrap.resolve.timeout.ms buffer.memory buffer.memory.allocation.strategy check.crcs client.dns.lookup
		client.rack compression.gzip.level compression.lz4.level compression.zstd.level connections.max.idle.ms
		default.api.timeout.ms delivery.timeout.ms enable.metrics.push fetch.max.bytes fetch.max.wait.ms
		fetch.min.bytes heartbeat.interval.ms internal.throw.on.fetch.stable.offset.unsupported key.deserializer
		key.serializer linger.ms max.in.flight.requests.per.connection max.partition.fetch.bytes max.poll.interval.ms
		max.poll.records metadata.broker.list metadata.cluster.check.enable metadata.max.age.ms metadata.max.idle.ms
		metadata.recovery.rebootstrap.trigger.ms metadata.recovery.strategy metric.reporters metrics.num.samples
		metrics.recording.level metrics.sample.window.ms partitioner.adaptive.partitioning.enable
		partitioner.availability.timeout.ms partitioner.rack.aware receive.buffer.bytes reconnect.backoff.max.ms
		reconnect.backoff.ms request.timeout.ms retries retry.backoff.max.ms retry.backoff.ms send.buffer.bytes
		share.acknowledgement.mode share.acquire.mode socket.connection.setup.timeout.max.ms
		socket.connection.setup.timeout.ms transaction.timeout.ms transaction.two.phase.commit.enable
		value.deserializer value.serializer`
	// registryKeys are prefixes. Applications share files with the tools, which use no schema registry.
	registryKeys = "schema.registry. basic.auth. bearer.auth."
)

// readSettings sets c.settings.
func (c *call) readSettings() error {
	c.settings = c.target.Config.Others()
	for _, key := range strings.Fields(c.client.decisive) {
		if c.settings[key] == "" {
			delete(c.settings, key)
		}
		if c.target.Config.Get("config.providers") != "" && strings.Contains(c.settings[key], "${") {
			return fmt.Errorf("%s refers to a config provider, which gregor asks only how to connect; write the value", key)
		}
	}
	return nil
}

// checkSettings accounts for each setting that the tool has not taken. As in Kafka, those of other clients have no
// effect, and an unknown one is no error, because a file may serve several programs.
func (c *call) checkSettings() error {
	known := strings.Fields(strings.Join([]string{producerKeys, consumerKeys, tuningKeys, registryKeys}, " "))
	for _, key := range slices.Sorted(maps.Keys(c.settings)) {
		matches := func(name string) bool {
			return name == key || (strings.HasSuffix(name, ".") && strings.HasPrefix(key, name))
		}
		switch {
		case slices.Contains(strings.Fields(c.client.decisive), key):
			return unsupportedError("the client setting " + key + "; leave it out")
		case !slices.ContainsFunc(known, matches):
			c.Warnf("%s has no effect, because Kafka's clients have no such setting%s",
				c.target.Config.Describe(key), usage.Suggest(key, known))
		}
	}
	return nil
}

// limitWait sets how long the tool waits for a broker. name is the flag or setting that gave ms, which may be empty.
func (c *call) limitWait(name, ms string) error {
	if ms == "" {
		return nil
	}
	n, err := strconv.ParseInt(ms, 10, 64)
	if err != nil {
		return fmt.Errorf("%s %q must be a number of milliseconds", name, ms)
	}
	if n > 0 {
		const forever = 365 * 24 * time.Hour // scripts pass Java's largest long, which a Duration cannot hold
		c.wait = time.Duration(min(n, forever.Milliseconds())) * time.Millisecond
	}
	return nil
}
