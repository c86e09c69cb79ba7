package protection

import (
	"testing"
	"unicode"

	"gregor/internal/config"
)

func TestRiseAndFall(t *testing.T) {
	// A broker is secured (s) or open (o), in upper case if it runs. One that has told nothing is a question mark.
	secured := settings(t, mutual+acls+crl+"a")
	states := map[rune]State{'s': Of(secured), 'o': Of(settings(t, open))}
	for _, c := range []struct {
		brokers       string
		before, after bool
	}{
		{"SSS", false, true}, {"SSs", false, true}, {"SSo", false, false}, {"SS?", false, false},
		{"OOS", true, true}, {"Oss", true, true}, {"Oss??", true, true}, {"OOs", true, false}, {"Os", true, false},
	} {
		brokers := map[int32]Broker{}
		for id, b := range c.brokers {
			brokers[int32(id)] = Broker{State: states[unicode.ToLower(b)], Running: unicode.IsUpper(b)}
		}
		var remembered State
		if c.before {
			remembered = states['s']
		}
		next := remembered.next(brokers)
		_, revokes := next.Values["SSL/gregor.ssl.crl.location"]
		if next.Deny != c.after || next.Listeners["SSL"].Certificates != c.after || revokes != c.after {
			t.Errorf("%+v: got %+v", c, next)
		}
	}
}

// nodes is a cluster of three running brokers with its metadata.
type nodes struct {
	t          *testing.T
	brokers    map[int32]Broker
	remembered State
}

func newNodes(t *testing.T, texts ...string) *nodes {
	n := &nodes{t: t, brokers: map[int32]Broker{0: {}, 1: {}, 2: {}}}
	for id := range int32(3) {
		n.mustStart(id, texts[int(id)%len(texts)])
	}
	return n
}

func (n *nodes) check(id int32, text string) error {
	return n.remembered.For(id).Check(settings(n.t, text))
}

// run is a change that the rule does not see: a dynamic setting that is deleted by command.
func (n *nodes) run(id int32, text string) {
	conf := settings(n.t, text)
	n.brokers[id] = Broker{State: Of(conf), Running: true}
	n.remembered = n.remembered.next(n.brokers)
	if again := n.remembered.next(n.brokers); !again.equal(n.remembered) {
		n.t.Fatalf("the state does not settle:\n%s\n%s", n.remembered.Encode(), again.Encode())
	}
}

func (n *nodes) mustStart(id int32, text string) {
	n.t.Helper()
	// The others see the node stop before it starts again.
	n.brokers[id] = Broker{State: n.brokers[id].State}
	n.remembered = n.remembered.next(n.brokers)
	must(n.t, n.check(id, text))
	n.run(id, text)
	must(n.t, n.check(id, text)) // a restart with the same settings
}

func (n *nodes) wantRefused(id int32, text string) {
	n.t.Helper()
	if n.check(id, text) == nil {
		n.t.Fatalf("node %d may start with %q", id, text)
	}
}

func TestEachNodeTakesTheSameDecision(t *testing.T) {
	for _, c := range []struct{ before, after string }{
		{mutual, general},
		{sasl, open},
		{mutual + crl + "a", mutual + config.GiveUp.Name() + "=gregor.ssl.crl.location"},
		{signed, bearer + keysURL + "https://b/keys"},
		{sasl + acls + admin, sasl + acls + "super.users=User:admin;User:b"},
		{local, "listeners=PLAINTEXT://:1,SASL_SSL://:2"},
	} {
		n := newNodes(t, c.before)
		for id := range int32(3) {
			n.mustStart(id, c.after)
		}
		if len(n.remembered.Nodes) > 0 {
			t.Errorf("%q: the round has ended, and left %s", c.after, n.remembered.Encode())
		}
	}
}

func TestNodesWithValuesOfTheirOwn(t *testing.T) {
	own := func(name string) string {
		return "variable|listeners=SSL://" + name + ":1\nlisteners=PLAINTEXT://" + name + ":1\n" +
			"variable|ssl.client.auth=required\n" + acls + "super.users=User:" + name + "\n"
	}
	n := newNodes(t, own("a")+crl+"a", own("b")+crl+"b", own("c")+crl+"c")
	n.mustStart(0, own("a")+crl+"a")
	n.wantRefused(1, own("b"))
	n.wantRefused(1, "listeners=PLAINTEXT://b:1\n"+acls)

	n = newNodes(t, own("a")+crl+"a", own("b"), own("c"))
	n.wantRefused(0, own("a"))
	n.mustStart(1, own("b"))
}

func TestListenerOfOneNode(t *testing.T) {
	const outer = "listeners=SASL_SSL://:1,OUTER://:2\n" + protocolsKey + "=SASL_SSL:SASL_SSL,OUTER:PLAINTEXT\n"
	n := newNodes(t, outer+"variable|"+protocolsKey+"=SASL_SSL:SASL_SSL,OUTER:SASL_SSL", sasl, sasl)
	n.wantRefused(0, outer)
}

func TestTrialOnOneNodeCanBeTakenBack(t *testing.T) {
	const both = sasl + acls + "super.users=User:admin;User:b"
	n := newNodes(t, both)
	n.mustStart(0, sasl+acls+admin)
	n.mustStart(0, both)
}

func TestSettingForAllBrokersIsDeletedWhileOneIsDown(t *testing.T) {
	n := newNodes(t, sasl+"dynamic|errors.deadletterqueue.topic.name.prefix=team.")
	n.run(0, sasl)
	n.run(1, sasl)
	n.mustStart(2, sasl)
}

func TestUnfinishedRoundCanBeTakenBack(t *testing.T) {
	const before = "listeners=SSL://:1\n"
	n := newNodes(t, before)
	n.mustStart(0, mutual+acls+admin+allowKey+"=false")
	n.mustStart(0, before)
}

func TestRenewalKeepsTheProtection(t *testing.T) {
	n := newNodes(t, signed)
	for id := range int32(3) {
		n.mustStart(id, bearer+keysURL+"https://b/keys")
		for other := range int32(3) {
			n.wantRefused(other, bearer)
		}
	}
}

func TestDeletedDynamicSettingIsADecisionForOneNode(t *testing.T) {
	const file = "listeners=SSL://:1\n"
	n := newNodes(t, file+"dynamic|ssl.client.auth=required")
	n.run(0, file)
	n.mustStart(0, file)
	n.wantRefused(1, file)
}

func TestNodesOfRelease07AddNoValues(t *testing.T) {
	n := &nodes{t: t, brokers: map[int32]Broker{}, remembered: stored(t, mutual).summary()}
	for id := range int32(3) {
		n.brokers[id] = Broker{State: n.remembered, Running: true}
	}
	n.mustStart(0, mutual+crl+"a")
	n.wantRefused(1, "listeners=SSL://:1")
	n.mustStart(1, mutual)
	n.mustStart(2, mutual)
}
