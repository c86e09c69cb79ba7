package config

// devMode keeps the settings for tests out of clusters, whose topics would silently lose their replicas.
func (b *builder) devMode() {
	for _, name := range []string{DevMode.Name(), TemporaryData.Name()} {
		if b.server.boolean(name) && b.server.InCluster() {
			b.fail(name, "is for a single broker; leave it out, or remove "+clusterKey+" and zookeeper.connect")
		}
	}
}

// temporaryData keeps the setting away from every directory but the one that the broker has chosen for it.
func (b *builder) temporaryData() {
	name := TemporaryData.Name()
	if !b.server.boolean(name) {
		return
	}
	for _, key := range []string{"log.dirs", "log.dir", "metadata.log.dir"} {
		if dir := b.server.static.Values[key]; dir != "" && b.origin[key] != name {
			b.fail(name, "cannot be used with "+key+"="+dir+", because a directory that you name stays durable; "+
				"remove one of the two settings")
		}
	}
}

// DevMode is the part of gregor serve --dev for which Kafka has no settings.
var DevMode = BrokerKey[bool]{
	name: "gregor.dev.mode", def: "false",
	access: TrueOpens(),
	doc: "For tests on a single broker: a new topic gets one replica whatever it asks for, a consumer leaves its " +
		"group when its connections close, and what the broker cannot provide of gregor.apply.file is skipped with a " +
		"warning. gregor serve --dev sets it."}

// TemporaryData trades durability for speed. The broker chooses the directory, so no existing data can be affected.
var TemporaryData = BrokerKey[bool]{
	name: "gregor.data.temporary", def: "false",
	access: Unrelated(),
	doc: "For tests on a single broker: the data is in a new temporary directory, is never synced, and is deleted " +
		"when the broker stops. It is refused with log.dirs or in a cluster. gregor serve --dev sets it unless you " +
		"name a directory."}
