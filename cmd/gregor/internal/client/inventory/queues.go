package inventory

import (
	"fmt"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol"
)

// ShowQueues writes a table of queues.
func ShowQueues(p *terminal.Page, queues []protocol.Queue) {
	p.Row("QUEUE", "GROUP", "WORKERS", "WAITING", "RUNNING", "FAILED", "OLDEST")
	for _, q := range queues {
		var failed any = q.Failed
		if q.FailedShared && q.Failed != nil && *q.Failed > 0 {
			failed = fmt.Sprintf("<=%d", *q.Failed)
		}
		var oldest *terminal.Seconds
		if q.OldestMillis != nil {
			oldest = new(terminal.Seconds(*q.OldestMillis / 1000))
		}
		p.Row(q.Topic, q.Group, q.Workers, q.Waiting, q.Running, failed, oldest)
	}
}
