package topics

import (
	"maps"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/problem"
)

// This file applies the rules of package systemtopic.

func (a *Admin) protected(name string) *systemtopic.Topic {
	return systemtopic.Protected(a.settings(), name)
}

// prepareInternal checks a new topic if it is an internal one, and adds the keys that it lacks.
func (a *Admin) prepareInternal(t *controller.NewTopic) error {
	count := max(int(t.Partitions), len(t.Assignment))
	if count <= 0 {
		count = int(a.settings().NumPartitions)
	}
	missing, err := a.protected(t.Name).CheckCreate(a.settings(), count, givenKeys(*t))
	if len(missing) == 0 {
		return err
	}
	keys := map[string]*string{}
	maps.Copy(keys, t.Config)
	for key, value := range missing {
		keys[key] = &value
	}
	t.Config = keys
	return nil
}

// checkProtection keeps the settings that an internal topic depends on.
func (a *Admin) checkProtection(c *change) error {
	switch c.by {
	case byCreation:
		return nil // prepareInternal has checked and completed them
	case byLink: // the copy is protected even while its feature is off here
		return systemtopic.Named(c.topic).CheckAlter(a.settings(), withoutMirrored(c.before), withoutMirrored(c.after))
	}
	return a.protected(c.topic).CheckAlter(a.settings(), c.before, c.after)
}

// keepInternal takes the internal topics off the list that are still in use after the request.
func (d *deleteRequest) keepInternal() {
	going := make(map[*replica.Topic]bool, len(d.topics))
	for _, t := range d.topics {
		going[t] = true
	}
	staying := func(yield func(*config.Topic) bool) {
		for _, t := range d.admin.catalog.Unsorted() {
			if !going[t] && !yield(t.Config()) {
				return
			}
		}
	}
	d.topics = slices.DeleteFunc(d.topics, func(t *replica.Topic) bool {
		err := d.admin.protected(t.Name).CheckDelete(d.admin.settings(), t.Config(), staying)
		out := &d.resp.Topics[d.position[t]]
		out.ErrorCode, out.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
		return err != nil
	})
}

// InternalTopicProblems is the health check for the settings of internal topics.
func (a *Admin) InternalTopicProblems() (problems []problem.Problem) {
	for _, row := range systemtopic.All() {
		if t := a.catalog.ByName(row.Name); t != nil && t.Config().Mirror == "" { // a mirror has its source's settings
			problems = append(problems, a.protected(t.Name).Problems(a.settings(), t.Overrides())...)
		}
	}
	return problems
}
