package audit

import "log/slog"

// RecordsRead records that the console or a command has been allowed to read the records of a topic. How is a constant
// text such as "search". Like changes, all reads are written.
func (l *Log) RecordsRead(by slog.Attr, topic, how string) {
	if l != nil {
		l.logger.Info("records read", by, "topic", clip(topic), "how", how)
	}
}
