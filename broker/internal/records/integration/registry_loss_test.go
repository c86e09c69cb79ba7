package integration_test

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log"
)

// loseSchemas kills the broker, removes all records of the registry, and accepts the loss.
func loseSchemas(t testing.TB, b *brokertest.Broker) *webtest.Client {
	b.Kill()
	brokertest.Start(t, b.DataDir()).Stop() // empties the commit log, which would bring the records back
	partition := filepath.Join(b.DataDir(), "_schemas-0")
	brokertest.RemoveSegment(t, partition, 0)
	brokertest.Start(t, b.DataDir()).Stop()
	brokertest.Must(t, os.Remove(filepath.Join(partition, log.LossFile)))
	return clientOf(brokertest.Start(t, b.DataDir(), on()...))
}

func TestIDsOfLostSchemasAreNotGivenOutAgain(t *testing.T) {
	t.Parallel()
	c := start(t)
	play(c, `
		POST /subjects/s/versions {$A} -> 200 "id":1
		POST /subjects/u/versions {$USER,"references":[{"name":"R","subject":"s","version":1}]} -> 200 "id":2
		PUT /mode/:.x:s {"mode":"IMPORT"} -> 200
		POST /subjects/:.x:s/versions {$A,"id":500} -> 200 "id":500`)
	play(loseSchemas(t, c.Broker), `
		POST /subjects/new/versions {$B} -> 200 "id":3
		POST /subjects/:.x:new/versions {$B} -> 200 "id":501
		GET /schemas/ids/1 -> 40403
		PUT /mode/s {"mode":"IMPORT"} -> 200
		POST /subjects/s/versions {$A,"id":1} -> 200
		GET /schemas/ids/1 -> 200`)
}

func TestIDsOfAnEarlierRegistryAreSaved(t *testing.T) {
	t.Parallel()
	const node = "/gregor/retired-schema-ids/2e"
	c := start(t)
	play(c, `POST /subjects/s/versions {$A} -> 200 "id":1`)
	c.Broker.Change(meta.DeleteOp(node, -1))
	c.Broker.Stop()
	b := brokertest.Start(t, c.Broker.DataDir(), on()...)
	waittest.For(t, func() bool { return b.Exists(node) })
	play(loseSchemas(t, b), `POST /subjects/new/versions {$B} -> 200 "id":2`)
}
