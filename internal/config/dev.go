package config

import "gregor/internal/config/setting"

// devMode keeps the settings for tests out of clusters, whose topics would silently lose their replicas.
func (b *builder) devMode() {
	for _, name := range []string{setting.DevMode.Name, setting.TemporaryData.Name} {
		if b.server.boolean(name) && b.server.InCluster() {
			b.fail(name, "is for a single broker; leave it out, or remove "+clusterKey+" and zookeeper.connect")
		}
	}
}

// temporaryData keeps the setting away from every directory but the one that the broker has chosen for it.
func (b *builder) temporaryData() {
	name := setting.TemporaryData.Name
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
