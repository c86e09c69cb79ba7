package config

import (
	_ "embed"
	"strconv"
	"strings"
)

// What happens instead of what a key of Kafka asks for.
const (
	noZooKeeper    = "gregor's ZooKeeper client has no such setting"
	noQuorum       = "there is no KRaft quorum; a cluster uses gregor.cluster or zookeeper.connect"
	noTLS          = "gregor uses Go's cryptography, not Java's"
	noSASL         = "gregor's SASL has no such setting; it renews its own token or ticket when a login needs one"
	noQuotas       = "only client quotas and throttled replication are sampled"
	byFeature      = "the features group.version and share.version turn these groups on and off"
	noShareLimit   = "the number of share groups is not limited"
	oneAssignor    = "share groups always use the simple assignor"
	noOffload      = "an assignment is computed by the heartbeat that needs it"
	prunedBySize   = "__share_group_state is trimmed by its size, not periodically"
	stickyOnly     = "streams groups always use the sticky assignor"
	noThreads      = "there are no thread pools or purgatories to size"
	noSockets      = "the listen backlog and connection timeouts cannot be configured"
	noMetrics      = "metrics are read from gregor.metrics.listener"
	noThrottle     = "one move between log directories runs at a time"
	perTopic       = "set the topic's own key instead"
	noPlugins      = "Java plugins cannot be loaded"
	noListenerKey  = "a listener has only its connection limits and its TLS and SASL settings of its own"
	noControlPlane = "as the controller, gregor uses the inter-broker listener"
	noEligible     = "a cluster always keeps eligible leader replicas (KIP-966)"
	noLagCount     = "lag is measured in time; set replica.lag.time.max.ms instead"
	noUncleanTimer = "an unclean election is held when it is needed, not periodically"
	noPeerTuning   = "gregor chooses these limits of the connections between brokers itself"
	allAcks        = "a commit always waits for all in-sync replicas"
	noProtocolPin  = "brokers negotiate the versions of their requests"
	noUse          = "gregor has no equivalent setting"
)

// reasonOf is what a section of accepted.txt stands for.
func reasonOf(section string) string {
	return map[string]string{
		"noZooKeeper": noZooKeeper, "noQuorum": noQuorum, "noTLS": noTLS, "noSASL": noSASL,
		"noQuotas": noQuotas, "stickyOnly": stickyOnly, "noTxns": noTxns, "notTiered": notTiered,
		"noThreads": noThreads, "noSockets": noSockets, "noMetrics": noMetrics, "noThrottle": noThrottle,
		"perTopic": perTopic, "noPlugins": noPlugins, "noUse": noUse, "noControlPlane": noControlPlane,
		"noEligible": noEligible, "noLagCount": noLagCount, "noUncleanTimer": noUncleanTimer,
		"noPeerTuning": noPeerTuning, "allAcks": allAcks, "byFeature": byFeature, "noShareLimit": noShareLimit,
		"oneAssignor": oneAssignor, "noOffload": noOffload, "prunedBySize": prunedBySize,
	}[section]
}

//go:embed accepted.txt
var acceptedText string

// acceptedKeys are the keys of accepted.txt: Kafka's broker keys, from 0.8 to 4.4, that are taken, kept and shown, and have no effect. A line has the
// name, the type, the default and attributes, separated by spaces.
func acceptedKeys() []key {
	var keys []key
	section := ""
	for line := range strings.Lines(acceptedText) {
		line = strings.TrimSpace(line)
		fields := strings.Fields(line)
		switch {
		case line == "" || line[0] == '#':
		case line[0] == '[':
			section = strings.Trim(line, "[]")
		case len(fields) >= 3:
			keys = append(keys, acceptedKey(fields, reasonOf(section)))
		}
	}
	return keys
}

func acceptedKey(fields []string, reason string) key {
	k := key{name: fields[0], typ: typeNamed(fields[1]), idle: reason, doc: "No effect: " + reason + "."}
	k.access = Unrelated() // it has no effect
	switch fields[2] {
	case "-":
		k.null = true
	case `""`:
	default:
		k.def = fields[2]
	}
	for _, attribute := range fields[3:] {
		switch attribute {
		case "dynamic":
			k.dynamic = true
		case "listeners":
			k.access = By(Contributes)
		case "hidden":
			k.hidden = true
		default:
			k.rule = boundsOf(attribute)
		}
	}
	if text, ok := refusedKeys()[k.name]; ok {
		k.refused, k.idle, k.doc = text, "", "Refused: "+text+"."
	}
	return k
}

// boundsOf reads LEAST.. or LEAST..MOST.
func boundsOf(text string) rule {
	low, high, _ := strings.Cut(text, "..")
	least, err := strconv.ParseInt(low, 10, 64)
	if err != nil {
		return nil
	}
	most, err := strconv.ParseInt(high, 10, 64)
	if err != nil {
		return atLeast(least)
	}
	return between{least, most}
}

func typeNamed(name string) Type {
	for t := Boolean; t <= Password; t++ {
		if t.String() == name {
			return t
		}
	}
	return Untyped
}

// refusedKeys are those with which the broker does not start: without what they ask for, records would be deleted that they keep, or be less safe.
func refusedKeys() map[string]string {
	const own = "is a key of Kafka before 0.8.1 that is not supported, and without it "
	return map[string]string{
		"log.retention.hours.per.topic":    own + "topics that it keeps longer would lose records; set retention.ms of these topics and take it out",
		"log.retention.bytes.per.topic":    own + "topics that it keeps larger would lose records; set retention.bytes of these topics and take it out",
		"log.flush.intervals.ms.per.topic": own + "topics that it syncs more often could lose records; set flush.ms of these topics and take it out",
	}
}

// acceptedPrefix is for keys whose names Kafka composes.
func acceptedPrefix(name string) (text string, ok bool) {
	switch {
	case strings.HasPrefix(name, "listener.name."):
		_, _, ok := isListenerLimit(name)
		return noListenerKey, !ok
	case strings.HasPrefix(name, "rsm.config."), strings.HasPrefix(name, "rlmm.config."):
		return notTiered, true
	}
	return "", false
}
