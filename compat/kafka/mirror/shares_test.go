package mirror

import "strings"

func oneShareCoordinator() []string {
	const prefix = "share.coordinator.state.topic."
	return []string{prefix + "num.partitions=1", prefix + "replication.factor=1", prefix + "min.isr=1"}
}

func startShareGroup(source *side) {
	source.run("config", "set", "--group", "workers", "share.isolation.level=read_committed")
	source.run("group", "reset", "workers", "--share", "--topic", "codecs", "--to", "17")

	source.create("jobs", 1)
	source.write(numbered("jobs", "job", 2, 1))
	source.run("group", "reset", "finished", "--share", "--topic", "jobs", "--to", "0")
	source.run("consume", "jobs", "--share", "finished", "--count", "2")
}

func expectShareGroup(local *side) {
	settings := local.run("config", "show", "--group", "workers")
	must(local.t, expectf(strings.Contains(settings, "read_committed"), "the share group has the settings\n%s", settings))
	first := local.run("consume", "codecs", "--share", "workers", "--count", "1", "-f", "offset %o.")
	must(local.t, expectf(strings.Contains(first, "offset 17."), "the share group goes on at %s", first))

	local.write(numbered("jobs", "new", 1, 1))
	first = local.run("consume", "jobs", "--share", "finished", "--count", "1", "-f", "offset %o.")
	must(local.t, expectf(strings.Contains(first, "offset 2."), "the finished queue goes on at %s", first))
}
