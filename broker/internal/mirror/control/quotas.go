package control

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"slices"
	"strconv"
	"time"

	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/broker/internal/security/acl"
	"gregor/internal/admin/inventory"
	"gregor/internal/limits/quota"
)

// In this file, the name of a quota is the path of its entity, a slash and its key.

// maxEntries keeps the digests of users or of quotas within one node of the metadata.
const maxEntries = 15_000

var errChangedHere = errors.New("it has just been changed here")

func quotaAt(name string) (_ quota.Entity, key string) {
	entity, _ := quota.EntityAt(path.Dir(name)) // an entity with a damaged name has no effect
	return entity, path.Base(name)
}

func quotaTexts(names []string) (texts []string) {
	for _, name := range names {
		entity, key := quotaAt(name)
		texts = append(texts, key+" of "+entity.String())
	}
	return texts
}

func formatQuota(value float64) string { return strconv.FormatFloat(value, 'f', -1, 64) }

// normalQuota makes 5.0 equal to 5.
func normalQuota(text string) string {
	if value, err := strconv.ParseFloat(text, 64); err == nil {
		return formatQuota(value)
	}
	return text
}

func (c *Config) localQuotas() map[string]string {
	local := map[string]string{}
	for node, keys := range c.Entities.Applied() {
		for key, value := range keys {
			if _, isQuota := quota.KindOf(key); isQuota {
				local[node+"/"+key] = normalQuota(value)
			}
		}
	}
	return local
}

// readQuotas returns the quotas that this side should have, and names those that it cannot take.
func (c *comparison) readQuotas(ctx context.Context, local map[string]string) (map[string]string, error) {
	all, err := c.client.Quotas(ctx)
	if err != nil {
		return nil, err
	}
	c.sourceQuotas = sourceQuotas{all, time.Now()}
	wanted := map[string]string{}
	var closing, invalid []string
	for _, q := range all {
		name := q.Entity.Path() + "/" + q.Key
		switch kind, known := quota.KindOf(q.Key); {
		case c.definition.excludesSetting(q.Key):
		case !known, q.Entity == quota.Entity{}, q.Entity.CheckKind(kind) != nil:
			invalid = append(invalid, q.Key)
		case rules.QuotaCloses(kind, q.Value):
			closing = append(closing, name)
			wanted[name] = local[name]
		case kind.Problem(q.Value) != "":
			invalid = append(invalid, q.Key)
		default:
			wanted[name] = formatQuota(q.Value)
		}
	}
	if len(wanted) > maxEntries {
		return nil, fmt.Errorf("the source has %d quotas, and a link copies at most %d; name their keys in "+
			"--exclude-settings", len(wanted), maxEntries)
	}
	c.noticeEach(quotaTexts(closing), "these quotas are not copied, because they are so low that they close the source",
		"if you want one, set it here")
	c.noticeEach(invalid, "the source has quotas of these kinds that gregor cannot take", "")
	return wanted, nil
}

func (r *round) copyQuotas(ctx context.Context, _ []topic) error {
	if !r.stored().followsAccess() {
		return nil
	}
	if r.quotasDenied && !r.thorough { // the source logs each denial
		r.repeatPrevious()
		return nil
	}
	local := r.localQuotas()
	wanted, err := r.readQuotas(ctx, local)
	r.quotasDenied = errors.As(err, new(remote.Denial))
	if err != nil || len(wanted)+len(local) == 0 {
		return r.unknownIfRefused(err)
	}
	return r.change(ctx, func(ctx context.Context) error { return r.applyQuotas(ctx, wanted, local) })
}

// quotasOf returns a function that reports whether a quota may apply to the applications of a move.
func quotasOf(move rules.Move) func(name string) bool {
	return func(name string) bool {
		if entity, _ := quotaAt(name); entity.User != "" && entity.User != quota.Default {
			return move.Uses(principalOf(entity.User))
		}
		return move.Uses(acl.Everyone) // any application may have that client id or address
	}
}

// applyQuotas is called with changing held.
func (r *round) applyQuotas(ctx context.Context, wanted, local map[string]string) error {
	owned, err := readOptional[[]string](ctx, r.Config, link.QuotasPath(r.name))
	if err != nil || !r.stored().followsAccess() {
		return err
	}
	plan := rules.PlanEntries(wanted, local, owned.value, quotasOf(r.completedMove()))
	r.noticeEach(quotaTexts(plan.Local), "these quotas were set here, and differ from the source's",
		"to follow the source, delete them here")
	r.noticeEach(quotaTexts(plan.Moved), "these quotas do not follow the source, because they apply to what has been promoted",
		"change them here")
	if err := owned.store(ctx, plan.Owned); err != nil {
		return err
	}
	for name, value := range plan.Changes {
		if err := r.setQuota(ctx, name, local[name], value); err != nil {
			return err
		}
	}
	return nil
}

func (w *worker) setQuota(ctx context.Context, name, before, after string) error {
	entity, key := quotaAt(name)
	made := configsync.Change{Public: configsync.AllPublic}
	if err := w.Entities.Update(ctx, entity.Path(), false, made.Record(func(keys configsync.Keys) (configsync.Keys, error) {
		if normalQuota(keys[key]) != before {
			return nil, errChangedHere
		}
		setOrDelete(keys, key, after)
		return keys, nil
	})); err != nil {
		return fmt.Errorf("the quota %s of %.300q is not copied: %w", key, entity, err)
	}
	made.Log(w.Logger, "quotas changed", slog.String("entity", entity.String()), slog.String("link", w.name))
	w.jobs[aboutSource].Progress()
	return nil
}

func setOrDelete(keys configsync.Keys, key, value string) {
	if value == "" {
		delete(keys, key)
	} else {
		keys[key] = value
	}
}

// compareQuotas reads the source only for the links whose copyQuotas does not run.
func (c *comparison) compareQuotas(ctx context.Context) error {
	carried := c.definition.carries(inventory.Quotas)
	if carried && !c.planning {
		c.nameClosingQuotas()
		return nil
	}
	if !c.thorough {
		c.repeatPrevious()
		return nil
	}
	local := c.here.localQuotas()
	wanted, err := c.readQuotas(ctx, local)
	maps.DeleteFunc(wanted, func(name, value string) bool { return value == "" || local[name] != "" })
	lacking := quotaTexts(slices.Sorted(maps.Keys(wanted)))
	if carried {
		c.noticeEach(lacking, "these quotas are copied, and also apply to the clients that are here already",
			"to leave some out, name their keys in --exclude-settings")
	} else {
		c.leftOut(lacking...)
	}
	return err
}
