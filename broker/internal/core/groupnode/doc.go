// Package groupnode reads and writes /config/groups/ID, which has the keys of a group and its [Copier].
//
// In memory the copier is one more key, [CopierKey], so that it is stored, versioned and applied together with the
// settings that it belongs to. In the node it is a field beside "config". Older brokers and the export to Kafka ignore
// such a field, whereas an unknown key would make them reject every incremental change of the group.
package groupnode
