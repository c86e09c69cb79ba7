package admin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/consequence"
	"gregor/internal/protocol"
)

// LoweredRetention returns what to ask the brokers about new values that have been judged. It reports false unless they
// lower the retention of a topic, or the default of all brokers.
func LoweredRetention(
	kind kmsg.ConfigResourceType, name string, values map[string]*string, found []consequence.Consequence,
) (change protocol.RetentionChange, ok bool) {
	isLimit := func(key string) bool { return key == "retention.ms" || key == "retention.bytes" }
	if kind == kmsg.ConfigResourceTypeTopic {
		ok = slices.ContainsFunc(found, func(c consequence.Consequence) bool { return isLimit(c.Key) })
		return protocol.RetentionChange{Topic: name, Values: values}, ok
	}
	if kind != kmsg.ConfigResourceTypeBroker || name != "" {
		return change, false
	}
	change.Values = map[string]*string{}
	for _, c := range found {
		if key := strings.TrimPrefix(c.Key, "log."); isLimit(key) && values[c.Key] != nil {
			change.Values[key] = values[c.Key]
		}
	}
	return change, len(change.Values) > 0
}

// ChangedRetention returns what to ask the brokers about new values, in case they let topics keep more. It reports
// false unless they concern the retention of a topic, or the default of all brokers.
func ChangedRetention(
	kind kmsg.ConfigResourceType, name string, values map[string]*string,
) (change protocol.RetentionChange, ok bool) {
	keys := []string{"retention.ms", "retention.bytes", "local.retention.ms", "local.retention.bytes"}
	if kind == kmsg.ConfigResourceTypeTopic {
		isChanged := func(key string) bool { _, changed := values[key]; return changed }
		ok = slices.ContainsFunc(keys, isChanged) || isChanged("cleanup.policy")
		return protocol.RetentionChange{Topic: name, Values: values}, ok
	}
	if kind != kmsg.ConfigResourceTypeBroker || name != "" {
		return change, false
	}
	change.Values = map[string]*string{}
	for _, key := range keys {
		if value := values["log."+key]; value != nil {
			change.Values[key] = value
		}
	}
	return change, len(change.Values) > 0
}

// GrowthConsequences returns the brokers' answer about a longer retention as consequences.
func GrowthConsequences(clauses []string) (found []consequence.Consequence) {
	for _, clause := range clauses {
		found = append(found, consequence.Consequence{Text: clause})
	}
	return found
}

// RetentionConsequences puts the brokers' answer about a lower retention into words.
func RetentionConsequences(e protocol.RetentionEffect) (found []consequence.Consequence) {
	add := func(format string, args ...any) {
		found = append(found, consequence.Consequence{Text: fmt.Sprintf(format, args...)})
	}
	when := "now"
	if e.Scheduled {
		when = "now or at the next run of gregor.retention.schedule"
	}
	upTo, all := "", Count(e.Records, "record")
	if e.AtMost {
		upTo, all = "up to ", "at most "+all
	}
	switch {
	case e.Examined == 0:
	case e.Deleted > 0:
		add("this deletes %s%s of %s (%s) %s", upTo, humanize.Comma(e.Deleted), all, humanize.IBytes(uint64(e.Bytes)), when)
	default:
		add("this deletes 0 of %s now", all)
	}
	if e.Older > 0 {
		add("retention still keeps %s beyond that age, because it deletes only whole segments that nothing holds "+
			"back; to delete such records now, trim the topic", upTo+Count(e.Older, "record"))
	}
	if missing := e.Partitions - e.Examined; missing > 0 {
		add("what this deletes is not known for %s that are tiered or whose leader did not answer",
			Count(int64(missing), "partition"))
	}
	return found
}

// Count returns a number with its noun, as in "1,704 records".
func Count(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return humanize.Comma(n) + " " + noun
}
