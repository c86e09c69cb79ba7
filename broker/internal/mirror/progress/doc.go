// Package progress shows a mirror link of another cluster what Kafka's protocol does not: the whole state of share
// groups, the progress of delayed delivery, and the settings of groups with their copier.
//
// The answers only read, and need the rights of the closest Kafka request. The two clusters may run different releases,
// so the names of questions and of JSON fields never change.
package progress
