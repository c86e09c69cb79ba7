package config

import "gregor/internal/config/setting"

// inheritLocalRetention resolves the numbers that stand for the value of another key.
func (t *Topic) inheritLocalRetention() {
	inherit := func(s *setting.Topic[int64], marker, inherited int64) int64 {
		if s.Of(t) == marker {
			s.Set(&t.topicValues, inherited)
		}
		return s.Of(t)
	}
	t.LocalRetentionMs = inherit(&setting.LocalRetentionMs, -2, t.RetentionMs)
	t.LocalRetentionBytes = inherit(&setting.LocalRetentionBytes, -2, t.RetentionBytes)
	inherit(&setting.RemoteCopyLagMs, -1, t.LocalRetentionMs)
	inherit(&setting.RemoteCopyLagBytes, -1, t.LocalRetentionBytes)
}

// checkRemote has the one rule that must also hold when the broker's defaults change. The others apply to requests.
func checkRemote(t *Topic) error {
	if setting.RemoteStorageEnable.Of(t) && t.CleanupPolicy.Compact {
		return &TopicError{Key: "remote.storage.enable", text: "Remote log storage only supports topics with " +
			"cleanup.policy=delete or cleanup.policy being an empty list."}
	}
	return nil
}
