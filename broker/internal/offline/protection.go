package offline

import (
	"context"
	"errors"
	"log/slog"

	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/meta"
	"gregor/log/vfs"
)

// LacksProtection reports whether a start would be refused because the data is secured and the settings are not.
// Metadata that cannot be read is no evidence of that.
func (t Tools) LacksProtection(ctx context.Context) bool {
	conf, err := t.settings()
	if err != nil {
		return false
	}
	guard := protection.NewGuard(vfs.OS(), slog.New(slog.DiscardHandler))
	err = t.View(ctx, func(tree meta.Tree) error {
		return guard.Admit(ctx, tree, conf, protection.Earlier{Dirs: metadatadir.SearchPath(conf)})
	})
	_, refused := errors.AsType[protection.Refusal](err)
	return refused
}
