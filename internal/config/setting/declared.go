package setting

// The declared state.
var (
	ApplyFile = Broker[string]{
		Name: "gregor.apply.file", Hidden: true,
		Access: Harmless(),
		Doc:    "A YAML file of topics, queues, schemas, users, ACLs and quotas that is applied at each start."}
	ApplyTopics = Broker[string]{
		Name: "gregor.apply.topics", Hidden: true,
		Access: Unrelated(),
		Doc:    "Topics that a start creates if they are missing, as NAME:PARTITIONS:REPLICAS[:POLICY] with commas."}
)
