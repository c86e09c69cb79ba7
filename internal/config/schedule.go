package config

import (
	"gregor/internal/config/schedule"
	"gregor/internal/protocol/topickey"
)

func topicScheduleKeys() []key {
	return []key{{name: topickey.RetentionSchedule, typ: String, hidden: true, rule: cronLine{},
		doc: "A cron line such as 0 4 * * *. If set, retention.ms and retention.bytes apply only at these times."}}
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
