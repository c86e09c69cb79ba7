// Package config declares the settings of brokers, topics and groups: their names, types, defaults, limits and
// descriptions. It reads server.properties, reports what is unknown or unsupported, and describes values for
// DescribeConfigs.
//
// A topic's key is one [TopicKey], which also has the decisions that other packages act on. Its value is a field of
// [Topic]. CONTRIBUTING.md has the recipe for a new one.
//
// A broker's key declares its [Access]. Its value is a field of [Server], or is read through a [BrokerKey]:
//
//	size := config.RemoteCacheBytes.Of(conf)
//
//go:generate go test -vet=off -run ^TestTable$ -update .
package config
