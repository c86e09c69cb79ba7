package config

func topicDeliveryKeys() []key { return nil }

// Delivery says where and when a topic delivers its records.
type Delivery struct{}

func (r topicReader) delivery() Delivery { return Delivery{} }

func checkDelivery(*Topic) error { return nil }
