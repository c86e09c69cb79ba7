package config

func topicDeliveryKeys() []key { return nil }

// Delivery says where and when a topic delivers its records.
type Delivery struct {
	To      string // the target topic; empty if the topic does not deliver
	AfterMs int64  // the delay of records that have none of their own
	Headers bool   // whether a record may set its own time
}

func (r topicReader) delivery() Delivery { return Delivery{} }

func checkDelivery(*Topic) error { return nil }
