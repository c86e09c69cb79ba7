package groupexplain

import (
	"fmt"
	"strings"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/core/prose"
)

// idTail is how much of a member id tells members apart. The end of the id is random.
const idTail = 8

// namer names members as an operator knows them, by client id and host. It counts the members that share both.
type namer map[[2]string]int

func newNamer(members []grouphistory.MemberStatus) namer {
	n := make(namer, len(members))
	for _, m := range members {
		n[[2]string{m.ClientID, m.Host}]++
	}
	return n
}

func (n namer) name(m grouphistory.Member) string {
	tail := prose.Quote("..." + m.ID[max(len(m.ID)-idTail, 0):])
	if m.Host == "" {
		return "a client that was given the member id " + tail
	}
	name := fmt.Sprintf("client %s at %s", prose.Quote(m.ClientID), hostOf(m))
	switch {
	case m.InstanceID != "":
		return fmt.Sprintf("%s (instance %s)", name, prose.Quote(m.InstanceID))
	case n[[2]string{m.ClientID, m.Host}] > 1:
		return fmt.Sprintf("%s (member %s)", name, tail)
	}
	return name
}

// hostOf drops the slash that Kafka puts before an address.
func hostOf(m grouphistory.Member) string { return strings.TrimPrefix(m.Host, "/") }

// memberOf returns nil for nobody.
func memberOf(m grouphistory.Member) *Member {
	if m.ID == "" {
		return nil
	}
	m = m.Bounded()
	return &Member{MemberID: m.ID, InstanceID: m.InstanceID, ClientID: m.ClientID, Host: hostOf(m)}
}

// mayShow reports whether a client's reason is sure to name no topic that the user may not describe. Clients put topic
// names into free text, so every word is treated as one. Asking only about the topics that exist would reveal which do.
func mayShow(reason string, mayDescribe func(topic string) bool) bool {
	for word := range strings.FieldsFuncSeq(reason, isNotInTopicName) {
		trimmed := strings.Trim(word, ".")
		withoutPartition := strings.TrimSuffix(strings.TrimRight(trimmed, "0123456789"), "-")
		for _, name := range []string{word, trimmed, withoutPartition} {
			if name != "" && !mayDescribe(name) {
				return false
			}
		}
	}
	return true
}

// withoutCutWord drops the last word of a reason that was cut short, since it may be the start of a topic name.
func withoutCutWord(reason string) string {
	if len(reason) < grouphistory.MaxText {
		return reason
	}
	return strings.TrimRightFunc(reason, func(r rune) bool { return !isNotInTopicName(r) }) + "..."
}

func isNotInTopicName(r rune) bool {
	return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '.' || r == '_' || r == '-')
}
