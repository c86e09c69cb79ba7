package rules

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/broker/internal/controlplane/topics"
	"gregor/internal/config"
	"gregor/internal/protocol/topickey"
	"gregor/log/batch"
)

const maxValueBytes = 4096

// mainKey returns the key without which a key means nothing. They are copied together or not at all.
func mainKey(key string) string {
	switch declared := config.TopicKeyNamed(key); {
	case declared != nil && declared.Depends.MainKey != config.NoMainKey:
		return declared.Depends.MainKey
	case declared == nil && topickey.IsDelivery(key): // of a newer release
		return topickey.DeliverTo
	}
	return key
}

// Settings decides the keys of one mirror topic.
type Settings struct {
	Source map[string]string // the effective values at the source
	Own    map[string]bool   // the keys that the source's topic does not inherit from its brokers
	// Defaults has the values of a topic without keys here.
	Defaults map[string]string
	// Excludes adds keys to those of the machine, and Includes takes keys from both.
	Excludes, Includes func(key string) bool
	// Check returns why the topic cannot have a set of keys here.
	Check func(keys map[string]string) error
}

// Copies reports whether the link wants a key.
func (s Settings) Copies(key string) bool {
	chosen := func(key string) bool {
		return s.Includes(key) || (!s.Excludes(key) && config.MirroringOf(key) != config.CopiedOnRequest)
	}
	return config.MirroringOf(key) != config.NeverCopied && chosen(key) && chosen(mainKey(key))
}

// Apply returns the next keys of a topic, and why some of the source's are not among them.
func (s Settings) Apply(local map[string]string) (next map[string]string, refused map[string]error, err error) {
	refused = map[string]error{}
	groups := s.optional(refused)
	next = s.base(local, refused)
	all := maps.Clone(next)
	for _, group := range groups {
		all = withCopied(all, group)
	}
	if maps.Equal(all, local) || s.Check(all) == nil {
		return all, refused, nil
	}
	if err = s.Check(next); err != nil {
		next = s.baseWithoutGroups(local, refused, err)
		err = s.Check(next)
	}
	if err != nil {
		return nil, nil, err
	}
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		candidate := withCopied(next, groups[key])
		if err := s.Check(candidate); err != nil {
			refused[key] = err
			candidate = withCopied(next, lastCopy(local, key))
			if s.Check(candidate) != nil {
				continue
			}
		}
		next = candidate
	}
	s.liftRetention(next, refused)
	return next, refused, nil
}

// liftRetention makes a mirror keep all records if it was refused a key that holds records at the source.
func (s Settings) liftRetention(keys map[string]string, refused map[string]error) {
	isRefusedHold := func(k *config.TopicKey) bool { return k.Cleanup.Holds == config.Yes && refused[k.Name()] != nil }
	if !slices.ContainsFunc(config.AllTopicKeys(), isRefusedHold) {
		return
	}
	for _, limit := range []string{"retention.ms", "retention.bytes"} {
		if s.Copies(limit) {
			keys[limit] = "-1"
		}
	}
}

// baseWithoutGroups is base for a cluster that refuses gregor.retention.groups, as it does beside Apache Kafka.
// That must not hold up the records or the other keys.
func (s Settings) baseWithoutGroups(local map[string]string, refused map[string]error, why error) map[string]string {
	groups, ok := s.Source[topickey.RetentionGroups]
	if ok && s.Copies(topickey.RetentionGroups) && groups != local[topickey.RetentionGroups] {
		refused[topickey.RetentionGroups] = why
	}
	s.Source = maps.Clone(s.Source)
	delete(s.Source, topickey.RetentionGroups)
	return s.base(local, refused)
}

// Leftovers returns the keys of a topic that the link would copy, but that the source's topic does not have.
func (s Settings) Leftovers(keys map[string]string) []string {
	copied := topics.CopiedKeys(keys)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(keys)), func(key string) bool {
		return !s.Copies(key) || s.Own[key] || keys[key] == s.Source[key] || slices.Contains(copied, key)
	})
}

