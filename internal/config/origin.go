package config

// TopicOrigin returns the setting from which a topic's key has its value: the topic's own, one of the broker, or the
// key's default. DescribeTopic follows Kafka, which reports retention.ms as a default even if log.retention.hours
// is set.
func (s *Server) TopicOrigin(overrides map[string]string, name string) Synonym {
	if value, ok := overrides[name]; ok {
		return Synonym{Name: name, Value: &value, Source: SourceTopic}
	}
	k := topicCatalog().byName[name]
	if k == nil {
		return Synonym{Name: name, Source: SourceDefault}
	}
	for _, from := range k.from {
		if given := s.synonyms(from.name); s.values[from.name] != nil && len(given) > 0 {
			return given[0]
		}
	}
	return Synonym{Name: name, Value: text(s.topicValue(k, nil)), Source: SourceDefault}
}
