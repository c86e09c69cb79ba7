// Package setting declares settings with their types, so that one declaration gives the key, its check, its entry in
// the reference and the way to read it:
//
//	size := setting.RemoteCacheBytes.Of(conf)
//
// To add a setting, declare it in the file of its subject, add it to BrokerKeys, TopicKeys or GroupKeys, and run
// go generate ./internal/config. Package config parses the values. Its exported fields hold the older settings.
//
// A broker's key declares its [Access]. A topic's key declares [OlderBrokers], [Mirroring] and [InKafka], and
// CONTRIBUTING.md has a recipe for it. Tests of package config demand these decisions.
package setting
