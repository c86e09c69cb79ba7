package policy

import (
	"maps"
	"strings"
)

// brokerImports has the rows of mayImport for the broker.
func brokerImports() map[string][]string {
	rows := map[string][]string{
		"broker": {"broker", "wire", "log"},
		// The public packages below broker see neither sockets nor files unless they are named here.
		"broker/":      {"broker/"},
		"broker/kraft": {"broker/", "log/batch", "log/vfs"}, // reads and writes files of Kafka's metadata
		"broker/adopt": {"broker/", "log"},                  // looks into data directories
	}
	const prefix = "broker/internal/"
	internal := internalImports()
	maps.Copy(internal, coordinatorImports())
	maps.Copy(internal, consoleImports())
	maps.Copy(internal, viewImports())
	maps.Copy(internal, operationsImports())
	maps.Copy(internal, quorumImports())
	for name, row := range internal {
		allowed := strings.Fields(row.public)
		for _, sibling := range strings.Fields(row.internal) {
			allowed = append(allowed, prefix+sibling)
		}
		rows[prefix+name] = allowed
	}
	return rows
}

// internalRow lists what a package below broker/internal may import: its siblings, and the module's public packages.
type internalRow struct{ internal, public string }

func internalImports() map[string]internalRow {
	return map[string]internalRow{
		// Requests about records.
		"produce": {
			"api cluster conversion diskspace duetime kafkaerr leaderhint replica transactions workspace",
			"broker/config broker/txn log log/batch log/producer wire",
		},
		"fetch": {
			"api cluster conversion isr kafkaerr leaderhint listeners replica syncbarrier throttle workspace",
			"broker/config broker/fetchsession broker/quota internal/budget log log/batch log/logdir wire",
		},
		"logoffsets":  {"api kafkaerr replica syncbarrier workspace", "broker/controller log log/logdir wire"},
		"leaderhint":  {"listeners replica", "wire"},
		"syncbarrier": {"api replica", "log wire"},
		"conversion":  {"api", "wire"},
		"workspace":   {"", "broker/config internal/budget log/batch"},

		// Topics.
		"metadata": {
			"api cluster features kafkaerr listeners replica",
			"broker/controller broker/meta broker/peers",
		},
		"topics": {
			"api cluster election kafkaerr loglimit replica",
			"broker/config broker/controller broker/meta broker/quota log/logdir",
		},
		"logdirs":     {"api diskspace kafkaerr replica", "log/logdir"},
		"maintenance": {"loglimit replica schedule", "broker/config log log/compact log/logdir"},
		"replica": {
			"cluster isr loglimit topiclock",
			"broker/config broker/controller broker/meta log log/logdir",
		},
		"topiclock": {"", ""},
		"follower": {
			"cluster diskspace isr loglimit replica throttle",
			"broker/config broker/peers log log/batch log/logdir",
		},

		// Replication.
		"isr":       {"", ""},
		"isrchange": {"cluster election isr liveness loglimit replica", "broker/controller broker/meta"},

		// Cluster.
		"membership": {
			"activecontroller cluster control election liveness replica sharedtree transfer treewatch",
			"broker/controller broker/meta log/logdir",
		},
		"activecontroller": {
			"api cluster control election kafkaerr liveness logend loglimit replica sharedtree topics treewatch",
			"broker/config broker/controller broker/meta broker/peers log/logdir",
		},
		"election": {"kafkaerr", "broker/controller"},
		"control": {
			"api cluster kafkaerr loglimit replica",
			"broker/controller broker/meta broker/peers log/logdir wire",
		},
		"repair":      {"cluster election logend loglimit replica sharedtree", "broker/controller broker/meta log log/logdir log/vfs"},
		"clustertime": {"cluster health inspect/prose", "broker/meta broker/peers"},
		"liveness":    {"cluster replica", "broker/peers"},
		"transfer":    {"api cluster replica syncbarrier", "log/logdir wire"},
		"logend":      {"api cluster election kafkaerr replica", "log log/logdir wire"},
		"treepath":    {"", "broker/meta"},
		"treewatch":   {"loglimit", "broker/meta"},
		"zookeeper":   {"jaas tlsconfig", "broker/config broker/meta broker/meta/zk"},
		"cluster":     {"", "broker/meta broker/peers"},

		// Configuration.
		"configs": {
			"api configsync groupnode kafkaerr replica settings",
			"broker/config broker/controller broker/loglevel broker/meta",
		},
		"settings":  {"configsync kafkaerr listeners passwordencoder", "broker/config broker/controller broker/meta"},
		"listeners": {"audit authn cluster kafkaerr sasl tlsconfig", "broker/config broker/controller broker/meta broker/peers wire"},
		"quotas":    {"api configsync kafkaerr", "broker/controller broker/quota"},
		"features":  {"api kafkaerr replica", "broker/controller broker/meta"},
		"clientmetrics": {
			"api configsync kafkaerr",
			"broker/config broker/controller broker/telemetry log/batch",
		},
		"access": {
			"api audit configsync kafkaerr loglimit scram sharedtree tokens",
			"broker/controller broker/meta broker/quota",
		},
		"configsync": {"keylock", "broker/controller broker/meta broker/quota"},
		"keylock":    {"", ""},

		// TLS.
		"authn":     {"api audit sasl", "broker/config wire"},
		"tlsconfig": {"certname keystore", "broker/config"},
		"keystore":  {"", ""},
		"certname":  {"", ""},
		"certtest":  {"", ""},

		// SASL.
		"sasl":   {"jaas keystore oauth scram", "broker/config"},
		"jaas":   {"textfile", ""},
		"oauth":  {"textfile", ""},
		"scram":  {"treepath", "broker/meta broker/quota"},
		"tokens": {"scram sharedtree treepath", "broker/controller broker/meta broker/quota"},

		"passwordencoder": {"", ""},

		// Authorization.
		"acl":      {"", ""},
		"aclstore": {"acl treepath", "broker/controller broker/meta"},
		"authorizer": {
			"acl aclstore api audit kafkaerr sharedtree treewatch",
			"broker/config broker/controller broker/meta",
		},

		"securitycheck": {
			"api authorizer sasl scram tlsconfig",
			"broker/config broker/controller broker/meta log/logdir",
		},

		// Monitoring.
		"monitoring": {
			"acl activecontroller archiver cluster clustertime conversion deadletter delivery diskspace follower " +
				"groups headerlimit health isr keyindex lag listeners liveness maintenance quorum/roster replica " +
				"sharefetch tlsconfig",
			"broker/config broker/controller broker/group broker/telemetry log log/commit log/logdir wire",
		},
		"health": {"", ""},
		"lag":    {"cluster replica", "log log/batch log/logdir"},

		// Start.
		"metadatadir": {
			"handover",
			"broker/adopt broker/config broker/controller broker/kraft broker/meta log/logdir log/vfs",
		},
		"handover": {"", "broker/config broker/kraft log/logdir log/vfs"},
		"textfile": {"", ""},

		// Shared by handlers.
		"api":      {"acl", "broker/quota wire"},
		"kafkaerr": {"", "broker/controller broker/meta log log/batch log/logdir log/producer"},
		"loglimit": {"", ""},
		"audit":    {"acl", ""},
		"throttle": {"", ""},

		// Tests.
		"brokertest": {
			"cluster groups kafkatest membership quorum/state replica settings sharedtree testhook transactions " +
				"treewatch",
			"broker broker/config broker/controller broker/meta log/batch log/vfs log/vfs/faultfs wire",
		},
		"kafkatest": {"", "broker/peers broker/quota broker/twophase log/batch"},
		"testhook":  {"", ""},
	}
}

