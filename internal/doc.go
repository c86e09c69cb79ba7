// Package internal has no code. Its folders hold what two or more of the broker, the commands, log and wire need.
// None of them imports the broker.
//
// Start with the rules that the broker and the commands share:
//
//	problem                the catalogue of what can be wrong, and the verdict on health
//	problem/advice         makes the commands that messages offer to paste into a shell
//	problem/paste          marks the lines of a message that the reader is to copy into a file
//	protocol               the private requests and tagged fields
//	protocol/mirrorapi     the questions that manage mirror links
//	protocol/diskapi       the questions about the future of the disks
//	protocol/registryapi   carries the requests of the schema registry over a Kafka connection
//	protocol/emptyfetch    what a Fetch response without records means
//	protocol/placement     plans which brokers hold each partition, and has the moves that requests carry
//	protocol/scramsalt     makes the salts of SCRAM credentials
//	protocol/kafkaversion  names the newest Apache Kafka that gregor follows
//	protocol/topickey      names the topic settings that only gregor has
//	protocol/traits        says of each of Kafka's requests whether it is a write, can be forwarded, and so on
//	protocol/voters        reads the voters in the settings of a KRaft node
//	admin                  plans and applies administrative changes, for the commands and the console
//	admin/acls             expands a short description of access into ACLs
//	admin/consequence      says which changes are dangerous
//	admin/declared         brings a cluster to the state in a YAML file
//	admin/holdings         finds and removes the ACLs and quotas of users
//	admin/queues           sets up a job queue, and replays its dead letters
//	admin/inventory        the kinds of state that an application has, and what each way of moving it carries
//
// The settings and the metadata, which the commands also read while no broker runs:
//
//	config              declares the settings, and reads their values
//	config/schedule     the cron lines of retention schedules
//	config/systemtopic  the internal topics, and the changes that they refuse
//	meta                the tree of metadata, the forms of its nodes, and the tree in a local file
//	meta/boltfile       checks the pages of a bbolt file, and opens it without mapping the disk
//	meta/kraft          reads and writes the metadata log of Apache Kafka
//
// For logins, read the first two, and then what they build on:
//
//	login/clientauth          builds a client's SASL login
//	login/tlssettings         reads the ssl.* settings, and verifies a certificate as Java does
//	login/lockout             pauses a credential that a server has refused
//	login/jaas                Java's login configuration, and the system properties in KAFKA_OPTS
//	login/kerberos            principals, keytabs and tickets
//	login/kerberos/initiator  the client's side of GSSAPI
//	login/kerberos/krb5conf   finds and reads krb5.conf
//	login/oauthclient         talks to an identity provider
//	login/keystore            key stores in PEM, PKCS #12 and JKS
//
// For the content of records:
//
//	keyhash              the partition that each family of clients chooses for a key
//	schema               parses and compares Avro, Protobuf and JSON schemas
//	schema/schemaclient  decodes and encodes records with the schemas of a registry
//	schema/schemaid      the id by which a record names its schema
//	schema/recordjson    reads records from JSON, and compares JSON values
//	schema/headertext    a record header as a line of text, in commands and forms
//
// Look at these before you write a helper:
//
//	files/osfile      the kinds of file errors, the limit of open files, and whether an open file is still at its path
//	files/ownership   lets root create files as the broker's user, and explains a missing permission
//	files/spare       holds back disk space for the steps that free more
//	files/textfile    reads text in the encodings that editors save
//	invariants        asserts the rules of state, in builds for tests
//	limits/backoff    delays between attempts, with jitter
//	limits/budget     bounds the memory of requests
//	limits/pacing     limits bytes per second
//	limits/lru        a cache that is limited by size
//	limits/quota      the quotas of clients, and whom they apply to
//	limits/throttle   rates for quotas, and the limit for replicas that catch up
//	limits/units      numbers with a unit, such as 7d
//	limits/recent     the latest events that clients have caused
//	sockerr           the errors of sockets and pipes, which differ on Windows
//	spill             buffers that need not fit into memory
//
// Only tests use these:
//
//	testkit/apptest       one application that uses every feature, with its invariants
//	testkit/certtest      makes certificates
//	testkit/pagetest      checks and writes the generated pages of the manual
//	testkit/readertest    keeps a cluster busy with readers of every kind
//	testkit/responsetest  checks that each response to those readers is true
//	testkit/seedtest      gives out random seeds
//	testkit/shorttest     makes exhaustive tests smaller under -short
//	testkit/waittest      waits for a condition
//	meta/treetest         the contract that every tree keeps
//	problem/problemtest   lists every kind of problem
//	schema/schematest     makes random pairs of similar schemas
package internal
