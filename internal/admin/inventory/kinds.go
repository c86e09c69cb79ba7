package inventory

import "strings"

// Kind is a kind of state. Its value is stored, and appears in JSON.
type Kind string

// The kinds of state.
const (
	Records        Kind = "records"
	TopicSettings  Kind = "topic_settings"
	GroupSettings  Kind = "group_settings"
	Offsets        Kind = "group_offsets"
	ShareProgress  Kind = "share_progress"
	ReplayProgress Kind = "replay_progress"
	Deliveries     Kind = "pending_deliveries"
	StreamsGroups  Kind = "streams_groups"
	Transactions   Kind = "producers_and_transactions"
	Schemas        Kind = "schemas"
	Users          Kind = "users"
	ACLs           Kind = "acls"
	Quotas         Kind = "quotas"
)

// Kinds returns all kinds, in the order of the manual.
func Kinds() []Kind {
	return []Kind{
		Records, TopicSettings, GroupSettings, Offsets, ShareProgress, ReplayProgress, Deliveries, StreamsGroups,
		Transactions, Schemas, Users, ACLs, Quotas,
	}
}

// Noun returns the name of the kind within a sentence.
func (k Kind) Noun() string {
	if k == ACLs {
		return "ACLs"
	}
	return strings.ReplaceAll(string(k), "_", " ")
}
