// Package bootstrap opens the data of a broker that is starting, and takes over the directories of Apache Kafka.
//
// [Store.Open] opens the metadata and the logs. Which comes first depends on where the metadata is:
//
//   - The embedded metadata is a file in a log directory, so it is opened once the directories are locked. The broker
//     is its own controller, and leads all partitions at once.
//   - ZooKeeper or the built-in quorum is opened before the directories, because it says which cluster they must belong
//     to. The broker leads no partition until a controller tells it to.
//
// Either way, the topics are read before the first log is opened, because recovery depends on their settings and on
// whether they have other replicas.
//
// Directories that have logs but no metadata of gregor are taken to be Apache Kafka's. Their topics are adopted at the
// first start, or beforehand by [ImportKafka], which also accepts the topics' configurations. Everything is checked
// before anything is written, and the tree is filled in one step, so either all topics are adopted or none.
package bootstrap
