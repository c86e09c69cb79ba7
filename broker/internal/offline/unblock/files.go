package unblock

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"time"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/security/sasl/replay"
	"gregor/broker/internal/security/tlsconfig"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/log/logdir"
)

// commitLogDamage is the error for a commit log that is not replayed without a person's consent.
type commitLogDamage interface {
	error
	Names() (file, accepted string)
}

func (n *Node) damagedCommitLogs(context.Context) (items []decision.Item, failure error) {
	for _, dir := range metadatadir.Existing(n.fs, n.conf.LogDirs) {
		_, err := logdir.Unreplayed(n.fs, dir)
		damage, ok := errors.AsType[commitLogDamage](err)
		if !ok {
			failure = errors.Join(failure, err)
			continue
		}
		name, accepted := damage.Names()
		file := filepath.Join(dir, name)
		items = append(items, decision.Item{
			Stake: file + " is damaged, unreadable or missing, so the last acknowledged records may be lost",
			Choices: []decision.Choice{
				decision.Advice("start the broker, which copies them from other replicas or reports the offsets"),
				choice("accept", "if that start fails, or to replay without one: go on with what can be read; "+
					"the partitions then report the offsets that they may lack",
					func() error { return n.renameOrCreate(file, filepath.Join(dir, accepted)) }),
			},
		})
	}
	return items, failure
}

// renameOrCreate creates an empty file if there is none to rename. It replaces nothing.
func (n *Node) renameOrCreate(from, to string) error {
	if err := n.setAside([]string{to})(); err != nil {
		return err
	}
	err := n.fs.Rename(from, to)
	if errors.Is(err, fs.ErrNotExist) {
		file, failed := n.fs.Create(to)
		if failed != nil {
			return failed
		}
		err = errors.Join(file.Sync(), file.Close())
	}
	return errors.Join(err, n.fs.SyncDir(filepath.Dir(to)))
}

func (n *Node) olderRevocations(context.Context) ([]decision.Item, error) {
	certificates := tlsconfig.NewSet(slog.New(slog.DiscardHandler))
	certificates.KeepRevocationsIn(n.fs, n.conf.LogDirs)
	_, err := certificates.Prepare(n.conf)
	older, ok := errors.AsType[*tlsconfig.OlderListsError](err)
	if !ok {
		return nil, err
	}
	return []decision.Item{{Stake: older.Cause.Error(), Choices: []decision.Choice{
		decision.Advice("install the latest revocation lists"),
		choice("forget", "set the record of earlier lists aside, for all listeners; certificates that only those "+
			"revoked can log in again", n.setAside(older.Files)),
	}}}, nil
}

func (n *Node) futureLogins(context.Context) ([]decision.Item, error) {
	floor, files := replay.Floor(n.fs, n.conf.LogDirs)
	if !floor.After(time.Now()) {
		return nil, nil
	}
	return []decision.Item{{
		Stake: fmt.Sprintf("Kerberos logins are refused as replays until %s, because the clock was ahead or is behind",
			floor.UTC().Format(time.RFC3339)),
		Choices: []decision.Choice{
			decision.Advice("correct this machine's clock, or wait until then"),
			choice("forget", "set the record of earlier logins aside; when the clock reaches their dates, someone who "+
				"has captured them can replay them", n.setAside(files)),
		},
	}}, nil
}
