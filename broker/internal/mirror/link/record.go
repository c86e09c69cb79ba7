package link

import "gregor/internal/protocol/mirrorapi"

// TopicsPath has a Record for each topic of a link.
func TopicsPath(link string) string { return Path(link) + "/topics" }

// RecordPath returns the node of a Record.
func RecordPath(link, topic string) string { return TopicsPath(link) + "/" + topic }

// ACLsPath has the digests of the ACLs that a link has added.
func ACLsPath(link string) string { return Path(link) + "/acls" }

// Record is what the link knows of a topic, beside its keys. It is written before the change of gregor.mirror that it
// belongs to, and means nothing until that has followed. So every mirror topic has one.
type Record struct {
	AdoptedAt int64  `json:"adopted_at,omitempty"` // in Unix milliseconds
	Failure   string `json:"failure,omitempty"`
	// Skipped is the most offsets that the leaders have reported as deleted at the source before they were copied. They
	// count in memory, so it may be too low.
	Skipped int64 `json:"skipped,omitempty"`
	// CaughtUp says that the topic is stopping for a promotion, which a leader that is elected later cannot know.
	CaughtUp bool  `json:"caught_up,omitempty"`
	Stop     *Stop `json:"stop,omitempty"`
	// Reversed says that the source has adopted the promoted topic or gets it back with copy-back, so its records above
	// the fork are no loss.
	Reversed bool    `json:"reversed,omitempty"`
	History  History `json:"history,omitzero"`
	// Point is also read by the leaders. It does not change once the topic is stopping.
	Point Point `json:"point,omitzero"`
}

// History says which records of the source's topic came from a third cluster, or from this one.
type History struct {
	Mirror bool   `json:"mirror,omitempty"` // all of them
	Forks  string `json:"forks,omitempty"`  // those below its topickey.MirrorForks
}

// Stop is how the copy of a topic has ended.
type Stop struct {
	TopicID  string `json:"topic_id"` // tells the promoted topic from a later one of the same name
	SourceID string `json:"source_id"`
	// SourceForks is History.Forks at the stop.
	SourceForks string `json:"source_forks,omitempty"`
	// Forks has each partition's first offset that did not come from the source, and Lags how many more the source was
	// known to have, or -1.
	Forks   []int64                           `json:"forks"`
	Lags    []int64                           `json:"lags"`
	LagMs   int64                             `json:"lag_ms,omitempty"`
	Records int64                             `json:"records,omitempty"`
	Aborted map[int32][]mirrorapi.Transaction `json:"aborted,omitempty"`
	// Ended counts the transactions that were open at each fork. The source ends them with markers of its own.
	Ended map[int32]int64 `json:"ended,omitempty"`
}
