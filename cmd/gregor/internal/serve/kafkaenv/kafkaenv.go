package kafkaenv

import (
	"cmp"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/login/jaas"
)

// dataDirVariable names the data directory to use when no setting does.
const dataDirVariable = "KAFKA_DATA_DIR"

// WarnUnused names the variables that would be settings with --kafka-env.
func WarnUnused(environ []string, logger *slog.Logger) {
	if _, names, _ := config.KafkaEnvironment(environ); len(names) > 0 {
		logger.Warn("Kafka's environment variables are ignored; add --kafka-env to use them as settings",
			"names", strings.Join(names, " "))
	}
}

// Settings returns the settings in environ, with those that the images' scripts derive from their own variables. It
// warns of the variables that have no effect.
func Settings(environ []string, logger *slog.Logger) (config.Layer, error) {
	return settingsBelow("/", environ, logger)
}

func settingsBelow(root string, environ []string, logger *slog.Logger) (config.Layer, error) {
	layer, _, ignored := config.KafkaEnvironment(environ)
	i := &image{root: root, environ: environ, values: layer.Values, lines: layer.Merged}
	i.used = []string{dataDirVariable, fileVariable, configDirVariable, "KAFKA_HOME"}
	i.bitnamiAliases()
	if err := cmp.Or(i.secretsFolder(), i.bitnamiTLS(), i.bitnamiUsers()); err != nil {
		return layer, err
	}
	i.createTopics()
	layer.Merged = i.lines
	if options := lookup(environ, "KAFKA_OPTS"); jaas.ConfigFile(options) != "" ||
		strings.Contains(options, "-Djavax.net.ssl.trustStore=") {
		i.take("KAFKA_OPTS")
	}
	ignored = slices.DeleteFunc(ignored, func(name string) bool { return slices.Contains(i.used, name) })
	if lookup(environ, "CLUSTER_ID") != "" {
		ignored = append(ignored, "CLUSTER_ID")
	}
	if len(ignored) > 0 {
		logger.Warn("environment variables name no key and are ignored", "names", strings.Join(ignored, " "))
	}
	return layer, nil
}

// Defaults returns the weakest layer of a broker in a container, given its settings from all other layers. It fails if
// the environment asks for protection that gregor does not provide.
func Defaults(environ []string, settings map[string]string) (config.Layer, error) {
	values := map[string]string{}
	if dir := lookup(environ, dataDirVariable); dir != "" {
		values["log.dirs"] = dir
	}
	listeners, advertised := settings["listeners"], settings["advertised.listeners"]
	switch {
	case listeners != "":
	case advertised != "":
		host := regexp.MustCompile(`://[^,]*:`)
		values["listeners"] = host.ReplaceAllString(advertised, "://"+settings["host.name"]+":")
	default:
		values["host.name"] = "0.0.0.0"
		if mayPublishPort(environ, settings) {
			values["gregor.advertise.localhost"] = "true"
		}
	}
	// Some images name the controller's listener in their own server.properties.
	if regexp.MustCompile(`\bCONTROLLER://`).MatchString(cmp.Or(listeners, advertised)) && !usesZooKeeper(settings) {
		values["controller.listener.names"] = "CONTROLLER"
	}
	addVoters(values, settings)
	layer := config.Layer{Origin: "--kafka-env", Kind: config.DerivedLine, Values: values}
	return layer, checkZooKeeperSecurity(environ, settings)
}

// mayPublishPort reports whether the broker could have been started by a plain "docker run -p 9092:9092". In Kubernetes,
// a client at the gateway's address is a process on the node, which can reach the pod.
func mayPublishPort(environ []string, settings map[string]string) bool {
	single := settings["gregor.cluster"] == "" && !usesZooKeeper(settings)
	return single && settings["host.name"] == "" && lookup(environ, "KUBERNETES_SERVICE_HOST") == ""
}

// ReadyLine has the phrases of Kafka's log that Testcontainers and start scripts wait for.
func ReadyLine(settings map[string]string) string {
	line := "for tools that wait for Kafka's log: Transitioning from RECOVERY to RUNNING; Kafka Server started"
	if id := cmp.Or(settings["broker.id"], settings["node.id"]); id != "" {
		line += "; [KafkaServer id=" + id + "] started"
	}
	return line
}

func usesZooKeeper(settings map[string]string) bool { return settings["zookeeper.connect"] != "" }

// checkZooKeeperSecurity rejects the variables that secure the connection to ZooKeeper without being settings. Secure
// client listeners are settings, so package config checks those.
func checkZooKeeperSecurity(environ []string, settings map[string]string) error {
	if !usesZooKeeper(settings) {
		return nil
	}
	const fix = "remove it, and secure the connection to ZooKeeper with zookeeper.ssl.* or gregor.zookeeper.digest"
	if p := lookup(environ, "KAFKA_ZOOKEEPER_PROTOCOL"); p != "" && !strings.EqualFold(p, "PLAINTEXT") {
		return fmt.Errorf("KAFKA_ZOOKEEPER_PROTOCOL=%s is not supported; %s", p, fix)
	}
	if option := "-Dzookeeper.client.secure=true"; strings.Contains(lookup(environ, "KAFKA_OPTS"), option) {
		return fmt.Errorf("%s in KAFKA_OPTS is not supported; %s", option, fix)
	}
	return nil
}

func lookup(environ []string, name string) string {
	for _, entry := range environ {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value
		}
	}
	return ""
}
