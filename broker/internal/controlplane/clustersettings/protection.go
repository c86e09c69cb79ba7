package clustersettings

import (
	"context"
	"maps"

	"gregor/broker/internal/security/protection"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// protectionKey is the entry among a broker's values with its protection.State. Those of release 0.6 lack it.
const protectionKey = "protection"

// protectionOf returns what is known of the protection of each member.
func protectionOf(
	own protection.State, members map[int32]bool, brokers map[int32]values, live map[int32]meta.BrokerNode, self int32,
) map[int32]protection.Broker {
	all := map[int32]protection.Broker{}
	for id := range members {
		node, running := live[id]
		state, _ := protection.Decode([]byte(brokers[id][protectionKey])) // the broker writes a damaged one again
		if running && len(state.Listeners) == 0 {
			state = inferProtection(own, brokers[id], node)
		}
		all[id] = protection.Broker{State: state, Running: running || id == self}
	}
	return all
}

// inferProtection is for Apache Kafka, and for a broker that has not replaced the values of release 0.6 yet. What they
// do not tell is taken to be as on this broker, so that it neither raises an alarm nor keeps the metadata from
// remembering.
func inferProtection(own protection.State, v values, node meta.BrokerNode) protection.State {
	s := protection.State{Authorizer: own.Authorizer, Deny: own.Deny, Listeners: maps.Clone(own.Listeners)}
	if class, told := v[authorizer]; told {
		s.Authorizer = class != ""
	}
	if allow, told := v[allowIfNoACL]; told {
		s.Deny = allow != "true"
	}
	s.Deny = s.Deny && s.Authorizer
	for _, e := range node.Endpoints {
		protocol, _ := config.ParseSecurityProtocol(e.Protocol)
		var l protection.Listener
		if protocol.TLS() { // a registration does not say whether clients need certificates
			l = own.Listeners[e.Listener]
		}
		l.TLS, l.SASL = protocol.TLS(), protocol.SASL()
		s.Listeners[e.Listener] = l
	}
	return s
}

// ProtectionToldBy returns the protection that a node has stored in its last run. It is empty if there is none.
func ProtectionToldBy(ctx context.Context, tree meta.Tree, nodeID int32) (protection.State, error) {
	brokers, _, err := readStatic(ctx, tree)
	told, _ := protection.Decode([]byte(brokers[nodeID][protectionKey])) // a damaged one tells nothing
	return told, err
}

// ProtectionBeforeUpgrade returns the authorizer that every broker had under release 0.6, which stored its settings
// but remembered no protection. It is empty once all brokers are upgraded.
func ProtectionBeforeUpgrade(ctx context.Context, tree meta.Tree) (protection.State, error) {
	brokers, _, err := readStatic(ctx, tree)
	common, older := protection.State{Authorizer: true, Deny: true}, false
	for _, stored := range brokers {
		v := stored.effective()
		if _, told := v[allowIfNoACL]; !told { // Apache Kafka, or stored before release 0.6
			continue
		}
		older = older || v[protectionKey] == ""
		common.Authorizer = common.Authorizer && v[authorizer] != ""
		common.Deny = common.Deny && common.Authorizer && v[allowIfNoACL] != "true"
	}
	if !older {
		return protection.State{}, err
	}
	return common, err
}
