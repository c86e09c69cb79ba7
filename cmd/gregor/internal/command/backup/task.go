package backup

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol"
)

// Task is work on the backup that a broker does for a command.
type Task struct {
	Session  *admin.Session
	Question protocol.Question[protocol.BackupTask, protocol.BackupProgress]
	Label    string
	// Impatient ends the task when the bucket fails.
	Impatient bool
	protocol.BackupTask
}

// Run shows the progress, and passes each result to take until the task is done or take fails.
func (t Task) Run(ctx context.Context, take func(*protocol.BackupResult) error) error {
	t.ID = rand.Text()
	bar := terminal.NewProgressBar(t.Session.Streams, t.Label, terminal.Share)
	defer bar.Close()
	for {
		p, err := t.ask(ctx)
		if err == nil && p.Result != nil {
			t.Received++
			err = take(p.Result)
		}
		if err == nil && t.Impatient && p.Waiting != "" && !p.Finished {
			err = errors.New(p.Waiting)
		}
		if err != nil {
			t.cancel(ctx)
		}
		if err != nil || p.Finished {
			return err
		}
		if p.Waiting != "" {
			t.Session.Warnf("the broker waits for the bucket: %s", p.Waiting)
		}
		bar.Set(p.Done, max(p.Total, 1))
	}
}

func (t Task) ask(ctx context.Context) (p protocol.BackupProgress, err error) {
	_, err = admin.Within(ctx, t.Session, func(ctx context.Context) (json.RawMessage, error) {
		return question.Ask(ctx, t.Session, t.Question, t.BackupTask, &p)
	})
	return p, err
}

func (t Task) cancel(ctx context.Context) {
	ctx, stop := t.Session.BestEffort(context.WithoutCancel(ctx))
	defer stop()
	t.Cancel = true
	_, _ = t.ask(ctx) // otherwise the broker ends the task a little later
}
