package setting

// The declared state.
var (
	ApplyFile = Broker[string]{
		Name: "gregor.apply.file", Hidden: true,
		Doc: "A YAML file of topics, queues, schemas, users, ACLs and quotas that is applied at each start."}
	ApplyTopics = Broker[string]{
		Name: "gregor.apply.topics", Hidden: true,
		Doc: "Topics that a start creates if they are missing, as NAME:PARTITIONS:REPLICAS[:POLICY] with commas."}
)
