package inventory

import "strings"

// applicationPlaces has the system topics and the nodes of the metadata that hold the state of applications.
var applicationPlaces = map[string][]Kind{
	"__consumer_offsets":    {Offsets, StreamsGroups, ShareProgress},
	"__transaction_state":   {Transactions},
	"__share_group_state":   {ShareProgress},
	"__gregor_delivery":     {Deliveries},
	"__remote_log_metadata": {Records},
	"_schemas":              {Schemas},

	"/brokers/topics":            {Records},
	"/config/topics":             {TopicSettings},
	"/config/groups":             {GroupSettings},
	"/consumers":                 {Offsets},
	"/latest_producer_id_block":  {Transactions},
	"/gregor/retired-schema-ids": {Schemas},
	"/config/users":              {Users, Quotas},
	"/delegation_token/tokens":   {Users},
	"/kafka-acl":                 {ACLs},
	"/kafka-acl-extended":        {ACLs},
	"/gregor/acls":               {ACLs},
	"/config/clients":            {Quotas},
	"/config/ips":                {Quotas},
}

// machinePlaces describe the cluster itself, so an application that moves does not miss them.
var machinePlaces = []string{
	// Its members and their settings.
	"/cluster/id", "/controller", "/controller_epoch", "/brokers/ids", "/brokers/seqid", "/config/brokers",
	"/config/client-metrics", "/feature", "/gregor/brokers", "/gregor/cordoned", "/gregor/features", "/gregor/quorum",
	"/gregor/group-protocols", "/gregor/scram-decoy-key", "/gregor/declared-access", "/gregor/broker-settings",
	"/gregor/protection",
	// Notifications, and work in progress.
	"/admin", "/config/changes", "/isr_change_notification", "/log_dir_event_notification", "/kafka-acl-changes",
	"/kafka-acl-extended-changes", "/delegation_token/token_changes", "/gregor/automatic-moves", "/gregor/deleted-topics",
	// What it knows about its replicas.
	"/gregor/bounds", "/gregor/elr-epoch", "/gregor/ledger", "/gregor/log-dir-counts", "/gregor/losses", "/gregor/runs",
	"/gregor/unread-losses",
	// Its links and its bucket.
	"/gregor/mirrors", "/gregor/backup", "/gregor/refill-", "/gregor/remote-store",
	// Where its data came from, or went.
	"/gregor/founded-on-quorum", "/gregor/generation", "/gregor/groups_imported", "/gregor/imported-retention",
	"/gregor/moved", "/gregor/restored", "/gregor/security_imported", "/gregor/unfinished",
}

// KindsAt returns the kinds of state in a system topic or in a node of the metadata. A declared place without kinds
// belongs to the machine. Tests fail for a place that is not declared, so that no new state is forgotten in a move.
func KindsAt(place string) (kinds []Kind, declared bool) {
	for root, kinds := range applicationPlaces {
		if strings.HasPrefix(place+"/", root+"/") {
			return kinds, true
		}
	}
	for _, root := range machinePlaces {
		if strings.HasPrefix(place+"/", root+"/") {
			return nil, true
		}
	}
	return nil, false
}
