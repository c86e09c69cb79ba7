package groupcoord

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
)

// liveRecords are the values of a modern group's records, by key. They are all that the log would give after
// compaction, so the group can be loaded, rewritten and deleted from them.
type liveRecords map[string][]byte

func keyType[K string | []byte](key K) grouprecord.Type {
	return grouprecord.Type(binary.BigEndian.Uint16([]byte(key[:2])))
}

// parseKey reads a key that was checked when it was loaded, or was made here.
func parseKey(b []byte) grouprecord.Key {
	key, _ := grouprecord.ParseKey(b)
	return key
}

// set stores or, for a tombstone, removes a record.
func (l *liveRecords) set(r group.Record) {
	switch {
	case r.Value == nil:
		delete(*l, string(r.Key))
	case *l == nil:
		*l = liveRecords{string(r.Key): r.Value}
	default:
		(*l)[string(r.Key)] = r.Value
	}
}

// apply sets the records that belong to a modern group, and returns the argument for restore.
func (l *liveRecords) apply(records []group.Record) []group.Record {
	previous := make([]group.Record, 0, len(records))
	for _, r := range records {
		if kindOf(keyType(r.Key)) != "" {
			previous = append(previous, group.Record{Key: r.Key, Value: (*l)[string(r.Key)]})
			l.set(r)
		}
	}
	return previous
}

// restore takes back an apply.
func (l *liveRecords) restore(previous []group.Record) {
	for _, r := range slices.Backward(previous) {
		l.set(r)
	}
}

// kind returns the kind of the group, or "" if there are no records.
func (l liveRecords) kind() kind {
	for key := range l {
		return kindOf(keyType(key))
	}
	return ""
}

// sorted returns the records by type and then by key. That puts members before their assignments, as Kafka writes them.
func (l liveRecords) sorted() []group.Record {
	records := make([]group.Record, 0, len(l))
	for key, value := range l {
		records = append(records, group.Record{Key: []byte(key), Value: value})
	}
	slices.SortFunc(records, func(a, b group.Record) int { return bytes.Compare(a.Key, b.Key) })
	return records
}

// tombstones returns the records that delete a group. Kafka fails to load a partition unless each member and each part
// of the group has one, whether or not it has a record, and unless they come in this order.
func (l liveRecords) tombstones(id string, k kind) []group.Record {
	var members, regexes []string
	for _, key := range slices.Sorted(maps.Keys(l)) {
		switch key := parseKey([]byte(key)); {
		case key.Type == grouprecord.ConsumerRegexType:
			regexes = append(regexes, key.Name)
		case key.Name != "":
			members = append(members, key.Name)
		}
	}
	slices.Sort(members)
	members = slices.Compact(members)

	var records []group.Record
	add := func(names []string, types ...grouprecord.Type) {
		for _, t := range types {
			for _, name := range names {
				records = append(records, grouprecord.Key{Type: t, Group: id, Name: name}.Tombstone())
			}
		}
	}
	whole := []string{""}
	switch k {
	case consumerKind:
		add(members, grouprecord.ConsumerCurrentType, grouprecord.ConsumerTargetType)
		add(whole, grouprecord.ConsumerTargetEpochType)
		add(members, grouprecord.ConsumerMemberType)
		add(regexes, grouprecord.ConsumerRegexType)
		add(whole, grouprecord.ConsumerTopicsType, grouprecord.ConsumerGroupType)
	case shareKind:
		add(members, grouprecord.ShareCurrentType, grouprecord.ShareTargetType)
		add(whole, grouprecord.ShareTargetEpochType)
		add(members, grouprecord.ShareMemberType)
		add(whole, grouprecord.SharePartitionsType, grouprecord.ShareGroupType)
	case streamsKind:
		add(members, grouprecord.StreamsCurrentType, grouprecord.StreamsTargetType)
		add(whole, grouprecord.StreamsTargetEpochType)
		add(members, grouprecord.StreamsMemberType)
		add(whole, grouprecord.StreamsGroupType, grouprecord.StreamsTopologyType)
	}
	return records
}
