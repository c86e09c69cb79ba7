package moves

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/jars"
	"gregor/compat/peer"
	"gregor/internal/admin/inventory"
	"gregor/internal/testkit/apptest"
)

// exportToKafka returns a site at which the application has begun on gregor, and runs on Apache Kafka.
func exportToKafka(t *testing.T) (*site, *peer.Kafka) {
	app := newApplication(t, func(o *apptest.Options) { o.Tiered = false }) // Kafka has no plugin for the bucket
	s := app.newSite(1).start()
	app.begin(s)
	app.must(app.Stop())
	s.nodes[0].Stop(t)

	output := app.command("export-kraft", "--data-dir", s.dirs[0], "--dry-run")
	app.command("export-kraft", "--data-dir", s.dirs[0])
	app.moved(inventory.Export, output)
	kafka := s.startKafka()
	app.resume(s)
	return s, kafka
}

func TestExportToKafkaAndImport(t *testing.T) {
	t.Parallel()
	s, kafka := exportToKafka(t)
	app := s.app
	app.must(app.Stop())
	kafka.Stop(t)

	for _, name := range []string{"gregor-meta.db", "gregor-meta.location"} {
		app.must(os.RemoveAll(filepath.Join(s.dirs[0], name)))
	}
	output := app.command("import", "--config", kafka.File)
	app.moved(inventory.Import, output)
	s.Kafka = false
	app.resume(s.start())
}

// startKafka starts Apache Kafka in the place of a single broker.
func (s *site) startKafka() *peer.Kafka {
	t := s.app.t
	controller := harness.FreeAddr(t)
	settings := s.app.options.BrokerSettings()
	maps.Copy(settings, map[string]string{
		"process.roles":             "broker,controller",
		"node.id":                   "1",
		"log.dirs":                  s.dirs[0],
		"controller.quorum.voters":  "1@" + controller,
		"controller.listener.names": "CONTROLLER",
		"listeners": fmt.Sprintf("PLAINTEXT://%s,SASL_PLAINTEXT://%s,CONTROLLER://%s",
			s.OperatorServers[0], s.Servers[0], controller),
		"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": "org.apache.kafka.common.security.scram." +
			"ScramLoginModule required;",
	})
	s.Kafka = true
	return peer.StartWithFile(t, jars.Newest, s.app.writeProperties(settings), s.OperatorServers[0], s.dirs[0])
}
