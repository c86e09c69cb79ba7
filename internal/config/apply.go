package config

// The declared state.
var (
	ApplyFile = BrokerKey[string]{
		name: "gregor.apply.file", null: true, hidden: true,
		access: Harmless(),
		doc:    "A YAML file of topics, queues, schemas, users, ACLs and quotas that is applied at each start."}
	ApplyTopics = BrokerKey[string]{
		name: "gregor.apply.topics", null: true, hidden: true,
		access: Unrelated(),
		doc:    "Topics that a start creates if they are missing, as NAME:PARTITIONS:REPLICAS[:POLICY] with commas."}
)
