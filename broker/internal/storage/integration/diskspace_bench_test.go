package integration_test

import (
	"log/slog"
	"testing"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/diskspace"
	"gregor/internal/config"
	"gregor/log/vfs"
)

// BenchmarkAdmit is what the watermarks add to a batch of 16 KiB, with its share of the measurements.
func BenchmarkAdmit(b *testing.B) {
	settings, _, err := config.NewServer()
	if err != nil {
		b.Fatal(err)
	}
	guard := diskspace.New(diskspace.Config{
		FS: vfs.OS(), Dirs: []string{b.TempDir()}, Catalog: replica.NewCatalog(),
		Settings: func() *config.Server { return settings }, Logger: slog.New(slog.DiscardHandler),
	})
	p := &replica.Partition{Topic: new(replica.Topic)}
	for name, guard := range map[string]*diskspace.Guard{"without": nil, "with": guard} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				guard.Admit(p, 16<<10)
			}
		})
	}
}
