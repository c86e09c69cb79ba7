package bucket

import (
	"errors"
	"log/slog"
	"sync"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/broker/internal/core/filewatch"
	"gregor/broker/internal/core/jobs"
	"gregor/internal/config"
)

// Source returns the bucket's ca.file and keys, for the watcher. The keys are in a credentials file or in the current
// settings.
func (b *Bucket) Source(settings func() *config.Server) filewatch.Source {
	return filewatch.Source{
		Files: func() []string {
			c := settings().RemoteStore
			return append(settings().SecretFiles(), c.CredentialsFile, c.CAFile)
		},
		Reload: func() error {
			if b.s3 == nil {
				return nil
			}
			err := b.s3.transport.reload()
			if c := settings().RemoteStore; c.Credentials != "instance" {
				err = errors.Join(err, b.s3.keys.reload(c))
			}
			return err
		},
	}
}

// WatchKeys follows the credentials file for a command that runs without a broker, and may outlast temporary keys.
func (b *Bucket) WatchKeys(conf *config.Server) (stop func()) {
	supervisor := jobs.NewSupervisor(slog.New(slog.DiscardHandler))
	watcher := filewatch.New(supervisor)
	watcher.Add(b.Source(func() *config.Server { return conf }))
	stopWatcher := watcher.Start()
	return func() {
		stopWatcher()
		supervisor.Stop()
	}
}

// accessKeys is a credentials.Provider whose keys can be replaced.
type accessKeys struct {
	mu    sync.Mutex
	value credentials.Value
	err   error // why there have never been any keys, which each request reports
}

func (k *accessKeys) reload(c config.Store) error {
	value, err := readKeys(c)
	k.mu.Lock()
	defer k.mu.Unlock()
	if err != nil && k.err == nil {
		return err
	}
	k.value, k.err = value, err
	return nil
}

// IsExpired keeps minio-go from using a copy.
func (k *accessKeys) IsExpired() bool { return true }

func (k *accessKeys) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return k.Retrieve()
}

func (k *accessKeys) Retrieve() (credentials.Value, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.value, k.err
}
