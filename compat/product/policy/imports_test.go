package policy

import (
	"path"
	"slices"
	"strings"
)

// mayImport lists the parts of this module that each folder may import beside its own packages, before the layers
// narrow that down. The longest key that holds a package applies.
func mayImport() map[string][]string {
	return map[string][]string{
		"wire": {"internal/limits", "internal/sockerr", "internal/spill"},
		"log":  {"internal/files", "internal/limits"},

		"internal":          {},
		"internal/files":    {},
		"internal/limits":   {},
		"internal/problem":  {},
		"internal/protocol": {"internal/problem"},
		"internal/spill":    {"log/diskroom", "log/diskturn", "log/vfs"}, // its files share a disk with the logs
		"internal/meta":     {"internal/files", "log/atomicfile", "log/batch", "log/vfs"},
		"internal/config":   {"internal/files", "internal/limits", "internal/problem", "internal/protocol"},
		"internal/login":    {"internal/config", "internal/files"},
		"internal/schema":   {"internal/files", "internal/limits", "internal/protocol"},
		"internal/admin": {"internal/config", "internal/files", "internal/limits", "internal/problem/advice",
			"internal/protocol", "internal/schema", "log/batch", "log/skipped"},
		"internal/testkit": {"internal/admin/inventory", "internal/problem", "internal/protocol", "log/batch"},

		"broker": {"wire", "log", "internal/admin/declared", "internal/config", "internal/limits/quota", "internal/login",
			"internal/meta", "internal/problem", "internal/protocol", "internal/spill"},
		"broker/config":          {"internal/config"},
		brokerAreas:              {"wire", "log", "internal"},
		brokerAreas + "/testkit": {"broker", "wire", "log", "internal"},

		"cmd": {"broker", "internal/config", "internal/files/ownership", "internal/limits/units", "internal/meta",
			"internal/problem/advice", "internal/problem/paste", "internal/protocol/kafkaversion", "internal/sockerr",
			"log/mounts"},
		commandAreas: {"broker", "log", "internal"},

		// These tests see the broker from outside. The exceptions are for what no command does or shows.
		"compat":                  {},
		"compat/kafka/zookeeper":  {"compat", "internal/meta"}, // writes nodes for a real Kafka
		"compat/faults/disk":      {"compat", "log/vfs"},       // calls syncfs before a power cut
		"compat/product/promises": {"compat", "internal/meta"}, // reads stored SCRAM keys

		"compat/faults/moves": {"compat", "internal/testkit/apptest", "internal/admin/inventory", "internal/protocol"}, // a client, and what it may expect

		"compat/clients/registry": {"compat", "internal/schema/schematest"}, // only generates its input

		"compat/bench/internal/bare": {"compat", "log/batch"}, // a baseline that must do the same work on a batch
	}
}

// socketUsers are the packages below broker that may import net, because they open connections or handle addresses.
// Those below httpUsers may too.
func socketUsers() []string {
	return below(brokerAreas, "core/network", "core/peers", "core/relay", "security/audit", "security/tlsconfig", "replication/liveness",
		"server/listeners", "server/clientmetrics", "coordinator/groupcoord", "coordinator/txncoord",
		"records/conversion", "quorum", "quorum/admin", "quorum/formation", "quorum/link", "offline/securitycheck",
		"quorum/discovery", "mirror/fetcher", "mirror/link", "mirror/remote", "operate/inspect/brokerview",
		"controlplane/zookeeper/zk")
}

// httpUsers are the folders below broker that may import net/http. The views in operate/inspect are not among them.
func httpUsers() []string {
	return below(brokerAreas, "security/sasl/oauth", "registry", "tiered/bucket",
		"operate/monitoring", "operate/console", "operate/headerlimit", "testkit")
}

// stateMachines hold rules and do no I/O, so that tests can drive them with a script and a fake clock.
func stateMachines() []string {
	return slices.Concat(
		[]string{"internal/protocol/placement"},
		below(brokerAreas, "records/fetch/sessioncache", "security/acl", "replication/isr", "replication/election", "quorum/state",
			"registry/model", "coordinator/txncoord/txn",
			"coordinator/sharecoord/sharestate", "records/sharefetch/sharepartition", "records/delivery/timetable"),
		below(brokerAreas+"/coordinator/groupcoord", "group", "assignor", "consumergroup", "sharegroup", "streamsgroup",
			"memberset", "task", "topology", "grouprecord", "grouphistory"),
	)
}

