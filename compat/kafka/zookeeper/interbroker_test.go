package zookeeper

import (
	"fmt"
	"testing"
	"time"

	"gregor/compat/harness"
	"gregor/compat/peer"
)

const listenerProtocols = "listener.security.protocol.map=INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT"

// twoListeners returns the settings of a broker whose INTERNAL listener is at addr. EXTERNAL is advertised first, at
// an address where nothing listens, like one that is reachable only from outside.
func twoListeners(t *testing.T, addr string) (listeners string, settings []string) {
	listeners = fmt.Sprintf("INTERNAL://%s,EXTERNAL://%s", addr, harness.FreeAddr(t))
	return listeners, []string{
		listenerProtocols, "inter.broker.listener.name=INTERNAL", "listeners=" + listeners,
		fmt.Sprintf("advertised.listeners=EXTERNAL://%s,INTERNAL://%s", harness.FreeAddr(t), addr),
	}
}

func testInterBrokerListener(t *testing.T, zk string) {
	p := &pair{t: t, zk: zk, version: "3.9.1", have: map[string]int{}}
	listeners, settings := twoListeners(t, harness.FreeAddr(t))
	gregor := harness.Config{Dir: t.TempDir(), Listen: listeners, Set: onZooKeeper(p.zk, ourID, settings...)}
	p.gregor = harness.Start(t, gregor)
	addr := harness.FreeAddr(t)
	_, settings = twoListeners(t, addr)
	p.kafka = peer.StartAt(t, addr, p.version, p.zk, t.TempDir(), settings...)
	worksUnder := func(controller int32, topic string) {
		t.Helper()
		p.controller(controller)
		p.create(topic, 1, ourID)
		p.leaders(topic, 1, ourID)
		p.use(topic)
	}
	worksUnder(ourID, "of-gregor")

	t.Log("Kafka takes over; a gregor without the INTERNAL listener cannot join")
	p.gregor.Stop(t)
	p.leadersAt(addr, "of-gregor", 1, -1)
	refused(t, time.Minute, harness.Config{Dir: gregor.Dir, Set: onZooKeeper(p.zk, ourID)},
		"cannot join", "INTERNAL://"+addr, "set inter.broker.listener.name")
	p.gregor = harness.Start(t, gregor)
	worksUnder(1, "of-kafka")

	t.Log("gregor takes over")
	p.kafka.Stop(t)
	p.leadersAt(p.gregor.Addr(), "of-kafka", -1, ourID)

	t.Log("a gregor that has only Kafka's client listener cannot join either")
	p.gregor.Stop(t)
	listeners = fmt.Sprintf("listeners=EXTERNAL://%s,INTERNAL://%s", addr, harness.FreeAddr(t))
	peer.StartAt(t, addr, p.version, p.zk, p.kafka.Dir, listeners, listenerProtocols, "inter.broker.listener.name=INTERNAL")
	gregor.Listen, gregor.Set = "EXTERNAL://"+harness.FreeAddr(t), onZooKeeper(p.zk, ourID, listenerProtocols)
	refused(t, time.Minute, gregor, "cannot join", "add INTERNAL://HOST:PORT")
}
