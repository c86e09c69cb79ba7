package config

import (
	"sort"
	"sync"
)

// key is the definition of one configuration key.
type key struct {
	name string
	typ  Type
	// def is the default as text. null means that there is none, so that the key has no value unless given.
	def  string
	null bool
	rule rule
	// dynamic broker keys can be changed while Kafka runs; the others are shown as read-only. Topic keys are always dynamic.
	dynamic bool
	doc     string
	// idle says what happens instead, for a key that is accepted and shown but has no effect.
	idle string
	// from are the broker keys that a topic key takes its default from, the first that has a value counts.
	from []link
	// refused says why the broker does not start with the key.
	refused string
	// hidden keys are shown only when the topic has them, or when they were given for the broker or are asked for by name.
	hidden bool
	// access says how a broker key bears on who gets in.
	access Access
}

// link is a broker key that gives a default, in units of the given number of the topic key's.
type link struct {
	name string
	unit int64
}

func same(name string) []link { return []link{{name, 1}} }

// catalog is a table of keys.
type catalog struct {
	byName map[string]*key
	names  []string // sorted
}

func newCatalog(lists ...[]key) catalog {
	c := catalog{byName: map[string]*key{}}
	for _, list := range lists {
		for i := range list {
			if c.byName[list[i].name] != nil {
				continue // of two tables the first counts: accepted.txt may lag behind
			}
			c.byName[list[i].name] = &list[i]
			c.names = append(c.names, list[i].name)
		}
	}
	sort.Strings(c.names)
	return c
}

// The tables are made once and never changed.
var (
	topicKeys     = sync.OnceValue(declareTopicKeys)
	topicCatalog  = sync.OnceValue(func() catalog { return newCatalog(topicRows()) })
	brokerCatalog = sync.OnceValue(func() catalog {
		return newCatalog(serverKeys(), topicDefaultKeys(), brokerDefaultRows(), brokerKeyRows(),
			saslKeys(), oauthKeys(), tokenKeys(), passwordEncoderKeys(), socketKeys(), logKeys(), rollKeys(),
			cleanerWorkKeys(), internalTopicKeys(), groupKeys(), transactionKeys(), idleKeys(), zookeeperKeys(),
			tlsKeys(), tlsHandshakeKeys(), authorizationKeys(), loginKeys(),
			consumerGroupKeys(), shareGroupKeys(), shareCoordinatorKeys(), streamsGroupKeys(),
			followerKeys(), throttleKeys(), leadershipKeys(), legacyAddressKeys(), httpKeys(), memoryKeys(), diskKeys(),
			archiveKeys(), scrubKeys(), clusterKeys(), automaticMoveKeys(), registryKeys(), acceptedKeys())
	})
	accessKeys           = sync.OnceValue(declaredAccess)
	clientMetricsCatalog = sync.OnceValue(func() catalog { return newCatalog(clientMetricsKeys()) })
	groupCatalog         = sync.OnceValue(func() catalog { return newCatalog(groupOwnKeys()) })
)

// fallbacks returns the broker keys that stand in for each other, in the order in which DescribeConfigs lists them.
func fallbacks(name string) []string {
	switch name {
	case "log.roll.ms", "log.roll.hours":
		return []string{"log.roll.ms", "log.roll.hours"}
	case "log.roll.jitter.ms", "log.roll.jitter.hours":
		return []string{"log.roll.jitter.ms", "log.roll.jitter.hours"}
	case "log.flush.interval.ms":
		return []string{"log.flush.interval.ms", "log.flush.scheduler.interval.ms"}
	case "log.retention.ms", "log.retention.minutes", "log.retention.hours":
		return []string{"log.retention.ms", "log.retention.minutes", "log.retention.hours"}
	}
	return []string{name}
}
