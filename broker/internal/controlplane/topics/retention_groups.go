package topics

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
)

// RetentionGroupsCapability is what a broker that honours gregor.retention.groups registers; see meta.BrokerNode.
const RetentionGroupsCapability = "retention-groups"

const retentionGroupsKey = "gregor.retention.groups"

// checkRetentionGroups refuses to give a topic gregor.retention.groups while a broker would ignore it. That includes an
// empty value, because an older gregor rejects a whole configuration for one unknown key.
func (a *Admin) checkRetentionGroups(ctx context.Context, topic string, before, after map[string]string) error {
	_, had := before[retentionGroupsKey]
	groups, has := after[retentionGroupsKey]
	if !has || had && groups == before[retentionGroupsKey] {
		return nil
	}
	id, found, err := a.findBrokerWithout(ctx, RetentionGroupsCapability, topic)
	if found {
		return kafkaerr.New(kerr.InvalidConfig, "broker %d runs Apache Kafka or an older gregor, and would delete "+
			"unfinished records: upgrade it before you set %s", id, retentionGroupsKey)
	}
	return err
}