// brokerForbiddenImports has the rows of mustNotImport for the broker.
func brokerForbiddenImports() map[string][]string {
	rows := map[string][]string{
		"broker/": {"net", "net/http", "os/exec"},
		// These open connections or handle their addresses.
		"broker/peers":                       {"net/http", "os/exec"},
		"broker/meta/zk":                     {"net/http", "os/exec"},
		"broker/internal/audit":              {"net/http", "os/exec"},
		"broker/internal/authorizer":         {"net/http", "os/exec"},
		"broker/internal/conversion":         {"net/http", "os/exec"},
		"broker/internal/groups":             {"net/http", "os/exec"},
		"broker/internal/listeners":          {"net/http", "os/exec"},
		"broker/internal/liveness":           {"net/http", "os/exec"},
		"broker/internal/clientmetrics":      {"net/http", "os/exec"},
		"broker/internal/tlsconfig":          {"net/http", "os/exec"},
		"broker/internal/securitycheck":      {"net/http", "os/exec"},
		"broker/internal/certtest":           {"net/http", "os/exec"},
		"broker/internal/oauth":              {"os/exec"},
		"broker/internal/monitoring":         {"os/exec"},
		"broker/internal/brokertest":         {"os/exec"},
		"broker/internal/kafkatest":          {"net/http", "os/exec"},
		"broker/internal/transactions":       {"net/http", "os/exec"},
		"broker/internal/relay":              {"net/http", "os/exec"},
		"broker/internal/inspect/brokerview": {"net/http", "os/exec"},
		"broker/internal/quorum":             {"net/http", "os/exec"},
		"broker/internal/quorum/admin":       {"net/http", "os/exec"},
		"broker/internal/quorum/formation":   {"net/http", "os/exec"},
		"broker/internal/quorum/link":        {"net/http", "os/exec"},
	}
	for name := range consoleImports() {
		rows["broker/internal/"+name] = []string{"os/exec"}
	}
	return rows
}
