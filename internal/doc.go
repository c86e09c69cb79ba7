// Package internal has no code. Its folders hold what two or more of the broker, the commands, log and wire need.
//
// Start with the rules that the broker and the commands share:
//
//	problem      the catalogue of what can be wrong
//	inventory    the kinds of state that an application has, and what each way of moving it carries
//	protocol     the private requests and tagged fields; mirrorapi, registryapi and txnabort have further ones
//	admin        plans and applies administrative changes, for the commands and the console
//	declared     brings a cluster to the state in a YAML file
//	placement    plans which brokers hold each partition
//	emptyfetch   what a Fetch response without records means
//
// Read these contracts together with log and wire, whose public APIs they extend for the broker:
//
//	mirrorlog    a log that copies its records from another cluster
//	tierlog      a log whose oldest records are only in a remote store
//	recordhook   a look at each key and value while a batch is checked
//	deferred     leaves the sync of an append to the connection
//	budget       bounds the memory of a listener's requests
//
// For logins, read clientauth and tlssettings, and then what they build on:
//
//	clientauth   builds a client's SASL login
//	tlssettings  reads the ssl.* settings
//	lockout      pauses a credential that a server has refused
//	jaas         Java's login configuration
//	javaopts     the system properties in KAFKA_OPTS
//	kerberos     principals, keytabs and tickets
//	oauthclient  talks to an identity provider
//	keystore     key stores in PEM, PKCS #12 and JKS
//	tlsverify    verifies a certificate as Java does
//
// For the content of records:
//
//	schema        parses and compares Avro, Protobuf and JSON schemas
//	schemaclient  decodes and encodes records with the schemas of a registry
//	recordjson    reads records from JSON
//
// Look here before you write a helper:
//
//	atomicfile   replaces a file, or renames a directory
//	openfile     whether an open file is still the one at its path
//	filelimit    the limit of open files
//	textfile     reads text in the encodings that editors save
//	syserr       classifies the errors of the operating system
//	backoff      delays between attempts, with jitter
//	pacing       limits bytes per second
//	lru          a cache that is limited by size
//	units        numbers with a unit, such as 7d
//
// Only tests use these:
//
//	apptest      one application that uses every feature, with its invariants
//	certtest     makes certificates
//	pagetest     checks and writes the generated pages of the manual
//	seedtest     gives out random seeds
package internal