// base returns the keys that users have set here, with the source's topics.MirroredKeys. Where one of those is missing
// or refused, the mirror deletes nothing by it: a local default might delete what the source keeps.
func (s Settings) base(local map[string]string, refused map[string]error) map[string]string {
	keys := map[string]string{}
	for _, key := range config.AllTopicKeys() {
		if value := key.Cleanup.KeepAll; value != nil {
			keys[key.Name()] = *value
		}
	}
	copied := slices.DeleteFunc(topics.MirroredKeys(), func(key string) bool { return !s.Copies(key) })
	for _, key := range copied {
		value, ok := s.Source[key]
		if !ok {
			continue
		}
		if err := checkValue(key, value); err != nil {
			refused[key] = err
		} else {
			keys[key] = value
		}
	}
	s.liftRetention(keys, refused)
	// A source that does not know this key is no reason to drop it, unless the two would be in conflict.
	if local[topickey.RetentionGroups] != "" && strings.Contains(keys["cleanup.policy"], "compact") {
		keys[topickey.RetentionGroups] = ""
	}
	next := maps.Clone(local)
	for _, key := range topics.CopiedKeys(local) {
		// Tiering stays on, because the store may have the only copy of some records.
		if s.Copies(key) && !slices.Contains(copied, key) && key != config.TieringKey {
			delete(next, key)
		}
	}
	maps.DeleteFunc(keys, func(key, _ string) bool { return !s.Copies(key) })
	maps.Copy(next, keys)
	hadTarget := slices.Contains(topics.CopiedKeys(local), topickey.DeliverTo)
	if s.Copies(topickey.DeliverTo) && !s.Own[topickey.DeliverTo] && hadTarget {
		copied = append(copied, topickey.DeliverTo) // for StoppedDelivering
	}
	topics.SetCopiedKeys(next, copied)
	return next
}

// StoppedDelivering reports whether the link has removed a mirror's target, because its source has.
func StoppedDelivering(keys map[string]string) bool {
	return keys[topickey.DeliverTo] == "" && slices.Contains(topics.CopiedKeys(keys), topickey.DeliverTo)
}

func checkValue(key, value string) error {
	if len(value) > maxValueBytes {
		return errors.New("its value is too long")
	}
	if size, err := strconv.Atoi(value); key == "max.message.bytes" && err == nil && size <= batch.HeaderSize {
		return errors.New("its value closes the topic to every producer")
	}
	return config.ValidateTopic(map[string]string{key: value})
}

// optional returns the wanted keys other than topics.MirroredKeys, by their main key.
func (s Settings) optional(refused map[string]error) map[string]map[string]string {
	mirrored, groups := topics.MirroredKeys(), map[string]map[string]string{}
	for key, value := range s.Source {
		main := mainKey(key)
		switch {
		case !s.Own[key] && !s.inherits(key), slices.Contains(mirrored, key), !s.Copies(key):
		case main == config.TieringKey && s.Source[config.TieringKey] != "true":
		case len(value) > maxValueBytes:
			refused[key] = checkValue(key, value)
		case groups[main] == nil:
			groups[main] = map[string]string{key: value}
		default:
			groups[main][key] = value
		}
	}
	return groups
}

// inherits reports whether a default of the source's brokers is copied. Those of the machine never are, even if the
// link includes the key: Kafka's would turn syncing off.
func (s Settings) inherits(key string) bool {
	const difference, before, after = "message.timestamp.difference.max.ms", "message.timestamp.before.max.ms",
		"message.timestamp.after.max.ms"
	const asRetention = "-2"
	here, known := s.Defaults[key]
	switch {
	case key == difference && s.Source[after] == "": // before Kafka 3.6 it is the only limit
		return true
	case (key == before || key == after) && s.Own[difference]:
		return false
	case mainKey(key) == config.TieringKey && s.Source[key] == asRetention:
		return false
	}
	return known && here != s.Source[key] && config.MirroringOf(key) != config.CopiedOnRequest
}

// lastCopy returns the values that the link has copied earlier for a main key.
func lastCopy(local map[string]string, main string) map[string]string {
	group := map[string]string{}
	for _, key := range topics.CopiedKeys(local) {
		if value, ok := local[key]; ok && mainKey(key) == main {
			group[key] = value
		}
	}
	return group
}

func withCopied(keys, group map[string]string) map[string]string {
	next := maps.Clone(keys)
	maps.Copy(next, group)
	topics.SetCopiedKeys(next, slices.AppendSeq(topics.CopiedKeys(keys), maps.Keys(group)))
	return next
}
