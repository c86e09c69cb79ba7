package config

import "gregor/broker/internal/core/setting"

// devMode keeps the mode out of clusters, whose topics would silently lose their replicas.
func (b *builder) devMode() {
	if name := setting.DevMode.Name; b.server.boolean(name) && b.server.InCluster() {
		b.fail(name, "is for a single broker; leave it out, or remove "+clusterKey+" and zookeeper.connect")
	}
}
