// Package setting declares settings with their types, so that one declaration gives the key, its check, its entry in
// the reference and the way to read it:
//
//	size := setting.RemoteCacheBytes.Of(conf)
//
// To add a setting, declare it in the file of its subject, add it to BrokerKeys, TopicKeys or GroupKeys, and run
// go generate ./broker/config. Package config parses the values. Its exported fields hold the older settings.
package setting
