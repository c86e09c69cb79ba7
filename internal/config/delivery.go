package config

import (
	"fmt"

	"gregor/internal/protocol/topickey"
)

// MaxDeliveryDelayMs is the longest time that a record can be asked to wait for delivery: 366 days.
const MaxDeliveryDelayMs = 366 * 24 * hour

func topicDeliveryKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: topickey.DeliverTo, hidden: true,
			doc: "Topic to which each record of this topic is appended when it is due. Records are kept until " +
				"then, and their timestamp is the broker's clock (LogAppendTime)."},
		field: field(func(t *Topic, v string) { t.Delivery.To = v }),

		OlderBrokers: ownRule(), Mirror: Copied, InKafka: ignoredAndDeletes("records that wait for delivery"),
		Internal: mustBe(""),
		Cleanup:  Cleanup{Decides: No, UsesState: No, BlocksImport: No, Holds: No},
		Depends: Dependencies{
			check: checkDelivery, Rule: DeliveryRule, MainKey: NoMainKey, Feature: NoFeature,
		},
	}, {
		key: key{name: topickey.DeliverAfterMs, def: "0", hidden: true, rule: between{0, MaxDeliveryDelayMs},
			doc: "Milliseconds that a record waits after it was appended, unless a header gives it a time of " +
				"its own."},
		field: field(func(t *Topic, v int64) { t.Delivery.AfterMs = v }),

		OlderBrokers: ownRule(), Mirror: Copied, InKafka: ignored(),
		Cleanup: noCleanup(), Internal: unrestricted(),
		Depends: Dependencies{
			check: noConflict, Rule: DeliveryRule, MainKey: topickey.DeliverTo, Feature: NoFeature,
		},
	}, {
		key: key{name: topickey.DeliverHeaders, def: "false", hidden: true,
			doc: "Whether a producer may set the time of a record with the header gregor-deliver-at or " +
				"gregor-deliver-after. If not, records with these headers are rejected."},
		field: field(func(t *Topic, v bool) { t.Delivery.Headers = v }),

		OlderBrokers: ownRule(), Mirror: Copied, InKafka: ignored(),
		Cleanup: noCleanup(), Internal: unrestricted(),
		Depends: Dependencies{
			check: noConflict, Rule: DeliveryRule, MainKey: topickey.DeliverTo, Feature: NoFeature,
		},
	}}
}

// Delivery says where and when a topic delivers its records.
type Delivery struct {
	To      string // the target topic; empty if the topic does not deliver
	AfterMs int64  // the delay of records that have none of their own
	Headers bool   // whether a record may set its own time
}

// DeliveryOf returns what the keys of a topic say about delivery. Invalid values count as not set.
func DeliveryOf(overrides map[string]string) Delivery {
	var t Topic
	for _, k := range topicKeys() {
		if topickey.IsDelivery(k.name) {
			k.field.set(&t, (*Server)(nil).topicValue(&k.key, overrides)) // none takes its default from the broker
		}
	}
	return t.Delivery
}

// forcesAppendTime reports whether k is the timestamp type of a topic that delivers. A delay counts from the record's
// timestamp, so a producer's clock, an event time or a missing timestamp would make records early.
func forcesAppendTime(k *key, overrides map[string]string) bool {
	return k.name == "message.timestamp.type" && DeliveryOf(overrides).To != ""
}

// checkDelivery checks what a topic that delivers needs of its own keys. Its target is checked where topics are known.
func checkDelivery(t *Topic) error {
	refuse := func(key, format string, args ...any) error {
		return &TopicError{Key: key, text: fmt.Sprintf(format, args...)}
	}
	const needsTarget = "%s=%v has no effect without a target: set " + topickey.DeliverTo + " too, or remove it"
	d := t.Delivery
	switch {
	case d.To == "" && d.AfterMs > 0:
		return refuse(topickey.DeliverAfterMs, needsTarget, topickey.DeliverAfterMs, d.AfterMs)
	case d.To == "" && d.Headers:
		return refuse(topickey.DeliverHeaders, needsTarget, topickey.DeliverHeaders, true)
	case d.To == "":
		return nil
	case t.CleanupPolicy.Compact:
		return refuse("cleanup.policy", "a topic with %s cannot be compacted, because compaction would remove "+
			"records that wait: set cleanup.policy=delete", topickey.DeliverTo)
	case t.Magic < 2:
		return refuse("message.format.version", "a topic with %s cannot store message format %d: "+
			"set message.format.version=0.11.0 or later", topickey.DeliverTo, t.Magic)
	case t.TimestampType != LogAppendTime:
		return refuse("message.timestamp.type", "a topic with %s cannot have message.timestamp.type=CreateTime, "+
			"because delays count from the append: remove that key, or set it to LogAppendTime", topickey.DeliverTo)
	}
	return nil
}