// pagesMayImport keeps the console from the broker's state, except through inspect and relay, which check the rights
// of the user.
func pagesMayImport() []string {
	return append(
		below(brokerAreas, "operate/inspect", "core/relay", "operate/console", "operate/headerlimit",
			"core/api", "core/kafkaerr", "core/loglimit", "core/network", "core/prose", "storage/committed",
			"security/audit", "security/sasl/scram", "security/tlsconfig"),
		"internal", "log/batch")
}

func below(parent string, names ...string) []string {
	for i, name := range names {
		names[i] = parent + "/" + name
	}
	return names
}

// within reports whether pkg is folder or lies below it.
func within(pkg, folder string) bool { return pkg == folder || strings.HasPrefix(pkg, folder+"/") }

func withinAny(pkg string, folders ...string) bool {
	return slices.ContainsFunc(folders, func(folder string) bool { return within(pkg, folder) })
}

func isTestSupport(pkg string) bool {
	return within(pkg, brokerAreas+"/testkit") || strings.HasSuffix(pkg, "test")
}

func (l layers) checkImports(f *source) []violation {
	dir := path.Dir(f.name)
	rows, key := mayImport(), ""
	for folder := range rows {
		if within(dir, folder) && len(folder) > len(key) {
			key = folder
		}
	}
	if _, known := l[areaOf(dir)]; key == "" || areaOf(dir) != "" && !known {
		return []violation{{1, dir + " is in no area that " + designPage + " lists", "import " + f.name}}
	}
	var found []violation
	for _, imp := range f.syntax.Imports {
		target, reason := importPath(imp), ""
		switch pkg, ours := strings.CutPrefix(target, "gregor/"); {
		case !ours && !f.test:
			reason = objectionToLibrary(dir, target)
		case !ours, f.test && testMayImport(dir, pkg):
		case pkg == "internal/invariants" && !within(dir, "compat"): // all state has rules
		case !within(pkg, key) && !withinAny(pkg, rows[key]...):
			reason = "it is not in the row of " + key + " in mayImport"
		case !f.test:
			reason = l.objection(dir, pkg)
		}
		if reason != "" {
			text := "must not import " + target + ": " + reason
			found = append(found, violation{f.line(imp), text, "import " + f.name + ":" + target})
		}
	}
	return found
}

// testMayImport lifts the rules for the tests of the broker and the commands. Those of wire and log stay independent
// of the broker, and those in compat see it only from outside.
func testMayImport(dir, pkg string) bool {
	return within(pkg, "internal/testkit") ||
		withinAny(dir, "broker", "cmd") && !within(pkg, "compat")
}

// objection returns why the package in dir must not import pkg of this module, or "" if it may.
func (l layers) objection(dir, pkg string) string {
	switch {
	case isTestSupport(pkg) && !isTestSupport(dir):
		return "it is only for tests"
	case !l.allow(dir, pkg):
		return "its area is not in the row of " + path.Base(areaOf(dir)) + " in " + designPage
	case slices.Contains(stateMachines(), dir) && (pkg == "log" || withinAny(pkg, "wire", "log/logdir", "log/vfs")):
		return "a state machine does no I/O"
	case within(dir, brokerAreas+"/operate/console") && !withinAny(pkg, pagesMayImport()...):
		return "pages get their data through inspect and relay"
	}
	return ""
}

// objectionToLibrary is objection for packages from outside this module.
func objectionToLibrary(dir, library string) string {
	inBroker, mayUseHTTP := within(dir, brokerAreas), withinAny(dir, httpUsers()...)
	switch {
	case within(dir, "log") && slices.Contains([]string{"net", "net/http", "github.com/twmb/franz-go/pkg/kmsg"}, library):
		return "the log knows nothing of sockets and requests"
	case within(dir, "wire") && library == "go.etcd.io/bbolt":
		return "wire stores nothing"
	case slices.Contains(stateMachines(), dir) && slices.Contains([]string{"net", "os", "io/fs"}, library):
		return "a state machine does no I/O"
	case withinAny(dir, "broker", "internal") && !isTestSupport(dir) && library == "github.com/twmb/franz-go/pkg/kgo":
		return "a program that embeds the broker would have to compile this client"
	case inBroker && library == "os/exec":
		return "the broker starts no programs"
	case inBroker && library == "net/http" && !mayUseHTTP:
		return "the package is not in httpUsers"
	case inBroker && library == "net" && !mayUseHTTP && !slices.Contains(socketUsers(), dir):
		return "the package is not in socketUsers"
	}
	return ""
}
