package config

import (
	"gregor/internal/config/schedule"
	"gregor/internal/protocol/topickey"
)

func topicScheduleKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: topickey.RetentionSchedule, hidden: true, rule: cronLine{},
			doc: "A cron line such as 0 4 * * *. If set, retention.ms and retention.bytes apply only at these " +
				"times."},
		field: field(func(t *Topic, v string) { t.RetentionSchedule = v }),

		OlderBrokers: harmlessIfIgnored(), Mirror: Copied, InKafka: ignored(),
		Depends: onNothing(), Internal: unrestricted(),
		Cleanup: Cleanup{Decides: Yes, UsesState: Yes, BlocksImport: No, Holds: No},
	}}
}

// cronLine is the rule for gregor.retention.schedule.
type cronLine struct{}

func (cronLine) problem(v any) (string, string) {
	if line := format(v); line != "" {
		if _, err := schedule.Parse(line); err != nil {
			return "", err.Error()
		}
	}
	return "", ""
}

func (cronLine) allowed() string {
	return "five cron fields or a descriptor such as @daily, optionally after CRON_TZ=ZONE; or nothing"
}
