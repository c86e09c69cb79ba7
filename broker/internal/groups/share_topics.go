package groups

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/kafkaerr"
)

// ShareTopics returns the names of the topics in which a share group has state. A group that does not exist has none.
func (c *Coordinator) ShareTopics(id string) (names []string, err error) {
	err = c.readShareGroup(id, func(g *shareGroup) {
		for _, t := range g.Topics() {
			names = append(names, t.Name)
		}
	})
	if kafkaerr.Of(err) == kerr.GroupIDNotFound {
		return nil, nil
	}
	return names, err
}
