package config

func topicScheduleKeys() []key {
	return []key{{name: "gregor.retention.schedule", typ: String, hidden: true,
		doc: "A cron line. If set, retention deletes segments of the topic only at these times."}}
}
