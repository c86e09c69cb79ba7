package compare

import (
	"fmt"
	"slices"

	"gregor/broker/internal/registry/model"
	"gregor/internal/schema"
)

// Problems returns why the candidate is incompatible with the newest of the versions that it does not fit.
func (c *Candidate) Problems(versions []*model.Version, rules model.Rules) (problems []string, err error) {
	if err := c.Parse(); err != nil || !rules.Level.Backward() && !rules.Level.Forward() {
		return nil, err
	}
	for _, v := range slices.Backward(versions) {
		err = c.comparer.inTurn(c.ctx, func() (err error) {
			problems, err = c.problemsWith(v, rules)
			return err
		})
		if err != nil || len(problems) > 0 {
			break
		}
	}
	return problems, err
}

func (c *Candidate) problemsWith(v *model.Version, rules model.Rules) (problems []string, err error) {
	if v.Schema.Type != c.Type {
		return []string{fmt.Sprintf("version %d has the type %s, and the new schema %s", v.Number, v.Schema.Type, c.Type)}, nil
	}
	old, err := c.comparer.parseStored(c.ctx, c.state, v.Schema)
	if err != nil {
		return []string{fmt.Sprintf("version %d cannot be parsed, so only the level NONE lets another follow it: %v",
			v.Number, err)}, c.ctx.Err()
	}
	for _, direction := range []struct {
		checked        bool
		reader, writer *schema.Schema
		format         string
	}{
		{rules.Level.Backward(), c.parsed, old, "the new schema (reader) cannot read version %d (writer): %s"},
		{rules.Level.Forward(), old, c.parsed, "version %d (reader) cannot read the new schema (writer): %s"},
	} {
		if !direction.checked {
			continue
		}
		found, err := direction.reader.CanRead(direction.writer, schema.Options{Lenient: rules.Lenient})
		if err != nil {
			return nil, model.TooLarge.Errorf("the schema cannot be compared with version %d: %v", v.Number, err)
		}
		for _, problem := range found {
			problems = append(problems, fmt.Sprintf(direction.format, v.Number, problem))
		}
	}
	return problems, nil
}
