package rest

import (
	"cmp"
	"encoding/json"
	"maps"
	"strconv"
	"strings"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/registry/model"
	"gregor/broker/internal/registry/store"
)

// levelInRequest is what a PUT calls model.LevelField.
const levelInRequest = "compatibility"

type modeBody struct {
	Mode model.Mode `json:"mode"`
}

// settings returns those of the path's subject. The defaults, which anyone may read, always have values.
func (c *call) settings() (config model.Config, mode model.Mode, err error) {
	if !model.IsDefaults(c.subject) {
		err = c.check(api.Describe, c.subject)
	}
	if config, mode = c.state.Own(c.subject); model.IsDefaults(c.subject) || c.flag("defaultToGlobal") {
		config, mode = c.state.Effective(c.subject)
	}
	return config, mode, err
}

func (c *call) getConfig() (any, error) {
	config, _, err := c.settings()
	if err == nil && config == nil {
		err = model.LevelNotSet.Errorf("subject %.300q has no level of its own; add defaultToGlobal=true", c.subject)
	}
	return config, err
}

func (c *call) getMode() (any, error) {
	_, mode, err := c.settings()
	if err == nil && mode == "" {
		err = model.ModeNotSet.Errorf("subject %.300q has no mode of its own; add defaultToGlobal=true", c.subject)
	}
	return modeBody{mode}, err
}

func (c *call) checkAlter() error {
	if model.IsDefaults(c.subject) {
		return c.req.Check(api.AlterConfigs, api.Cluster())
	}
	return c.check(api.AlterConfigs, c.subject)
}

// checkNewScope keeps settings for ever more names from filling the memory.
func (c *call) checkNewScope() error {
	if _, err := c.state.Version(model.VersionKey{Subject: c.subject, Number: model.Latest}, model.All); err == nil {
		return nil
	}
	if config, mode := c.state.Own(c.subject); c.subject == "" || config != nil || mode != "" {
		return nil
	}
	return cmp.Or(model.CheckScope(c.subject), c.checkRoom(0))
}

// configChanges returns the fields of the body that have an effect, under their stored names.
func (c *call) configChanges() (model.Config, error) {
	var given model.Config
	if err := c.decode(&given, `{"compatibility":"BACKWARD"}`); err != nil {
		return nil, err
	}
	for _, field := range []string{
		"alias", "compatibilityGroup", "defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet",
		"validateFields",
	} {
		if given.Has(field) {
			return nil, model.NotPermitted.Errorf("gregor does not support the setting %s; leave it out", field)
		}
	}
	changes := model.Config{}
	if normalize := given[model.NormalizeField]; string(normalize) == "true" || string(normalize) == "false" {
		changes[model.NormalizeField] = normalize
	} else if given.Has(model.NormalizeField) {
		return nil, model.BadRequest.Errorf("normalize is %.50s; use true or false, without quotes", normalize)
	}
	if policy := strings.ToUpper(given.Text(model.PolicyField)); policy == "STRICT" || policy == "LENIENT" {
		changes[model.PolicyField] = json.RawMessage(strconv.Quote(policy))
	} else if given.Has(model.PolicyField) {
		return nil, model.InvalidLevel.Errorf("%.50q is not a compatibilityPolicy; use STRICT or LENIENT", policy)
	}
	if given.Has(levelInRequest) || given.Has(model.LevelField) || len(changes) == 0 {
		level, err := model.ParseLevel(cmp.Or(given.Text(levelInRequest), given.Text(model.LevelField)))
		if err != nil {
			return nil, err
		}
		changes[model.LevelField] = json.RawMessage(strconv.Quote(string(level)))
	}
	return changes, nil
}

func (c *call) putConfig() (any, error) {
	changes, err := c.configChanges()
	if err != nil {
		return nil, err
	}
	echo := maps.Clone(changes)
	if level, ok := echo[model.LevelField]; ok {
		echo[levelInRequest] = level
		delete(echo, model.LevelField)
	}
	if c.onlyRepeatsLevel(changes) {
		return echo, nil
	}
	if err := c.checkAlter(); err != nil {
		return nil, err
	}
	text, _ := encode(echo) // the response reports a failure
	c.details = []any{"config", string(text)}
	return echo, c.change(func(store.IDs) ([]model.Record, error) {
		return c.state.PlanConfig(c.subject, changes), cmp.Or(c.state.CheckWritable(c.subject), c.checkNewScope())
	})
}

// onlyRepeatsLevel reports whether a mere producer sets the level that is in effect, as kafkajs does. That succeeds
// but is not stored, since it would exempt the subject from a later change of the default.
func (c *call) onlyRepeatsLevel(changes model.Config) bool {
	topic := api.Topic(model.TopicOf(c.subject))
	return len(changes) == 1 && model.Level(changes.Text(model.LevelField)) == c.state.Rules(c.subject).Level &&
		!model.IsDefaults(c.subject) && c.req.May(api.Write, topic) && !c.req.May(api.AlterConfigs, topic)
}

func (c *call) deleteConfig() (any, error) {
	config, _, err := c.deleteSetting(func() ([]model.Record, error) {
		return c.state.PlanConfig(c.subject, nil), c.state.CheckWritable(c.subject)
	})
	return config, err
}

func (c *call) deleteMode() (any, error) {
	_, mode, err := c.deleteSetting(c.planModeDeletion)
	return modeBody{mode}, err
}

func (c *call) planModeDeletion() ([]model.Record, error) {
	records, err := c.state.PlanMode(c.subject, "", false)
	if err != nil || !c.flag("recursive") || !model.IsDefaults(c.subject) {
		return records, err
	}
	c.details = []any{"recursive", true}
	for _, subject := range c.state.SubjectsWithMode(model.ContextOf(c.subject)) {
		more, err := c.state.PlanMode(subject, "", false)
		if err = cmp.Or(c.check(api.AlterConfigs, subject), err); err != nil {
			return nil, err
		}
		records = append(records, more...)
	}
	return records, nil
}

// deleteSetting returns the settings as they were before.
func (c *call) deleteSetting(plan func() ([]model.Record, error)) (config model.Config, mode model.Mode, err error) {
	if err := c.checkAlter(); err != nil {
		return nil, "", err
	}
	err = c.change(func(store.IDs) ([]model.Record, error) {
		config, mode = c.state.Effective(c.subject)
		records, err := plan()
		if len(records) == 0 && !model.IsDefaults(c.subject) && !c.flag("recursive") {
			err = model.SubjectNotFound.Errorf("subject %.300q has no such setting of its own", c.subject)
		}
		return records, err
	})
	return config, mode, err
}

func (c *call) putMode() (any, error) {
	var body modeBody
	if err := cmp.Or(c.checkAlter(), c.decode(&body, `{"mode":"READWRITE"}`)); err != nil {
		return nil, err
	}
	mode, err := model.ParseMode(string(body.Mode))
	if err != nil {
		return nil, err
	}
	c.details = []any{"mode", mode}
	return modeBody{mode}, c.change(func(store.IDs) ([]model.Record, error) {
		records, err := c.state.PlanMode(c.subject, mode, c.flag("force"))
		return records, cmp.Or(err, c.checkNewScope())
	})
}
