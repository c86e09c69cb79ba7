package topics

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/setting"
)

// BackupCapability is what a broker that knows the continuous backup registers.
const BackupCapability = "continuous-backup"

// checkNewerKeys refuses a key while a broker would reject the topic's configuration for it.
func (a *Admin) checkNewerKeys(ctx context.Context, topic string, before, after map[string]string) error {
	for _, newer := range []struct{ key, capability string }{
		{setting.KeySubjectStrategy.Name, StrategiesCapability},
		{setting.ValueSubjectStrategy.Name, StrategiesCapability},
		{setting.BackupEnable.Name, BackupCapability},
	} {
		if after[newer.key] == "" || after[newer.key] == before[newer.key] {
			continue
		}
		id, found, err := a.findBrokerWithout(ctx, newer.capability, topic)
		if found {
			return kafkaerr.New(kerr.InvalidConfig,
				"broker %d runs Apache Kafka or an older gregor: upgrade it before you set %s", id, newer.key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
