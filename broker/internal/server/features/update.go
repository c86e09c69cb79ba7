package features

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
)

// UpdateFeatures (key 57), versions 0 to 2. Only the controller accepts it, and one invalid update fails them all.

// The upgrade types, from v1 on.
const (
	upgrade         = 1
	safeDowngrade   = 2
	unsafeDowngrade = 3
)

// Routes returns the route of UpdateFeatures.
func (l *Levels) Routes() []api.Route {
	return []api.Route{{Key: kmsg.UpdateFeatures, MaxVersion: 2, Handle: api.Respond(l.handleUpdate)}}
}

func (l *Levels) handleUpdate(ctx context.Context, req api.Request, r *kmsg.UpdateFeaturesRequest) kmsg.Response {
	resp := kmsg.NewPtrUpdateFeaturesResponse()
	if err := l.update(ctx, req, r); err != nil {
		resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
		return resp
	}
	for i := range r.FeatureUpdates {
		out := kmsg.NewUpdateFeaturesResponseResult()
		out.Feature = r.FeatureUpdates[i].Feature
		resp.Results = append(resp.Results, out)
	}
	return resp
}

func (l *Levels) update(ctx context.Context, req api.Request, r *kmsg.UpdateFeaturesRequest) error {
	if err := req.Check(api.Alter, api.Cluster()); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.control.Seated() {
		return controller.ErrNotController
	}
	return l.control.UpdateConfig(ctx, Path, func(stored map[string]string, u controller.ConfigUpdate) error {
		return l.finalize(req, r, stored, u.Store)
	})
}

// finalize applies a request to the stored levels. Clients see the result once it is durable.
func (l *Levels) finalize(
	req api.Request, r *kmsg.UpdateFeaturesRequest, stored map[string]string, store func(map[string]string) error,
) error {
	now, err := l.parse(stored)
	if err != nil {
		return err
	}
	next := finalized{levels: maps.Clone(now.levels), epoch: now.epoch + 1}
	for i := range r.FeatureUpdates {
		u := &r.FeatureUpdates[i]
		if err := l.checkUpdate(u, r.Version, now.levels[u.Feature]); err != nil {
			return kafkaerr.New(kerr.InvalidUpdateVersion, "The update failed for all features since the "+
				"following feature had an error: Invalid update version %d for feature %s. %s",
				u.MaxVersionLevel, u.Feature, err)
		}
		next.levels[u.Feature] = u.MaxVersionLevel
	}
	changed := next.changedSince(now)
	if len(changed) == 0 || r.ValidateOnly {
		return nil
	}
	stored[epochKey] = strconv.FormatInt(next.epoch, 10)
	for _, name := range changed {
		stored[name] = strconv.Itoa(int(next.levels[name]))
	}
	if err := store(stored); err != nil {
		return err
	}
	l.current.Store(&next)
	for _, name := range changed {
		l.logger.Info("feature has another level", "feature", name, "level", next.levels[name], req.Sender())
	}
	return nil
}

// updateError says why a feature cannot have a level, in Kafka's words.
type updateError string

func (e updateError) Error() string { return string(e) }

// checkUpdate checks one update against the current level.
func (l *Levels) checkUpdate(u *kmsg.UpdateFeaturesRequestFeatureUpdate, version, now int16) error {
	kind := u.UpgradeType
	if version == 0 {
		kind = upgrade
		if u.AllowDowngrade {
			kind = safeDowngrade
		}
	}
	i := slices.IndexFunc(l.features, func(f feature) bool { return f.name == u.Feature })
	switch {
	case kind < upgrade || kind > unsafeDowngrade:
		return updateError("The controller does not support the given upgrade type.")
	case u.MaxVersionLevel < 0:
		return updateError("A feature version cannot be less than 0.")
	case i < 0 && u.MaxVersionLevel == 0:
		return updateError(fmt.Sprintf("Feature %s not found.", u.Feature))
	case i < 0:
		return updateError("This broker does not support this feature.")
	case u.MaxVersionLevel < l.features[i].min || u.MaxVersionLevel > l.features[i].max:
		return updateError("This broker only supports versions " + l.features[i].span())
	case u.MaxVersionLevel < now && kind == upgrade:
		return updateError("Can't downgrade the version of this feature without setting " +
			"the upgrade type to either safe or unsafe downgrade.")
	case u.MaxVersionLevel > now && kind != upgrade:
		return updateError("Can't downgrade to a newer version.")
	}
	if err := l.heldBack(u.Feature); err != nil && u.MaxVersionLevel > 0 {
		return updateError(*kafkaerr.Message(err))
	}
	return nil
}
